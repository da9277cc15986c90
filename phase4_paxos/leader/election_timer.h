// Decides when a proposer that does not lead starts a ballot (Paxos Made Simple, 2.4). Both classes
// wait for a random time, so that one of several proposers gets through both phases.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "common/core/random.h"
#include "common/core/time.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/leader/slow_links.h"
#include "phase4_paxos/options.h"

namespace kv::paxos {

/// With Leadership::one: a ballot starts when no leader was heard for a timeout.
class ElectionTimer {
 public:
  explicit ElectionTimer(const PaxosOptions& options)
      : timeout_min_(options.election_min), timeout_max_(options.election_max) {}

  /// Draws a new timeout, which counts from now.
  void restart(Instant now, Random& random) {
    heard_leader(now);
    timeout_ = random.between(timeout_min_, timeout_max_);
  }
  /// A proposer leads, or is about to. It may be this one, which has just won.
  void heard_leader(Instant now) {
    heard_at_ = now;
    succeed_at_ = never;
  }
  /// The leader's process has ended, and this proposer's rank among the successors gives it the
  /// time `at`. It starts a ballot then, unless a leader is heard.
  void succeed_at(Instant at) { succeed_at_ = at; }
  bool has_rank() const { return succeed_at_ != never; }
  /// A leader says that all slots up to here are chosen.
  void heard_chosen(Slot slot) { chosen_ = std::max(chosen_, slot); }
  /// The timeout is 0 until restart().
  void expire() { timeout_ = {}; }

  Instant heard_at() const { return heard_at_; }
  /// When to start the ballot. A proposer that lacks many slots waits longer.
  Instant due_at(Slot applied, const SlowLinks& links) const {
    return chosen_ > applied + lagging_slots
               ? heard_at_ + links.election_timeout(2 * timeout_)
               : std::min(succeed_at_, heard_at_ + links.election_timeout(timeout_));
  }

 private:
  /// A leader that lags can't answer its own clients. It also records the values that it adopts,
  /// and no snapshot frees them until it has caught up.
  static constexpr std::uint64_t lagging_slots = 16;

  Duration timeout_min_;
  Duration timeout_max_;
  Duration timeout_{};
  Instant heard_at_{};
  Instant succeed_at_ = never;
  Slot chosen_;
};

/// With Leadership::none: a proposer tries again after a pause, which doubles with each lost
/// ballot.
///
/// That pause has a low limit, so that the end of a partition is noticed soon. On slow links a
/// ballot can take much longer. There the pause grows with the time that lost ballots have taken,
/// and counts from the last long message that moved. It ends when any proposer gets a slot chosen.
class DuelBackOff {
 public:
  explicit DuelBackOff(const PaxosOptions& options) : first_pause_(options.back_off) {}

  void on_lost_ballot(Instant now, Random& random) {
    const Duration most = first_pause_ * (1U << std::min(losses_, doublings_max));
    retry_at_ = now + random.between(most / 2, most);
    ++losses_;
  }
  /// A value of this proposer was chosen.
  void reset() { losses_ = 0; }

  void on_new_ballot(Instant now) {
    ballot_began_ = now;
    slow_pause_ = {};
  }
  /// Call it as well as on_lost_ballot(). The first one does not count: it may have led for long.
  void on_slow_loss(Instant now, Random& random) {
    wasted_ += std::exchange(is_stalled_, true) ? now - ballot_began_ : Duration{};
    if (first_pause_ > Duration{} && wasted_ > first_pause_ * (1U << doublings_max)) {
      const Duration most = std::min(wasted_, slow_pause_max);
      slow_pause_ = random.between(most / 8, most);
      quiet_since_ = now;
    }
  }
  /// A part of a long message has moved to or from this replica.
  void on_transfer(Instant now) { quiet_since_ = now; }
  /// A slot was chosen, or this proposer leads with a majority.
  void on_progress() {
    is_stalled_ = false;
    wasted_ = slow_pause_ = {};
  }

  /// The earliest time for the next ballot.
  Instant retry_at() const {
    return slow_pause_ > Duration{} ? std::max(retry_at_, quiet_since_ + slow_pause_) : retry_at_;
  }

 private:
  static constexpr std::uint32_t doublings_max = 8;
  static constexpr Duration slow_pause_max = std::chrono::seconds{30};

  Duration first_pause_;
  std::uint32_t losses_ = 0;  // in a row
  Instant retry_at_{};

  Instant ballot_began_{};
  bool is_stalled_ = false;  // it has lost a ballot on slow links since the last progress
  Duration wasted_{};        // by the further ones
  Duration slow_pause_{};
  Instant quiet_since_{};
};

}  // namespace kv::paxos
