// What a replica hears from its own transport: a long message is arriving, or a port refuses.
#include <boost/test/unit_test.hpp>

#include "common/wire/link_signal.h"
#include "tests/replica_server/peer_world.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(peer_arriving)

namespace {

/// The first thing that node 2 hears of a message that is too long for one read.
host::PeerMessage first_of_a_long_message(std::uint32_t phase) {
  Station one{1, {}, "", "quintet", {}, {}, {}, phase};
  Station two{2, {}, "", "quintet", {}, {}, {}, phase};
  connect_all({&one, &two});
  std::vector<Send> sends{{.to = {2}, .message = Bytes(3'000'000, 'x')}};
  one.transport->send(sends, 1);
  return two.wait_for(1).front();
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_first_part_of_a_long_message_is_a_sign_of_life) {
  const host::PeerMessage first = first_of_a_long_message(5);
  BOOST_TEST((first.from == NodeId{1}));
  BOOST_TEST((wire::link_signal_in(first.bytes).value().event == wire::LinkEvent::arriving));
}

BOOST_AUTO_TEST_CASE(a_protocol_of_no_phase_only_hears_its_own_messages) {
  BOOST_TEST(first_of_a_long_message(0).bytes.size() == 3'000'000U);
}

BOOST_AUTO_TEST_CASE(a_port_that_refuses_after_the_link_broke_is_reported) {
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
}  // namespace kv::rpc
