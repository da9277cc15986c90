#include "phase3_2pc/copy_sender.h"

#include <chrono>
#include <deque>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "phase3_2pc/copy_receiver.h"

namespace kv::two_phase {
BOOST_AUTO_TEST_SUITE(phase3_copy_sender)

namespace {

using namespace std::chrono_literals;

constexpr int pieces = 30;

/// Copies over a link that takes `each` for a piece, and loses piece number `lost`. Returns how
/// many pieces that took, or 0 if there was no progress for so long that the change would end.
int messages_for_a_copy(Duration each, int lost) {
  const TwoPhaseOptions options;
  Outbox outbox{{}};
  CopySender sender{options, outbox};
  CopyReceiver receiver;
  std::deque<std::pair<Instant, Bytes>> link;
  int made = 0;
  int sent = 0;
  sender.begin(NodeId{2}, {NodeId{1}, 1, 1});
  for (Instant now{}, progress{}; !sender.done(); now += 10ms) {
    if (now - progress >= options.change_stall) {
      return 0;
    }
    for (; !link.empty() && link.front().first <= now; link.pop_front()) {
      const ByteView message = link.front().second;
      if (const auto probe = wire::link_signal_in(message)) {
        outbox.on_link_signal(now, NodeId{2}, {wire::LinkEvent::echo, probe->probed_at});
      } else if (receiver.on_piece(wire::decode<CopyPiece>(message.substr(1)).value(),
                                   [](const Bytes&) {}) &&
                 sender.on_taken(now, receiver.taken())) {
        progress = now;
      }
    }
    sender.go_on(now, [&] { return Bytes(made++ < pieces ? snapshot_piece_bytes_max : 0, 'v'); });
    Effects out;
    outbox.flush(NodeId{1}, {}, Outbox::Later::leaves_too, out);
    for (const Send& send : out.sends) {
      const Instant free_at = link.empty() ? now : link.back().first;
      if (wire::link_signal_in(send.message)) {
        link.emplace_back(free_at, send.message);
      } else if (++sent != lost) {
        link.emplace_back(free_at + each, send.message);
      }
    }
  }
  return sent;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_narrow_link_is_not_filled_with_pieces_that_are_only_late) {
  for (const Duration each : {10ms, 200ms, 800ms, 1900ms}) {
    BOOST_TEST(messages_for_a_copy(each, 0) == pieces);
  }
}

BOOST_AUTO_TEST_CASE(a_lost_piece_is_sent_again) {
  for (const int lost : {1, 2, 15, pieces}) {
    BOOST_TEST(messages_for_a_copy(10ms, lost) > pieces);
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::two_phase
