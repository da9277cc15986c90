// Repeats a coordinator's Prepares and decisions to the peers that have not answered.
//
// It has a timer for each transaction that waits for answers. It repeats less and less often, and
// never while the answers can still be on their way. It sends no Prepare again while a slow link
// still carries the last one. Use it from one thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/replica/outbox.h"
#include "phase3_2pc/replica/tally.h"

namespace kv::two_phase {

class Resender {
 public:
  /// The history of one message. It is stored with its transaction, which saves a look-up.
  struct Attempts {
    unsigned count = 0;  // opportunities to repeat it, used or not
    Instant sent_at{};   // when it was last sent
  };

  Resender(const TwoPhaseOptions& options, Outbox& outbox) : options_(options), outbox_(outbox) {}

  /// The coordinator has started: recovered decisions are due at once.
  void start(Instant now) { recovered_due_ = now; }
  /// Cancels all timers.
  void clear();

  /// Starts a timer for the transaction with this sequence.
  void schedule(Instant now, std::uint64_t sequence) {
    timers_.push_back({now + options_.resend_after, sequence});
  }
  /// The transactions before this sequence are finished. Their timers would wake for nothing.
  void cancel_before(std::uint64_t sequence) {
    while (!timers_.empty() && timers_.front().sequence < sequence) {
      timers_.pop_front();
    }
  }
  /// Removes a timer that has expired, and returns its sequence. Its transaction may be finished.
  std::optional<std::uint64_t> next_due(Instant now);
  Instant wake_at(bool has_recovered) const {
    return std::min(has_recovered ? recovered_due_ : never,
                    timers_.empty() ? never : timers_.front().at);
  }

  // These two start the transaction's timer again.
  /// `unanswered_bytes` is the size of all Prepares that may be on their way.
  void repeat_prepare(Instant now, const Transaction& transaction, const Tally& votes,
                      Attempts& attempts, std::size_t unanswered_bytes);
  void repeat_decision(Instant now, const Decision& decision, const Tally& acks,
                       Attempts& attempts);
  /// The decisions of earlier boots share one timer. Does nothing before it has expired.
  void repeat_recovered(Instant now, const std::map<TxnId, Tally>& recovered, bool commit);

  /// Returns a peer whose vote is missing, although no slow link delays the Prepare from `begun`.
  std::optional<NodeId> late_voter(Instant now, const Tally& votes, Instant begun);

 private:
  struct Timer {
    Instant at;
    std::uint64_t sequence;
  };

  bool is_too_early(Instant now, const Attempts& attempts) const;
  void send_decision(const Decision& decision, const Tally& acks);

  const TwoPhaseOptions& options_;
  Outbox& outbox_;
  std::deque<Timer> timers_;  // earliest first
  Instant recovered_due_ = never;
  unsigned recovered_attempts_ = 0;
};

}  // namespace kv::two_phase
