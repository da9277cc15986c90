// Load, stop and reconnect at the same time: for the sanitizers, and to count the answers.
#include <atomic>
#include <future>
#include <memory>
#include <thread>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "phase2_rpc/client/rpc_client.h"
#include "tests/common/os/certificates.h"
#include "tests/eventually.h"
#include "tests/phase2_rpc/rpc_world.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_restart)

namespace {

using namespace std::chrono_literals;
using texts::echo, texts::hold, texts::ignore, texts::on_free_port, texts::pooled, texts::Text;

constexpr int boots = 6;

/// One service behind a server that stops and restarts `boots` times, each time after it has served
/// some calls.
void restart_under_load(const host::TlsFiles& tls) {
  texts::TextService service;
  const HeldPort port;
  auto options = on_free_port(2);
  options.listen = port.endpoint();
  options.tls = tls;
  auto server = std::make_unique<RpcServer>(options, service.dispatcher, ignore);
  BOOST_REQUIRE_EQUAL(server->start(), "");
  std::atomic<int> answered{0};
  std::atomic<int> ended{0};
  std::atomic<int> begun{0};
  std::atomic<bool> done{false};
  std::vector<std::thread> callers;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    callers.emplace_back([&, seed] {
      RpcClient client{{.servers = {options.listen}, .tls = tls, .seed = seed}, ignore};
      const auto count = [&](const Answered<Text>& result) {
        answered += result.answer ? 1 : 0;
        ++ended;
      };
      while (!done) {
        begun += 3;
        client.call(echo, Text{std::string(10'000, 'x')}, {}, 20s, count);
        client.call(hold, Text{}, {}, 5ms, count);
        client.call(pooled, Text{"y"}, {}, 20s, count);
        std::ignore = client.call_and_wait(echo, Text{"z"}, {}, 20s);
      }
    });
  }
  for (int boot = 0; boot < boots; ++boot) {
    const int before = answered;
    BOOST_TEST(eventually([&] { return answered >= before + 100; }));
    server->stop(boot % 2 == 0 ? 0ms : 20ms);
    server = std::make_unique<RpcServer>(options, service.dispatcher, ignore);
    BOOST_REQUIRE_EQUAL(server->start(), "");
  }
  done = true;
  for (std::thread& caller : callers) {
    caller.join();
  }
  BOOST_TEST(ended == begun);
}

}  // namespace

BOOST_AUTO_TEST_CASE(every_call_ends_once_while_its_server_stops_and_starts_again) {
  restart_under_load({});
}

BOOST_AUTO_TEST_CASE(every_call_ends_once_while_its_server_stops_and_starts_again_over_tls) {
  host::Certificates certificates;
  certificates.authority("ours");
  restart_under_load(certificates.signed_by("ours", "both"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
