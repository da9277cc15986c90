// The proposer's rules from Paxos Made Simple: phase 1, phase 2, and one leader at a time. The
// paper's proposal number is a ballot here, and its instance is a slot.
#include "phase4_paxos/proposer.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "phase4_paxos/replica/operation_notes.h"

namespace kv::paxos {

// --- phase 1 -------------------------------------------------------------------------------------

/// 2.2, phase 1 (a): the proposer picks a number and sends a Prepare to the acceptors.
void Proposer::prepare(Instant now, RoleOutput& output) {
  stage_ = Stage::preparing;
  // 2.5: no number is used twice. Node and boot make it unique.
  round_seen_ = std::max({round_seen_, leader_.round, ballot_.round}) + 1;
  ballot_ = {.round = round_seen_, .node = self_.value, .boot = boot_};

  // Section 3: one Prepare covers all slots that are not known to be chosen.
  const Slot from = learner_.applied() + 1;
  quorums_ = Quorums{learner_.configurations(), from};
  window_end_ = learner_.applied() + options_.window_slots;
  phase1_ = {.from = from,
             .ask_from = std::vector<Slot>(quorums_.seats().size(), from),
             .resend_at = now + options_.resend_after,
             .give_up_at = now + links_.stretched(options_.election_min)};
  adopted_.clear();
  adopted_end_ = {};
  pipeline_.clear();
  reset_for_new_ballot(output);

  note_stage("prepare", "", output);
  ask_for_promises(output);
  ask_for_news(output);
}

/// The acceptor beside this proposer comes last. If there is a leader after all, the others refuse,
/// and our own acceptor must not have turned away from it.
void Proposer::ask_for_promises(RoleOutput& output) {
  phase1_.has_asked_own = phase1_.has_asked_own || needs_own_promise();
  for (std::size_t seat = 0; seat < quorums_.seats().size(); ++seat) {
    const NodeId node = quorums_.seats()[seat].node;
    const bool has_promised = (phase1_.promised & seat_bit(seat)) != 0;
    if (!has_promised && (node != self_ || phase1_.has_asked_own)) {
      output.send(node, pack(Prepare{ballot_, phase1_.ask_from[seat]}), Leaves::at_once);
    }
  }
}

bool Proposer::needs_own_promise() const {
  return quorums_.decide_from(phase1_.from, phase1_.promised | quorums_.of(self_));
}

void Proposer::on_promise(Instant now, NodeId from, const Promise& promise, RoleOutput& output) {
  now_ = now;
  links_.on_promise(from);
  // 2.2, phase 2 (a): only answers to the Prepare with this number count.
  if (stage_ != Stage::preparing || promise.ballot != ballot_) {
    if (!leading()) {
      links_.on_late_promise();
    }
    return;
  }
  const Seats who = quorums_.of(from, promise.incarnation);
  const std::size_t seat = seat_index(who);
  if (who == 0 || !counts(seat, promise.boots) || (phase1_.promised & who) != 0 ||
      promise.from != phase1_.ask_from[seat]) {
    return;  // no voter, a lost disk, an earlier boot, or a repetition
  }
  adopt(promise);
  acceptors_.heard(seat, now);
  if (promise.floor > learner_.applied()) {
    // That node's learner is ahead, and may know the current voters.
    output.send(self_, pack(Reach{promise.floor}), Leaves::at_once);
  }
  if (promise.next > promise.from) {  // a long Promise comes in parts, and counts with the last
    phase1_.ask_from[seat] = promise.next;
    extend_ballot(now);
    return output.send(from, pack(Prepare{ballot_, promise.next}), Leaves::at_once);
  }
  phase1_.promised |= who;
  // 2.2, phase 2 (a): with promises from a majority, the proposer may send Accepts.
  if (quorums_.decide_from(phase1_.from, phase1_.promised)) {
    return lead(now, output);
  }
  if (!phase1_.has_asked_own && needs_own_promise()) {
    phase1_.has_asked_own = true;
    output.send(self_, pack(Prepare{ballot_, phase1_.from}), Leaves::at_once);
  }
}

void Proposer::adopt(const Promise& promise) {
  phase1_.floor = std::max(phase1_.floor, promise.floor);
  for (const Proposal& proposal : promise.accepted) {
    Proposal& highest = adopted_[proposal.slot];
    // 2.2, P2c: a slot gets the value of the highest-numbered proposal among the answers.
    if (highest.ballot < proposal.ballot) {
      highest = proposal;
    }
  }
}

/// Phase 1 is won, for all slots at once. From now on a value only costs phase 2 (section 3).
void Proposer::lead(Instant now, RoleOutput& output) {
  check(quorums_.decide_from(phase1_.from, phase1_.promised));
  stage_ = Stage::leading;
  leader_ = ballot_;
  // Acceptors don't list the slots up to their floor. Those are chosen, and get no proposal.
  pipeline_.start_at(std::max(phase1_.from, phase1_.floor + 1));
  adopted_.erase(adopted_.begin(), adopted_.upper_bound(chosen()));
  adopted_end_ = adopted_.empty() ? chosen() : adopted_.rbegin()->first;
  note_stage("leader", "", output);

  const auto is_long = [](const auto& each) {
    return each.second.value.size() >= wire::long_message_bytes;
  };
  if (std::ranges::any_of(adopted_, is_long)) {
    send_to_all(pack(news()), output);  // the others must know whose bytes are a sign of life
  }
  propose_adopted(now, output);

  election_.heard_leader(now);
  learner_.restart_timer(now);
  heartbeats_.schedule(now + options_.beat_every);
  send_heartbeat(now, output);
}

// --- phase 2 -------------------------------------------------------------------------------------

/// A new leader first proposes what earlier leaders may have had chosen.
void Proposer::propose_adopted(Instant now, RoleOutput& output) {
  const Waiters everyone{.seats = quorums_.everyone()};
  while (may_adopt() && !voters_have_changed()) {
    // 2.2, phase 2 (a): if an answer reported a proposal for the slot, its value is proposed.
    if (const auto adopted = adopted_.extract(pipeline_.next_slot())) {
      propose(now, adopted.mapped().value, everyone, output);
    } else {
      // Section 3: no value was chosen in a gap. A no-op fills it, so later slots can be applied.
      propose(now, no_op, everyone, output);
    }
  }
}

/// 2.2, phase 2 (a): where no answer reported a proposal, the proposer is free to pick the value.
/// It picks the commands that wait.
void Proposer::propose_queued(Instant now, RoleOutput& output) {
  while (now >= propose_at()) {
    // Every replica holds its clients' commands until it has learned the first member list.
    const bool founds =
        reconfiguration_.has_change() && learner_.configurations().latest().cluster == 0;
    BatchQueue::NextValue next =
        queue_.take(now, learner_.log_time(), reconfiguration_.take_change(), quorums_);
    next.waiters.seats |= founds ? quorums_.everyone() : 0;
    propose(now, next.value, next.waiters, output);
  }
  while (must_fill()) {
    propose(now, no_op, {}, output);
  }
}

/// 2.2, phase 2 (a): sends an Accept for the next slot.
void Proposer::propose(Instant now, ByteView value, Waiters waiters, RoleOutput& output) {
  const Slot slot = pipeline_.next_slot();
  check(knows_voters_of(slot) && quorums_.decide(slot, phase1_.promised));
  Bytes accept = pack(Accept{.ballot = ballot_, .slot = slot, .chosen = chosen()}, value);
  pipeline_.open(now, accept, waiters);
  heartbeats_.news_sent();  // an Accept says what is chosen
  note_proposed(value, slot, ballot_, output);
  send_to_all(std::move(accept), output);
}

void Proposer::on_accepted(Instant now, NodeId from, const Accepted& accepted, RoleOutput& output) {
  now_ = now;
  // 2.2: acceptances count together only if they are for the same proposal, with the same number.
  if (!leading() || accepted.ballot != ballot_) {
    return;
  }
  const Seats who = quorums_.of(from, accepted.incarnation);
  if (who == 0 || !counts(seat_index(who), accepted.boots)) {
    return;  // no voter, a lost disk, or an earlier boot
  }
  acceptors_.heard(seat_index(who), now);
  note_accepted(accepted, from, output);
  pipeline_.count(accepted.slots, who);
  advance(now, output);
}

/// Slots are reported as chosen in their order.
void Proposer::advance(Instant now, RoleOutput& output) {
  const Slot before = chosen();
  const Duration took = pipeline_.age_of_first(now);
  Waiters waiters;
  // 2.2: a value is chosen when a majority of the acceptors has accepted its proposal.
  while (!pipeline_.empty() && quorums_.decide(chosen() + 1, pipeline_.first().accepted)) {
    waiters += pipeline_.close_first();
  }
  if (chosen() == before) {
    return;
  }
  note_chosen(chosen(), ballot_, acceptors_.heard_at(now), took, output);
  // 2.3: the leader is the distinguished learner, which tells the other learners.
  output.send(self_, pack(news()), Leaves::at_once);
  const bool more_follows = !pipeline_.empty() || !queue_.empty();
  heartbeats_.owe_news((waiters.seats | (more_follows ? 0 : watched(now))) & ~quorums_.of(self_));

  back_off_.reset();
  if (pipeline_.empty()) {
    queue_.on_all_chosen(now, waiters.commands);
  }
}

// --- which slots it may propose in (section 3) ---------------------------------------------------

/// The voters are, or soon will be, others than those that were asked for promises.
bool Proposer::voters_have_changed() const {
  return stage_ != Stage::following && !quorums_.includes_latest(learner_.configurations());
}

bool Proposer::may_adopt() const {
  const Slot slot = pipeline_.next_slot();
  return slot <= adopted_end_ && knows_voters_of(slot) &&
         pipeline_.bytes() < options_.pipeline_bytes;
}

/// Whether the next slot may get any value.
bool Proposer::may_propose() const {
  const Slot slot = pipeline_.next_slot();
  // Section 3, the end: a leader gets at most α slots ahead, so that it knows each slot's voters.
  // α is window_slots.
  return slot > adopted_end_ && knows_voters_of(slot) && !voters_have_changed();
}

/// A change of members takes effect in a later slot, so the slots before it are filled at once.
bool Proposer::must_fill() const {
  return learner_.configurations().latest().from > pipeline_.next_slot() && may_propose();
}

/// When to open the next slot. never: there is nothing to propose, or no room.
Instant Proposer::propose_at() const {
  const bool has_value = !queue_.empty() || reconfiguration_.has_change();
  // Section 3: the leader proposes in a slot before the earlier ones are chosen.
  const bool has_room =
      pipeline_.size() < options_.pipeline_slots && pipeline_.bytes() < options_.pipeline_bytes;
  return has_value && has_room && may_propose() ? queue_.due_at(now_) : never;
}

// --- one proposer leads (2.4) --------------------------------------------------------------------

/// Whether it may start a ballot at all. 2.5: what makes its numbers unique is on stable storage
/// first.
bool Proposer::may_run() const {
  return is_boot_durable_ && learner_.configurations().has(self_, learner_.applied() + 1);
}

void Proposer::tick(Instant now, RoleOutput& output) {
  now_ = now;
  if (stage_ == Stage::following) {
    // 2.4: timeouts and randomness elect the distinguished proposer. Safety needs neither.
    if (now >= wake_at()) {
      prepare(now, output);
    }
  } else if (voters_have_changed()) {  // the promises so far are not enough
    if (may_run()) {
      prepare(now, output);
    } else {
      follow(now, "it is no member any more", output);
    }
  } else if (leading()) {
    tick_as_leader(now, output);
  } else if (now >= phase1_.give_up_at) {
    follow(now, "no majority promises", output);
  } else if (now >= phase1_.resend_at) {
    phase1_.resend_at = now + options_.resend_after;
    ask_for_promises(output);
  }
}

void Proposer::on_leader(Instant now, const Ballot& ballot, Slot chosen, RoleOutput& output) {
  now_ = now;
  election_.heard_chosen(chosen);
  // A ballot that this proposer tried and did not win says nothing about the leader.
  const bool runs = stage_ != Stage::following;
  if (ballot < leader_ || (runs && ballot < ballot_) || ballot.node == self_.value) {
    return;  // too late, or from this proposer
  }
  // 2.4: only the distinguished proposer issues proposals.
  if (stage_ != Stage::following) {
    follow(now, "another leads", output);
  }
  leader_ = ballot;
  election_.heard_leader(now);
  transfer_.end_wait();
}

void Proposer::on_refused(Instant now, NodeId from, const Refused& refused, RoleOutput& output) {
  now_ = now;
  round_seen_ = std::max(round_seen_, refused.promised.round);
  if (refused.ballot != ballot_ || refused.promised <= ballot_) {
    return;  // for an earlier ballot, or that acceptor hears a leader
  }
  pipeline_.refused_by(from);
  // 2.2, the end: a proposer abandons its proposal when it learns of a higher-numbered one.
  if (stage_ == Stage::preparing || (leading() && duels())) {
    follow(now, "refused", output);
  } else if (leading() && !challenge_) {
    // If a majority still follows, this leader wins a new, greater ballot, so as not to lose that
    // acceptor: see on_confirmed(). If not, its leadership is over.
    challenge_ = heartbeats_.next_round();
    send_heartbeat(now, output);
  }
}

/// 2.2, the end: a proposer may abandon its proposals at any time.
void Proposer::follow(Instant now, const char* why, RoleOutput& output) {
  if (stage_ != Stage::following) {
    note_stage("follow", why, output);
    links_.on_failed_ballot();
  }
  stage_ = Stage::following;
  drop_or_keep_requests(now);
  adopted_.clear();
  pipeline_.clear();
  heartbeats_.news_sent();
  challenge_.reset();
  election_.restart(now, random_);
}

}  // namespace kv::paxos
