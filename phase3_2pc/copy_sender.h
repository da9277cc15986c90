// Sends a new member a copy of this replica's state: the pieces of a snapshot, a few at a time,
// each one until it is on the new member's disk.
#pragma once

#include <cstdint>
#include <deque>

#include "common/core/time.h"
#include "common/kv/replica.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/outbox.h"

namespace kv::two_phase {

class CopySender {
 public:
  static constexpr std::size_t pieces_on_their_way_max = 8;

  CopySender(const TwoPhaseOptions& options, Outbox& outbox) : options_(options), outbox_(outbox) {}

  void begin(NodeId to, const TxnId& change) {
    end();
    to_ = to;
    change_ = change;
  }
  void end() {
    to_ = {};
    pieces_.clear();
    first_ = 0;
    complete_ = false;
  }
  bool sends() const { return to_.value != 0; }
  const TxnId& change() const { return change_; }

  /// `next_piece()` returns nothing after the last piece.
  template <typename NextPiece>
  void go_on(Instant now, NextPiece next_piece) {
    while (!complete_ && pieces_.size() < pieces_on_their_way_max) {
      Bytes piece = next_piece();
      complete_ = piece.empty();
      if (!complete_) {
        pieces_.push_back({change_, first_ + pieces_.size(), std::move(piece)});
        outbox_.tell(to_, MessageKind::copy, pieces_.back());
        progress_at_ = now;
        wait(now);
      }
    }
    if (now >= wake_at()) {
      send_again(now);
    }
  }
  /// False if this was known already.
  bool on_taken(Instant now, const CopyTaken& taken) {
    const std::uint64_t before = first_;
    for (; taken.change == change_ && first_ < taken.place && !pieces_.empty(); ++first_) {
      pieces_.pop_front();
    }
    if (first_ == before) {
      return false;
    }
    progress_at_ = now;
    wait(now);
    return true;
  }
  /// Bytes move to or from `peer`. Whether they hold up pieces that were sent for the first time.
  bool is_delayed(Instant now, NodeId peer) {
    return peer == to_ && !pieces_.empty() && outbox_.is_delayed(now, to_, progress_at_, {});
  }
  bool done() const { return complete_ && pieces_.empty(); }
  Instant wake_at() const { return pieces_.empty() ? never : look_at_; }

 private:
  void wait(Instant now) {
    waits_since_ = now;
    look_at_ = now + options_.resend_after * 4;
  }
  void send_again(Instant now) {
    std::size_t bytes = 0;
    for (const CopyPiece& piece : pieces_) {
      bytes += piece.piece.size();
    }
    if (!outbox_.may_repeat(now, to_, waits_since_, bytes)) {
      look_at_ = now + options_.resend_after;
      return;
    }
    for (const CopyPiece& piece : pieces_) {
      outbox_.tell(to_, MessageKind::copy, piece);
    }
    wait(now);
  }

  const TwoPhaseOptions& options_;
  Outbox& outbox_;
  NodeId to_;  // 0: none
  TxnId change_;
  std::deque<CopyPiece> pieces_;  // from first_ on; not yet on its disk
  std::uint64_t first_ = 0;
  bool complete_ = false;  // the last piece was made
  Instant waits_since_{};  // the last piece that was sent or taken
  Instant progress_at_{};  // the same without repetitions
  Instant look_at_{};      // when to check whether pieces are lost
};

}  // namespace kv::two_phase
