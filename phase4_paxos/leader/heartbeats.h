// Numbers a leader's heartbeats, and says when the next one is due.
//
// A heartbeat tells all replicas what is chosen. It also begins a round: each acceptor that has
// promised nothing greater answers with Confirmed and the number of the round. Reads, leases and
// the failure detector all use these answers.
#pragma once

#include <cstdint>

#include "common/core/time.h"
#include "phase4_paxos/quorums.h"

namespace kv::paxos {

/// Collects the acceptors that confirm the ballot in a certain round, or in a later one.
class Confirmations {
 public:
  explicit Confirmations(std::uint64_t round) : round_(round) {}

  /// False if the answer is for an earlier round, and so does not count.
  bool count(VoterSet who, std::uint64_t round) {
    if (round < round_) {
      return false;
    }
    voters_ |= who;
    return true;
  }
  VoterSet voters() const { return voters_; }

 private:
  std::uint64_t round_;
  VoterSet voters_ = 0;
};

class Heartbeats {
 public:
  /// A heartbeat leaves for all replicas. Returns its round. Rounds rise through all ballots.
  std::uint64_t begin_round() {
    on_notified();
    return ++round_;
  }
  /// The last round that began.
  std::uint64_t round() const { return round_; }
  /// Counts answers to the heartbeats that leave from now on.
  Confirmations next_round() const { return Confirmations{round_ + 1}; }

  void schedule(Instant at) { due_at_ = at; }
  Instant due_at() const { return due_at_; }

  /// Clients at these voters wait for a slot that is chosen now. Their replicas must hear it before
  /// the next heartbeat is due.
  void notify_chosen(VoterSet voters) { to_notify_ |= voters; }
  VoterSet to_notify() const { return to_notify_; }
  /// All replicas have been told, or the ballot has ended.
  void on_notified() { to_notify_ = 0; }

 private:
  std::uint64_t round_ = 0;
  Instant due_at_{};
  VoterSet to_notify_ = 0;
};

}  // namespace kv::paxos
