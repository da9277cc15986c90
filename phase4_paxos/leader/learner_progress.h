// What a proposer knows from the learner beside it: how far the log is applied, and who votes on
// the slots after that. The roles share no memory, so it comes in messages (local_messages.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/core/time.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/roles/local_messages.h"

namespace kv::paxos {

class LearnerProgress {
 public:
  explicit LearnerProgress(Configurations configurations)
      : configurations_(std::move(configurations)) {}

  /// False if applied() stays, because a configuration that is not known here yet may decide the
  /// slots that would open now. The learner reports it with VotersChanged.
  bool on_progress(Instant now, const Progress& progress) {
    if (progress.applied > applied_ || progress.receives_snapshot) {
      restart_timer(now);
    }
    log_time_ = std::max(log_time_, LogTime{Duration{static_cast<Duration::rep>(progress.time)}});
    if (progress.members != configurations_.latest().number) {
      return false;
    }
    applied_ = checksum_slot_ = progress.applied;
    checksum_ = progress.checksum;
    return true;
  }
  void on_voters_changed(const VotersChanged& changed) {
    if (changed.configurations.known()) {
      configurations_ = changed.configurations;
      applied_ = changed.applied;
    }
  }

  /// The learner has made progress, or has nothing to do.
  void restart_timer(Instant now) { progress_at_ = now; }
  Duration stalled_for(Instant now) const { return now - progress_at_; }

  Slot applied() const { return applied_; }
  /// The voters of the slots after applied().
  const Configurations& configurations() const { return configurations_; }
  LogTime log_time() const { return log_time_; }
  /// Of the log up to checksum_slot().
  std::uint64_t checksum() const { return checksum_; }
  Slot checksum_slot() const { return checksum_slot_; }

 private:
  Slot applied_;
  Configurations configurations_;
  LogTime log_time_{};
  std::uint64_t checksum_ = 0;
  Slot checksum_slot_;
  Instant progress_at_{};
};

}  // namespace kv::paxos
