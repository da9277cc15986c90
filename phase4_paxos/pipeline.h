// The slots that a leader has proposed and does not know to be chosen, and who has accepted each.
// They follow the chosen slots without a gap. PaxosOptions has the limits.
// proposer.cc has the rules for them, and leader/pipeline.cc has the bookkeeping.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/links/link_monitor.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/quorums.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

/// The learners and commands that wait for a slot to be chosen.
struct Waiters {
  VoterSet voters = 0;         // the voters whose replicas have clients that wait
  std::uint64_t commands = 0;  // in batches; without values from earlier leaders

  Waiters& operator+=(const Waiters& more) {
    voters |= more.voters;
    commands += more.commands;
    return *this;
  }
};

class Pipeline {
 public:
  struct OpenSlot {
    Bytes accept;  // the message
    VoterSet accepted = 0;
    Waiters waiters;
    Instant sent_at;
    std::map<NodeId, Instant> resent_at{};
  };

  /// A leader begins. All slots before `next` are chosen.
  void start_at(Slot next);
  /// The ballot has ended. chosen() stays.
  void clear();

  /// `accept` is the message for next_slot().
  void open(Instant now, const Bytes& accept, Waiters waiters);
  /// `who` has accepted these slots. Ignores slots that are not open.
  void count(const std::vector<SlotRange>& slots, VoterSet who);
  /// The first open slot is chosen.
  Waiters close_first();

  // Not in the paper:
  /// Forgets what `who` has accepted.
  void discount(VoterSet who);
  /// That node's acceptor has promised a greater ballot.
  void refused_by(NodeId node) { refusers_.insert(node); }
  /// Repeats each Accept to the nodes that have not accepted it within `timeout`.
  void resend(Instant now, Duration timeout, const Quorums& quorums, wire::LinkMonitor& links,
              RoleOutput& output);

  Slot chosen() const { return chosen_; }
  Slot next_slot() const { return chosen_ + 1 + open_.size(); }
  /// Slot chosen() + 1 and the following ones.
  const std::deque<OpenSlot>& slots() const { return open_; }
  const OpenSlot& first() const { return open_.front(); }
  /// The acceptors that have accepted the proposal of this open slot.
  VoterSet accepted_by(Slot slot) const { return open_[slot - (chosen_ + 1)].accepted; }
  /// How long the first open slot has waited; 0 if no slot is open.
  Duration age_of_first(Instant now) const { return empty() ? Duration{} : now - first().sent_at; }
  bool empty() const { return open_.empty(); }
  std::size_t size() const { return open_.size(); }
  std::size_t bytes() const { return bytes_; }

 private:
  Slot chosen_;
  std::deque<OpenSlot> open_;
  std::size_t bytes_ = 0;  // of their messages
  std::set<NodeId> refusers_;
};

}  // namespace kv::paxos
