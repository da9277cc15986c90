// The proposer of Paxos Made Simple: phase 1, phase 2, and one leader at a time. The paper's
// proposal number is a ballot here, and its instance is a slot. A voter is an acceptor.
//
// Calls marked "extension" leave the paper. You can skip them on a first reading. A message that
// vouches for nothing on stable storage leaves at once, by send_before_sync().
#include "phase4_paxos/proposer.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "common/core/check.h"
#include "common/wire/log_events.h"

namespace kv::paxos {

// --- phase 1 -------------------------------------------------------------------------------------

/// 2.2, phase 1 (a): the proposer selects a ballot and sends a Prepare to the acceptors.
void Proposer::prepare(Instant now, RoleOutput& output) {
  // 2.5: no two proposals have the same number. Each ballot contains its proposer's ID. To repeat
  // none after a restart, the paper's proposer stores the highest number that it has tried. We
  // store a count of restarts instead, the boot number, and make it part of the ballot.
  check(is_boot_durable_);
  stage_ = Stage::preparing;
  round_seen_ = std::max({round_seen_, leader_.round, ballot_.round}) + 1;
  ballot_ = {.round = round_seen_, .node = self_.value, .boot = boot_};

  // Section 3: one Prepare covers every slot after the last applied one.
  const Slot from = learner_.applied() + 1;
  adopted_.clear();
  adopted_end_ = {};
  pipeline_.clear();
  // Section 3, the end: the applied slots determine the acceptors of the next α slots.
  quorums_ = Quorums{learner_.configurations(), from};
  window_end_ = learner_.applied() + options_.window_slots;
  promises_.begin_ballot(now, from, quorums_, links_);

  begin_ballot(now, output);  // extension
  send_prepares(output);
  // 2.3: this replica's learner may have missed chosen values. The paper runs a new proposal to
  // learn a value. We ask the other learners.
  output.send_to_others(quorums_.nodes(), pack(Learn{from}));
}

void Proposer::send_prepares(RoleOutput& output) {
  check(stage_ == Stage::preparing);
  const VoterSet acceptors = promises_.select_acceptors_to_ask(view());
  for (std::size_t i = 0; i < quorums_.voters().size(); ++i) {
    if ((acceptors & voter_bit(i)) != 0) {
      output.send_before_sync(quorums_.voters()[i].node,
                              pack(Prepare{ballot_, promises_.ask_from(i)}));
    }
  }
}

/// 2.2, phase 2 (a): the proposer collects responses to its Prepare until it has a majority.
void Proposer::on_promise(Instant now, NodeId from, const Promise& promise, RoleOutput& output) {
  const VoterSet acceptor = admit_promise(now, from, promise);  // extension: its bit, or 0
  // The sender is not one of this ballot's acceptors.
  if (acceptor == 0) {
    return;
  }
  // Phase 1 is over: the proposer has its majority, or has abandoned the ballot.
  if (stage_ != Stage::preparing) {
    return;
  }
  // A promise for another ballot says nothing about this one.
  if (promise.ballot != ballot_) {
    return;
  }
  // 2.1: messages can be duplicated. Each acceptor counts once.
  if ((promises_.acceptors() & acceptor) != 0) {
    return;
  }
  adopt(promise);
  if (!complete_promise(now, acceptor, promise, output)) {  // extension: a long one comes in parts
    return;
  }
  check(std::has_single_bit(acceptor));  // one response is the promise of one acceptor
  promises_.add(acceptor);
  // 2.2, phase 2 (a): with promises from a majority, the proposer may send Accepts.
  if (quorums_.is_majority_from(promises_.from(), promises_.acceptors())) {
    return lead(now, output);
  }
  promises_.ask_own_acceptor_last(view(), output);  // extension
}

/// 2.2, P2c: in each slot, the proposer adopts the value of the highest-numbered proposal among the
/// responses. This rule keeps a chosen value chosen.
///
/// An example with acceptors A, B and C, and one slot:
///
///                                                               A        B        C
///   1. A and B promise ballot 1. Only A accepts its value x.    (1, x)   -        -
///   2. B and C promise ballot 2, and report nothing.            (1, x)   -        -
///   3. B and C accept its value y. Now y is chosen.             (1, x)   (2, y)   (2, y)
///   4. The proposer of ballot 2 crashes before it tells anyone.
///   5. A and B promise ballot 3. A reports (1, x), and B reports (2, y).
///
/// Suppose that ballot 3 proposes x, or a value of its own. A and B accept it, since they promised
/// nothing greater. Then two values are chosen in one slot.
///
/// The proposer cannot see that y is chosen: x and y have one report each, and C is silent. But the
/// ballots show that only y can be. Ballot 2 proposed y, so none of the majority that promised it
/// had accepted (1, x). After their promises they never will. So ballot 1 can never choose x.
void Proposer::adopt(const Promise& promise) {
  check(stage_ == Stage::preparing);  // the values are fixed before the first Accept leaves
  for (const Proposal& proposal : promise.accepted) {
    Proposal& highest = adopted_[proposal.slot];
    if (highest.ballot < proposal.ballot) {
      highest = proposal;
    }
  }
}

/// Section 3: phase 1 has succeeded for all slots at once. From now on a value costs only phase 2.
void Proposer::lead(Instant now, RoleOutput& output) {
  check(stage_ == Stage::preparing);  // a ballot wins only once
  check(quorums_.is_majority_from(promises_.from(), promises_.acceptors()));
  check(pipeline_.empty());  // this ballot has proposed nothing yet
  stage_ = Stage::leading;
  leader_ = ballot_;
  // Section 3: slots that are known to be chosen need no proposal.
  pipeline_.start_at(promises_.first_open_slot());
  adopted_.erase(adopted_.begin(), adopted_.upper_bound(chosen()));
  adopted_end_ = adopted_.empty() ? chosen() : adopted_.rbegin()->first;
  check(adopted_end_ >= chosen());

  announce_leadership(output);  // extension
  propose_adopted(now, output);
  start_heartbeats(now, output);  // they keep the other proposers from timing out (see 2.4)
}

// --- phase 2 -------------------------------------------------------------------------------------

/// Section 3: clients send their commands to the leader. The next tick() proposes them.
void Proposer::on_forward(NodeId from, ByteView batch) {
  // A follower drops the batch. The frontend sends it again, to the leader of that time.
  if (stage_ != Stage::following || is_leaderless()) {
    queue_.add(from, batch);
  }
}

/// Section 3: a new leader first completes the slots that earlier leaders left open. If phase 1
/// reports 135 and 138 to 140, it proposes those again, and no-ops in 136 and 137.
void Proposer::propose_adopted(Instant now, RoleOutput& output) {
  check(leading());  // phase 1 is complete, so no response can change these values
  while (may_propose_again() && !voters_have_changed()) {
    if (const auto adopted = adopted_.extract(pipeline_.next_slot())) {
      // 2.2, phase 2 (a): a response reported a proposal, so the slot must get its value.
      propose(now, adopted.mapped().value, output);
    } else {
      // Section 3: no value was chosen in this gap. A no-op fills it, so later slots can be
      // applied.
      propose(now, no_op, output);
    }
  }
}

/// 2.2, phase 2 (a): where no response reported a proposal, the proposer may choose any value. It
/// takes the commands that clients have sent. Section 3: it proposes in the next slot without
/// waiting until the earlier ones are chosen.
void Proposer::propose_queued(Instant now, RoleOutput& output) {
  while (has_commands(now) && may_propose()) {
    check(pipeline_.next_slot() > adopted_end_);  // P2c leaves this slot's value free
    propose(now, take_commands(now), output);
  }
}

/// 2.2, phase 2 (a): the proposer sends an Accept with its ballot and the value for the next slot.
void Proposer::propose(Instant now, ByteView value, RoleOutput& output) {
  const Slot slot = pipeline_.next_slot();
  check(leading() && knows_voters_of(slot));
  check(quorums_.is_majority(slot, promises_.acceptors()));  // this slot's acceptors have promised
  // 2.3: the Accept also tells the learners which slots are chosen.
  Bytes accept = pack(Accept{.ballot = ballot_, .slot = slot, .chosen = chosen()}, value);
  open_slot(now, accept, value, output);
  check(pipeline_.next_slot() == slot + 1);  // a ballot proposes only one value in each slot
  output.send_to_all(quorums_.nodes(), std::move(accept));
}

/// 2.3: the acceptors respond to a distinguished learner, which is the leader.
void Proposer::on_accepted(Instant now, NodeId from, const Accepted& accepted, RoleOutput& output) {
  const VoterSet acceptor = admit_accepted(now, from, accepted, output);  // extension, as above
  // The sender is not one of this ballot's acceptors.
  if (acceptor == 0) {
    return;
  }
  // The proposer has abandoned its proposals.
  if (!leading()) {
    return;
  }
  // 2.2: a majority must accept the same proposal. Another ballot may have had another value.
  if (accepted.ballot != ballot_) {
    return;
  }
  // 2.1: messages can be duplicated. Each open slot keeps a set of acceptors, so each counts once.
  pipeline_.count(accepted.slots, acceptor);
  advance(now, output);
}

/// Finds the slots that are chosen now, in their order, and tells the learners.
void Proposer::advance(Instant now, RoleOutput& output) {
  check(leading());
  // 2.2: a value is chosen when a majority of the acceptors has accepted its proposal.
  Slot slot = chosen() + 1;
  while (slot != pipeline_.next_slot() && quorums_.is_majority(slot, pipeline_.accepted_by(slot))) {
    slot = slot + 1;
  }
  // The first open slot still lacks its majority.
  if (slot == chosen() + 1) {
    return;
  }
  close_slots_before(now, slot, output);
  check(chosen() + 1 == slot);  // the chosen slots have no gap
  // 2.3: the distinguished learner informs the other learners. The one in this replica hears it
  // now, and the others with the next Accept or notice.
  output.send_before_sync(self_, pack(view().chosen_notice()));
}

// --- which slots it may propose in (section 3) ---------------------------------------------------

/// Whether the next slot is one that an earlier leader left open, and may get its proposal now.
bool Proposer::may_propose_again() const {
  const Slot slot = pipeline_.next_slot();
  return slot <= adopted_end_ && knows_voters_of(slot) && has_byte_budget();
}

/// Whether the next slot may get any value.
bool Proposer::may_propose() const {
  const Slot slot = pipeline_.next_slot();
  return slot > adopted_end_ && knows_voters_of(slot) && !voters_have_changed();
}

/// Section 3, the end: the state after slot i determines the acceptors of slot i + α. So a leader
/// gets at most α slots ahead. α is `window_slots`.
bool Proposer::knows_voters_of(Slot slot) const {
  return slot <= window_end_;
}

/// Whether the log has changed the set of acceptors since this ballot's Prepare.
bool Proposer::voters_have_changed() const {
  return stage_ != Stage::following && !quorums_.includes_latest(learner_.configurations());
}

// --- one proposer leads (2.4) --------------------------------------------------------------------

/// Whether this proposer may start a ballot. 2.5: its count of restarts must be on stable storage,
/// in place of the paper's highest number. Section 3: the leader is one of the current servers.
bool Proposer::may_campaign() const {
  return is_boot_durable_ && learner_.configurations().has(self_, learner_.applied() + 1);
}

void Proposer::tick(Instant now, RoleOutput& output) {
  now_ = now;
  if (stage_ == Stage::following) {
    // 2.4: timeouts and randomness elect the distinguished proposer. Safety needs neither.
    if (now >= wake_at()) {
      prepare(now, output);
    }
  } else if (voters_have_changed()) {
    // Section 3, the end: the new acceptors have promised nothing, so phase 1 must run again.
    if (may_campaign()) {
      prepare(now, output);
    } else {
      follow(now, wire::words::no_member_any_more, output);
    }
  } else if (leading()) {
    tick_as_leader(now, output);
  } else if (now >= promises_.give_up_at()) {
    // 2.2, the end: a proposer can abandon a ballot at any time, and try a greater one later.
    follow(now, wire::words::no_majority_promises, output);
  } else if (now >= promises_.resend_at()) {
    // 2.1: messages can be lost, so the proposer asks again.
    promises_.schedule_resend(now);
    send_prepares(output);
  }
}

void Proposer::tick_as_leader(Instant now, RoleOutput& output) {
  // A leader that is no longer a voter continues until everything that it decides is chosen, and
  // tells the others.
  if (!learner_.configurations().has(self_, chosen() + 1)) {
    heartbeats_.send(now, view(), output);
    return follow(now, wire::words::no_member_any_more, output);
  }
  const std::uint64_t round = heartbeats_.round();
  reads_.serve(now, view(), heartbeats_, output);  // extension
  propose_adopted(now, output);
  propose_queued(now, output);
  keep_leading(now, round, output);  // extension: heartbeats, and Accepts that may be lost
}

/// 2.4: only the distinguished proposer issues proposals. The others follow it while they hear it.
void Proposer::on_leader(Instant now, const Ballot& ballot, Slot chosen, RoleOutput& output) {
  now_ = now;
  election_.heard_chosen(chosen);  // extension
  // The message is this proposer's own.
  if (ballot.node == self_.value) {
    return;
  }
  // A leader with a greater ballot has replaced the sender.
  if (ballot < leader_) {
    return;
  }
  // This proposer is still running a greater ballot, so it ignores the sender.
  if (stage_ != Stage::following && ballot < ballot_) {
    return;
  }
  if (stage_ != Stage::following) {
    follow(now, wire::words::another_leads, output);
  }
  check(pipeline_.empty());  // a follower has no open proposals
  leader_ = ballot;
  election_.heard_leader(now);
  transfer_.end_wait();  // extension
}

/// 2.2, the end: an acceptor informs the proposer that it has promised a greater ballot.
void Proposer::on_refused(Instant now, NodeId from, const Refused& refused, RoleOutput& output) {
  now_ = now;
  // 2.4: to succeed, the next ballot has to exceed the one that this acceptor has promised.
  round_seen_ = std::max(round_seen_, refused.promised.round);
  // The acceptor refused an earlier ballot.
  if (refused.ballot != ballot_) {
    return;
  }
  // The acceptor has promised nothing greater, so this ballot can still succeed.
  if (refused.promised <= ballot_) {
    return;
  }
  if (defend_ballot(now, from, output)) {  // extension
    return;
  }
  // 2.2, the end: the proposer abandons its ballot when it learns of a greater one.
  if (stage_ != Stage::following) {
    follow(now, wire::words::refused, output);
  }
}

/// 2.2, the end: a proposer can abandon its proposals at any time. Acceptors keep what they have
/// accepted, so the next leader finds it in phase 1.
void Proposer::follow(Instant now, const char* why, RoleOutput& output) {
  end_ballot(now, why, output);  // extension
  stage_ = Stage::following;
  adopted_.clear();
  pipeline_.clear();
  // 2.4: a random timeout keeps two proposers from outbidding each other for ever.
  election_.restart(now, random_);
}

}  // namespace kv::paxos
