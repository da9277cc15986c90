// Tests the signals that a transport gives its own replica: that a long message is arriving, or
// that a peer's port refuses connections.
#include <boost/test/unit_test.hpp>

#include "common/wire/link_signal.h"
#include "tests/server/replica/peer_world.h"

namespace kv::server {
BOOST_AUTO_TEST_SUITE(peer_arriving)

namespace {

/// Sends node 2 a message that is too long for one read. Returns the first message or signal that
/// node 2 then receives.
host::PeerMessage first_of_a_long_message(std::uint32_t phase) {
  Station one{1, {}, "", "quintet", {}, {}, {}, phase};
  Station two{2, {}, "", "quintet", {}, {}, {}, phase};
  connect_all({&one, &two});
  std::vector<Send> sends{{.to = {2}, .message = Bytes(3'000'000, 'x')}};
  one.transport->send(sends, 1);
  return two.wait_for(1).front();
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_first_part_of_a_long_message_causes_a_signal_that_it_is_arriving) {
  const host::PeerMessage first = first_of_a_long_message(5);
  BOOST_TEST((first.from == NodeId{1}));
  BOOST_TEST((wire::link_signal_in(first.bytes).value().event == wire::LinkEvent::arriving));
}

// Phase 0 stands for a user's own protocol, which would not understand the transport's notice. So
// the first thing that it receives is the whole message.
BOOST_AUTO_TEST_CASE(a_custom_protocol_is_not_told_that_a_long_message_is_arriving) {
  BOOST_TEST(first_of_a_long_message(0).bytes.size() == 3'000'000U);
}

BOOST_AUTO_TEST_CASE(the_replica_gets_a_signal_when_the_port_of_a_lost_peer_refuses_connections) {
  Station one{1, {}, "", "quintet", {}, {}, {}, 5};
  Station two{2, {}, "", "quintet", {}, {}, {}, 5};
  connect_all({&one, &two});
  two.transport->stop();
  two.server->stop(Duration::zero());
  const host::PeerMessage first = one.wait_for(1).front();
  BOOST_TEST((first.from == NodeId{2}));
  BOOST_TEST((wire::link_signal_in(first.bytes).value().event == wire::LinkEvent::refused));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::server
