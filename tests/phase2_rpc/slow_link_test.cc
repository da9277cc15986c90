// While bytes still move on a link, it counts as alive, however slow it is.
#include "tests/phase2_rpc/slow_link.h"

#include <boost/test/unit_test.hpp>

#include "tests/phase2_rpc/rpc_world.h"
#include "tests/server/replica/peer_world.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_slow_link)

namespace {

using namespace std::chrono_literals;

constexpr std::size_t bytes_each_10_ms = 64 * 1024;
constexpr KeepAlive::Options impatient{.silence_max = 200ms, .ping_timeout = 300ms};
constexpr std::size_t large = 7 * 1024 * 1024;  // more than a second on the way

}  // namespace

BOOST_AUTO_TEST_CASE(replicas_keep_a_connection_on_which_their_messages_take_long) {
  server::Station two{2};
  SlowLink link{two.server->address(), bytes_each_10_ms};
  Dispatcher dispatcher{[] { return host::run_now(); }, [](auto) { return false; }};
  server::RpcPeerTransport::Options options;
  options.self = {1};
  options.routes = {{.node = {2}, .rpc = link.address()}};
  options.keep_alive = impatient;
  server::RpcPeerTransport transport{options, dispatcher, [](Level, std::string_view) {}};
  two.peers_at({two.server->address(), two.server->address()});
  transport.start([](std::vector<host::PeerMessage>&) {});
  transport.meet({.members = {{.node = {2}, .address = "127.0.0.1:1"}}});
  two.wait_until([&] { return transport.connected({2}); });
  for (std::uint64_t msg = 1; msg <= 4; ++msg) {
    std::vector<Send> sends{{.to = {2}, .message = Bytes(large / 4, 'x')}};
    transport.send(sends, msg);
  }
  two.wait_for(4);
  BOOST_TEST(transport.counts().connects == 1U);
}

BOOST_AUTO_TEST_CASE(a_client_keeps_a_connection_on_which_its_request_takes_long) {
  texts::World world;
  SlowLink link{world.server->address(), bytes_each_10_ms};
  RpcClient client{{.servers = {link.address()}, .core = {.keep_alive = impatient}}, texts::ignore};
  const auto answered =
      client.call_and_wait(texts::add, texts::Text{"5" + std::string(large, ' ')}, {}, 30s);
  BOOST_TEST(answered.answer.has_value(), answered.result.why);
  BOOST_TEST(client.counts().connected == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
