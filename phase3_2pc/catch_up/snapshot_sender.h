// Sends a snapshot of this replica to a new member, a few chunks at a time. It repeats each chunk
// until the new member has it on disk.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>

#include "common/core/time.h"
#include "common/core/transformed.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/replica/outbox.h"

namespace kv::two_phase {

class SnapshotSender {
 public:
  static constexpr std::size_t chunks_in_flight_max = 8;

  SnapshotSender(const TwoPhaseOptions& options, Outbox& outbox)
      : options_(options), outbox_(outbox) {}

  void begin(NodeId to, const TxnId& change) {
    end();
    to_ = to;
    change_ = change;
  }
  void end() {
    to_ = {};
    chunks_.clear();
    first_ = 0;
    complete_ = false;
  }
  bool sends() const { return to_.value != 0; }
  const TxnId& change() const { return change_; }

  /// `next_chunk()` returns nothing after the last chunk.
  template <typename NextChunk>
  void send_chunks(Instant now, NextChunk next_chunk) {
    while (!complete_ && chunks_.size() < chunks_in_flight_max) {
      Bytes chunk = next_chunk();
      complete_ = chunk.empty();
      if (!complete_) {
        chunks_.push_back({change_, first_ + chunks_.size(), std::move(chunk)});
        outbox_.send_after_sync(to_, MessageKind::snapshot_chunk, chunks_.back());
        progress_at_ = now;
        wait(now);
      }
    }
    if (now >= wake_at()) {
      send_again(now);
    }
  }
  /// Returns false if the acknowledgement confirms nothing new.
  bool on_ack(Instant now, const SnapshotAck& ack) {
    const std::uint64_t before = first_;
    for (; ack.change == change_ && first_ < ack.index && !chunks_.empty(); ++first_) {
      chunks_.pop_front();
    }
    if (first_ == before) {
      return false;
    }
    progress_at_ = now;
    wait(now);
    return true;
  }
  /// Whether the bytes that move to or from `peer` delay chunks that were sent for the first time.
  bool is_delayed(Instant now, NodeId peer) {
    return peer == to_ && !chunks_.empty() && outbox_.is_delayed(now, to_, progress_at_, {});
  }
  bool done() const { return complete_ && chunks_.empty(); }
  Instant wake_at() const { return chunks_.empty() ? never : check_at_; }

 private:
  void wait(Instant now) {
    waits_since_ = now;
    check_at_ = now + options_.resend_after * 4;
  }
  void send_again(Instant now) {
    const std::size_t bytes = sum_of(chunks_, [](const auto& chunk) { return chunk.bytes.size(); });
    if (!outbox_.may_repeat(now, to_, waits_since_, bytes)) {
      check_at_ = now + options_.resend_after;
      return;
    }
    for (const SnapshotChunk& chunk : chunks_) {
      outbox_.send_after_sync(to_, MessageKind::snapshot_chunk, chunk);
    }
    wait(now);
  }

  const TwoPhaseOptions& options_;
  Outbox& outbox_;
  NodeId to_;  // 0: none
  TxnId change_;
  std::deque<SnapshotChunk> chunks_;  // from first_ on; not yet on its disk
  std::uint64_t first_ = 0;
  bool complete_ = false;  // the last chunk was made
  Instant waits_since_{};  // when a chunk was last sent or acknowledged
  Instant progress_at_{};  // the same without repetitions
  Instant check_at_{};     // when to check whether chunks are lost
};

}  // namespace kv::two_phase
