#include "phase3_2pc/catch_up/snapshot_sender.h"

#include <chrono>
#include <deque>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "phase3_2pc/catch_up/snapshot_receiver.h"

namespace kv::two_phase {
BOOST_AUTO_TEST_SUITE(phase3_snapshot_sender)

namespace {

using namespace std::chrono_literals;

constexpr int chunks = 30;

/// Sends a snapshot over a link that takes `each` for a chunk, and loses chunk number `lost`.
/// Returns how many chunks that took, or 0 if there was no progress for so long that the change
/// would end.
int messages_for_a_snapshot(Duration each, int lost) {
  const TwoPhaseOptions options;
  Outbox outbox{{}};
  SnapshotSender sender{options, outbox};
  SnapshotReceiver receiver;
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
      } else if (receiver.on_chunk(wire::decode<SnapshotChunk>(message.substr(1)).value(),
                                   [](const Bytes&) {}) &&
                 sender.on_ack(now, receiver.ack())) {
        progress = now;
      }
    }
    sender.send_chunks(now,
                       [&] { return Bytes(made++ < chunks ? snapshot_chunk_bytes_max : 0, 'v'); });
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

BOOST_AUTO_TEST_CASE(a_narrow_link_is_not_filled_with_chunks_that_are_only_late) {
  for (const Duration each : {10ms, 200ms, 800ms, 1900ms}) {
    BOOST_TEST(messages_for_a_snapshot(each, 0) == chunks);
  }
}

BOOST_AUTO_TEST_CASE(a_lost_chunk_is_sent_again) {
  for (const int lost : {1, 2, 15, chunks}) {
    BOOST_TEST(messages_for_a_snapshot(10ms, lost) > chunks);
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::two_phase
