// Sends a leader's heartbeats, and keeps what their answers prove.
//
// A heartbeat tells all replicas what is chosen. It also begins a round: each acceptor that has
// promised nothing greater answers with Confirmed and the number of the round. Reads, leases and
// the failure detector all use these answers.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/core/time.h"
#include "phase4_paxos/leader/lease.h"
#include "phase4_paxos/leader/proposer_view.h"
#include "phase4_paxos/roles/role_output.h"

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
  explicit Heartbeats(const PaxosOptions& options)
      : interval_(options.beat_every), lease_(options) {}

  /// What acceptors confirmed or granted counts for one ballot only.
  void begin_ballot(const Quorums& quorums);
  void end_ballot();

  /// Sends a heartbeat to all replicas, which begins a round. Rounds rise through all ballots.
  void send(Instant now, const ProposerView& leader, RoleOutput& output);
  /// The last round that began.
  std::uint64_t round() const { return round_; }
  /// Counts answers to the heartbeats that leave from now on.
  Confirmations next_round() const { return Confirmations{round_ + 1}; }
  void schedule_next(Instant now) { due_at_ = now + interval_; }
  Instant due_at() const { return due_at_; }

  /// An acceptor has promised a greater ballot. Asks the others whether they still follow.
  void challenge(Instant now, const ProposerView& leader, RoleOutput& output);
  /// Returns true if a majority has confirmed the ballot since challenge().
  bool on_confirmed(VoterSet who, const Confirmed& confirmed, const ProposerView& leader);
  const Lease& lease() const { return lease_; }

  /// Clients at that node watch for changes, from now until wire::watched_for has passed.
  void on_watched(Instant now, NodeId node);
  VoterSet watchers(Instant now, const Quorums& quorums) const;
  /// Clients at these voters wait for a slot that is chosen now. Their replicas must hear it before
  /// the next heartbeat is due. The other replicas learn it with the next message.
  void notify_chosen(VoterSet voters) { to_notify_ |= voters; }
  bool has_chosen_notices() const { return to_notify_ != 0; }
  void send_chosen_notices(const ProposerView& leader, RoleOutput& output);
  /// Another message tells all replicas what is chosen.
  void on_notified() { to_notify_ = 0; }

 private:
  Duration interval_;
  std::uint64_t round_ = 0;
  Instant due_at_{};
  Lease lease_;
  std::optional<Confirmations> challenge_;
  std::map<NodeId, Instant> watched_until_;
  VoterSet to_notify_ = 0;
};

}  // namespace kv::paxos
