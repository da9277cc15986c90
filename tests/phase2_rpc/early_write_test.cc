// Client and server work at the same time: each sends its first results before it has all.
//
// Only a loop that waited awake writes early. On a busy machine it may not have waited, however
// long it looks. So each test repeats its exchange until the bytes show an early write.
#include <atomic>
#include <future>

#include <boost/test/unit_test.hpp>

#include "common/os/clock.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/server/rpc_server.h"
#include "phase2_rpc/server/server_methods.h"
#include "phase2_rpc/transport/loop_runner.h"
#include "tests/eventually.h"
#include "tests/phase2_rpc/raw_client.h"
#include "tests/phase2_rpc/scripted_server.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_early_write)

namespace {

constexpr Method<Nothing, Nothing> idle{.id = 20, .name = "test.idle", .safety = Safety::never};

constexpr std::size_t calls = 2 * early_write_calls;  // all fit into a connection's first read
constexpr Duration endless = std::chrono::hours{1};

void ignore(Level, std::string_view) {}

}  // namespace

BOOST_AUTO_TEST_CASE(the_first_answers_leave_while_the_last_calls_of_one_read_are_still_served) {
  Dispatcher dispatcher{[] { return host::run_now(); },
                        [](const std::function<void()>&) { return false; }};
  RpcServer server{
      {.listen = {.host = "127.0.0.1", .port = 0}, .spin = endless}, dispatcher, ignore};
  std::size_t served = 0;
  ServerCounts at_first_call;
  std::atomic<bool> wrote_early = false;
  dispatcher.serve(idle, {}, [&](const CallContext&, const Nothing&) {
    const ServerCounts now = server.counts();
    if (served % calls == 0) {
      at_first_call = now;
    } else if (now.bytes_in == at_first_call.bytes_in && now.bytes_out > at_first_call.bytes_out) {
      wrote_early = true;
    }
    ++served;
    return Nothing{};
  });
  BOOST_REQUIRE_EQUAL(server.start(), "");
  RawClient client{server};
  BOOST_TEST(eventually([&] {
    client.ask(idle.id, calls);
    client.hear_answers(calls);
    return wrote_early.load();
  }));
  server.stop({});
}

BOOST_AUTO_TEST_CASE(the_first_calls_of_a_callback_leave_while_it_still_makes_more) {
  ScriptedServer server;
  RpcClient::Options options = server.client_options();
  options.spin = endless;
  std::promise<bool> wrote_early;
  std::function<void(const Answered<Nothing>&)> call_many;
  RpcClient client{options, ignore};
  // The answer to the last call starts the next round.
  call_many = [&](const Answered<Nothing>& answered) {
    if (!answered.answer) {
      return;  // the client is closing
    }
    for (std::size_t i = 1; i < calls; ++i) {
      client.call(idle, Nothing{}, {}, endless, [](const Answered<Nothing>&) {});
    }
    const bool some_have_left = server.has_unread_bytes();
    client.call(idle, Nothing{}, {}, endless, call_many);
    std::exchange(wrote_early, {}).set_value(some_have_left);
  };
  client.call(idle, Nothing{}, {}, endless, call_many);
  server.accept();
  std::vector<CallId> unanswered = server.hear_requests(1);
  BOOST_TEST(eventually([&] {
    std::future<bool> round = wrote_early.get_future();
    server.say(FrameType::answer, unanswered);
    const bool early = round.get();
    unanswered = server.hear_requests(calls);
    return early;
  }));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
