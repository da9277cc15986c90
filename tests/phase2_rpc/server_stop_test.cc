// How a server says good-bye to its clients.
#include <future>
#include <thread>

#include <boost/test/unit_test.hpp>

#include "common/os/clock.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/server/rpc_server.h"
#include "phase2_rpc/server/server_methods.h"
#include "tests/eventually.h"
#include "tests/phase2_rpc/raw_client.h"
#include "tests/phase2_rpc/scripted_server.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_server_stop)

namespace {

using namespace std::chrono_literals;

constexpr Duration timeout = 24h;  // a server that waits for it fails the test

struct World {
  World()
      : server({.listen = {.host = "127.0.0.1", .port = 0}}, dispatcher,
               [](Level, std::string_view) {}) {
    serve_server_methods(dispatcher, [] { return true; });
    BOOST_REQUIRE_EQUAL(server.start(), "");
  }

  Dispatcher dispatcher{[] { return host::run_now(); },
                        [](const std::function<void()>&) { return false; }};
  RpcServer server;
};

bool is_over(const std::future<void>& stop) {
  return stop.wait_for(0s) == std::future_status::ready;
}

}  // namespace

BOOST_AUTO_TEST_CASE(calls_that_were_on_their_way_when_the_server_stopped_are_refused_each) {
  World world;
  RawClient client{world.server};
  client.ask(server_health.id);
  client.hear(FrameType::answer, 1);
  std::thread stopping{[&] { world.server.stop(timeout); }};
  client.hear(FrameType::go_away, 1);
  client.ask(server_health.id, 64);
  client.hear(FrameType::answer, 64);
  client.socket.close();
  stopping.join();
  BOOST_TEST(client.heard[Code::unavailable] == 64U);
  BOOST_TEST(client.not_executed == 64U);
}

BOOST_AUTO_TEST_CASE(a_client_that_never_hangs_up_does_not_hold_a_server_that_stops) {
  World world;
  RawClient client{world.server};
  client.ask(server_health.id);
  client.hear(FrameType::answer, 1);
  const auto stop = std::async(std::launch::async, [&] { world.server.stop(timeout); });
  client.hear(FrameType::go_away, 1);
  BOOST_TEST((eventually([&] { return is_over(stop); }) && client.hears_the_end()));
  client.socket.close();
  stop.wait();
  BOOST_TEST(world.server.counts().dropped == 0U);  // not as a client that misses its pings
}

// So a real server need not wait for the client's silence to last.
BOOST_AUTO_TEST_CASE(a_client_at_rest_hangs_up_by_itself_when_its_server_stops) {
  ScriptedServer server;
  RpcClient client{server.client_options(), [](Level, std::string_view) {}};
  auto call = client.call_soon(RpcClient::request_of(server_health, Nothing{}, {}), timeout);
  server.accept();
  server.say(FrameType::answer, server.hear_requests(1));
  BOOST_REQUIRE((call.get().code == Code::ok));
  server.say(FrameType::go_away);
  BOOST_TEST(server.hears_the_end());
}

BOOST_AUTO_TEST_CASE(a_server_whose_client_is_at_rest_stops_in_order_without_using_its_timeout) {
  World world;
  std::future<void> stop;
  RpcClient client{{.servers = {world.server.address()}}, [](Level, std::string_view) {}};
  BOOST_TEST(client.call_and_wait(server_health, Nothing{}).answer.has_value());
  stop = std::async(std::launch::async, [&] { world.server.stop(timeout); });
  BOOST_REQUIRE(eventually([&] { return is_over(stop); }));
  BOOST_TEST(world.server.counts().connections == 0U);
  BOOST_TEST(world.server.counts().dropped == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
