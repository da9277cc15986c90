// Hands leadership to another voter, so that no client waits for an election timeout.
//
//   leader → voters      Offer      who has applied everything that is chosen now?
//   voter → leader       Willing    the first one becomes the successor. Writes continue until then
//   leader → all         HandOver   it has stepped down, and so has given up its lease
//   successor → all      HandOver   again, so that each acceptor has it before the Prepare
//   successor → all      Prepare    acceptors promise at once: see Release
//
// The rest is an ordinary phase 1. It finds the open slots, and the frontends send their batches to
// the new leader. If the successor fails, the old leader begins a new ballot before the others time
// out. It never continues the old one, whose lease the acceptors no longer respect.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/wire/log_events.h"
#include "phase4_paxos/leader/proposer_view.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/roles/local_messages.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

/// The leader's side. It serves one request at a time, and tries each successor once for it. The
/// frontend repeats a request until the answer has a status. Each repetition repeats the offer.
class LeadershipTransfer {
 public:
  explicit LeadershipTransfer(const PaxosOptions& options)
      : election_timeout_(options.election_min), take_over_timeout_(options.grant()) {}

  /// Serves a request to hand over to the node that it names.
  ChangeTold transfer(Instant now, const ChangeAsk& ask, const ProposerView& proposer,
                      RoleOutput& output);
  /// Serves a request to hand over to any voter, because this replica is about to stop.
  ChangeTold resign(Instant now, const ChangeAsk& ask, const ProposerView& proposer,
                    RoleOutput& output);
  /// Looks for any successor. The offer ends after an election timeout, unless it is repeated.
  void offer_to_all(Instant now, const ChangeAsk& ask, const ProposerView& leader,
                    RoleOutput& output);

  /// Returns true if `from` becomes the successor. Then the leader must step down.
  bool on_willing(Instant now, NodeId from, const Willing& willing, const ProposerView& proposer,
                  RoleOutput& output);
  void on_stopping(Instant now, NodeId from);

  /// When the old leader begins a new ballot; `never` unless it waits for its successor.
  Instant resume_at() const { return resume_at_; }
  /// This proposer begins `ballot`. If it still waits for its successor, the transfer has failed.
  void begin_ballot(const Ballot& ballot, RoleOutput& output);
  /// Another proposer has begun a ballot.
  void end_wait() { resume_at_ = never; }

 private:
  bool serves(std::uint64_t number) const { return number_ == number; }
  void begin(Instant now, std::uint64_t number, Slot chosen);
  bool is_offered(Instant now) const { return now < offer_ends_at_; }
  /// False if that node is stopping, or was tried.
  bool may_succeed(NodeId node) const { return !passed_over_.contains(node); }
  bool has_heard_recently(NodeId node, Instant now, const ProposerView& leader) const;
  void offer_to(NodeId node, const ProposerView& leader, RoleOutput& output) const;
  void log(wire::Event event, Level level, const Ballot& ballot, RoleOutput& output) const;

  Duration election_timeout_;
  Duration take_over_timeout_;
  std::optional<std::uint64_t> number_;
  Slot chosen_;  // a successor must have applied up to here
  Instant offer_ends_at_{};
  std::set<NodeId> passed_over_;
  NodeId successor_;
  Instant resume_at_ = never;
};

/// The side of a proposer that may become the successor.
class Succession {
 public:
  /// This replica is about to stop.
  void stop() { is_stopping_ = true; }

  /// A replica that is stopping declines at once.
  void on_offer(const Offer& offer, RoleOutput& output);
  /// The answer to the last offer: once, when the learner has applied enough.
  std::optional<Willing> take_answer(Slot applied);
  /// Returns true if this proposer is the successor. Then it must begin a ballot.
  bool on_hand_over(const HandOver& hand_over, const ProposerView& proposer, RoleOutput& output);

 private:
  bool is_stopping_ = false;
  std::optional<Offer> offer_;
  Ballot from_;  // the last ballot from which this proposer has tried to take over
};

/// An acceptor's side: it need not protect a leader that has stepped down.
class Release {
 public:
  void on_hand_over(const HandOver& hand_over) {
    last_ = hand_over.ballot > last_.ballot ? hand_over : last_;
  }
  /// Whether `candidate` may get a promise, although this acceptor follows `leader`. Earlier
  /// ballots are released too: their leases were over before the released one led.
  bool frees(const Ballot& leader, const Ballot& candidate) const {
    return leader <= last_.ballot && node_of(candidate) == last_.successor;
  }

 private:
  HandOver last_;
};

}  // namespace kv::paxos
