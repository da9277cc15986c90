// Connects the proposer's rules (proposer.cc) with what the paper leaves out: it passes messages
// and time to the classes for batches, reads, leases, heartbeats and changes of members.
#include <algorithm>
#include <bit>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/core/successor.h"
#include "common/core/varint.h"
#include "common/kv/failure_reason.h"
#include "common/wire/logfmt.h"
#include "phase4_paxos/proposer.h"
#include "phase4_paxos/requests/operation_notes.h"

namespace kv::paxos {

Proposer::Proposer(NodeId self, Configurations configurations, const PaxosOptions& options,
                   std::uint64_t boot, std::uint64_t seed)
    : self_(self),
      options_(options),
      boot_(boot),
      random_(seed),
      promises_(options),
      queue_(options),
      transfer_(options),
      learner_(std::move(configurations)),
      heartbeats_(options),
      acceptors_(options),
      election_(options),
      back_off_(options) {
  check(options_.pipeline_slots <= options_.window_slots && learner_.configurations().known());
}

void Proposer::start(Instant now) {
  now_ = now;
  learner_.restart_timer(now);
  election_.restart(now, random_);
}

void Proposer::on_booted(std::uint64_t boot) {
  is_boot_durable_ = is_boot_durable_ || boot == boot_;
}

void Proposer::receive(Instant now, NodeId from, ByteView message, RoleOutput& output) {
  if (const auto accepted = unpack<Accepted>(message)) {
    on_accepted(now, from, *accepted, output);
  } else if (const auto forward = unpack_with_body<Forward>(message)) {
    on_forward(from, forward->second);
  } else if (const auto read_ask = unpack<ReadAsk>(message)) {
    on_read_ask(from, *read_ask);
  } else if (const auto confirmed = unpack<Confirmed>(message)) {
    on_confirmed(now, from, *confirmed, output);
  } else if (const auto progress = unpack<Progress>(message)) {
    on_progress(now, *progress);
    answer_offer(output);
  } else if (const auto heartbeat = unpack<Heartbeat>(message)) {
    const bool is_new_leader = heartbeat->ballot > leader_;
    on_leader(now, heartbeat->ballot, heartbeat->chosen, output);
    if (heartbeat->ballot == leader_ && from != self_) {
      links_.on_heartbeat(*heartbeat, is_new_leader);
    }
  } else if (const auto promise = unpack<Promise>(message)) {
    on_promise(now, from, *promise, output);
  } else if (const auto coming = unpack<LongPromise>(message)) {
    on_long_promise(now, from, *coming, output);
  } else if (const auto signal = wire::link_signal_in(message)) {
    on_link_signal(now, from, *signal, output);
  } else if (const auto refused = unpack<Refused>(message)) {
    on_refused(now, from, *refused, output);
  } else if (const auto changed = unpack<VotersChanged>(message)) {
    on_voters_changed(*changed);
  } else if (const auto booted = unpack<Booted>(message)) {
    on_booted(booted->boot);
  } else if (const auto ask = unpack<ChangeAsk>(message)) {
    output.send_before_sync(self_, pack(serve(now, *ask, output)));
  } else if (const auto complete = unpack<Complete>(message); complete && leading()) {
    reconfiguration_.on_complete(complete->change, view());
  } else {
    receive_transfer(now, from, message, output);
  }
}

Instant Proposer::wake_at() const {
  switch (stage_) {
    case Stage::following:
      if (!may_campaign()) {
        return never;
      }
      if (is_leaderless()) {  // only its own clients are a reason to win a ballot
        // They get no answer while the learner lacks forgotten slots, and each ballot would record
        // all later values again. So the learner gets the time to catch up.
        const Instant learner_ready =
            promises_.floor() > learner_.applied()
                ? now_ - learner_.stalled_for(now_) + 4 * options_.election_max
                : Instant{};
        const bool has_clients = !queue_.empty() || reads_.has_waiting();
        return has_clients ? std::max(back_off_.retry_at(), learner_ready) : never;
      }
      return std::min(transfer_.resume_at(), election_.due_at(learner_.applied(), links_));
    case Stage::preparing:
      return voters_have_changed() ? now_ : std::min(promises_.give_up_at(), promises_.resend_at());
    case Stage::leading: {
      const bool reads = reads_.is_due(now_, view(), heartbeats_.lease());
      const bool has_work = heartbeats_.has_chosen_notices() || reads || may_propose_again() ||
                            must_fill() || voters_have_changed();
      const Instant commands_at = commands_due_at();
      const Instant propose_at = commands_at != never && may_propose() ? commands_at : never;
      return has_work ? now_ : std::min(propose_at, heartbeats_.due_at());
    }
  }
  return never;
}

void Proposer::on_progress(Instant now, const Progress& progress) {
  if (progress.applied > learner_.applied()) {
    back_off_.on_progress();
  }
  if (learner_.on_progress(now, progress) && stage_ != Stage::following && !voters_have_changed()) {
    window_end_ = std::max(window_end_, learner_.applied() + options_.window_slots);
  }
}

// --- a ballot begins and ends --------------------------------------------------------------------

void Proposer::begin_ballot(Instant now, RoleOutput& output) {
  transfer_.begin_ballot(ballot_, output);
  back_off_.on_new_ballot(now);
  acceptors_.begin_ballot(quorums_);
  heartbeats_.begin_ballot(quorums_);
  reconfiguration_.begin_ballot(quorums_);
  queue_.begin_ballot();
  reads_.abandon_round();
  log_stage(wire::Event::prepare, "", output);
}

void Proposer::announce_leadership(RoleOutput& output) const {
  log_stage(wire::Event::leader, "", output);
  for (const auto& [slot, proposal] : adopted_) {
    log_adopted(proposal, ballot_, output);
  }
  const auto is_long = [](const auto& each) {
    return each.second.value.size() >= wire::long_message_bytes;
  };
  // Heartbeats will queue behind a long value. The others must know whose bytes are a sign of life.
  if (std::ranges::any_of(adopted_, is_long)) {
    output.send_to_all(quorums_.nodes(), pack(view().chosen_notice()));
  }
}

/// After a lost ballot, the frontends turn to the next leader. With Leadership::none there is none,
/// so this proposer keeps its clients' requests and tries again.
void Proposer::end_ballot(Instant now, const char* why, RoleOutput& output) {
  if (stage_ != Stage::following) {
    log_stage(wire::Event::follow, why, output);
    if (is_leaderless() && links_.are_slow()) {
      back_off_.on_slow_loss(now, random_);
    }
    links_.on_failed_ballot();
  }
  if (is_leaderless()) {
    for (const Pipeline::OpenSlot& open : pipeline_.slots()) {
      queue_.add_again(unpack_with_body<Accept>(open.accept)->second, self_);
    }
    reads_.abandon_round();
    back_off_.on_lost_ballot(now + links_.phase1_syncs(), random_);  // the winner needs its syncs
  } else {
    queue_.clear();
    reads_.clear();
  }
  queue_.begin_ballot();
  reconfiguration_.drop_change();
  heartbeats_.end_ballot();
}

void Proposer::give_up(Instant now, RoleOutput& output) {
  follow(now, "told so", output);
  election_.expire();
}

// --- which replies count -------------------------------------------------------------------------

// A reply does not reach the rules in proposer.cc if it comes from a lost disk, or from an earlier
// boot of an acceptor without stable storage.

/// Returns the sender, or 0 if its Promise must not count.
VoterSet Proposer::admit_promise(Instant now, NodeId from, const Promise& promise) {
  now_ = now;
  links_.on_promise(from);
  const VoterSet acceptor = quorums_.of(from, promise.incarnation);
  // on_promise() drops a late Promise. Here it only shows that the link is slow.
  if (stage_ != Stage::preparing || promise.ballot != ballot_) {
    if (!leading()) {
      links_.on_late_promise();
    }
    return acceptor;
  }
  if (acceptor == 0 || !is_crash_consistent(voter_index(acceptor), promise.boots)) {
    return 0;
  }
  // The parts of a long Promise count only in their order.
  return promise.from == promises_.ask_from(voter_index(acceptor)) ? acceptor : 0;
}

/// Returns the sender, or 0 if its acceptances must not count.
VoterSet Proposer::admit_accepted(Instant now, NodeId from, const Accepted& accepted,
                                  RoleOutput& output) {
  now_ = now;
  const VoterSet acceptor = quorums_.of(from, accepted.incarnation);
  // on_accepted() drops these, and they are no sign that the acceptor follows this leader.
  if (acceptor == 0 || !leading() || accepted.ballot != ballot_) {
    return acceptor;
  }
  if (!is_crash_consistent(voter_index(acceptor), accepted.boots)) {
    return 0;
  }
  acceptors_.heard(voter_index(acceptor), now);
  log_accepted(accepted, from, output);
  return acceptor;
}

/// An acceptor has promised a greater ballot. Returns true if this one continues in spite of that.
bool Proposer::defend_ballot(Instant now, NodeId refuser, RoleOutput& output) {
  pipeline_.refused_by(refuser);
  // A leader first asks the majority. If that still follows, the leader wins a greater ballot, and
  // so gets this acceptor back: see on_confirmed(). Otherwise check_leadership() ends its ballot.
  const bool defends = leading() && !is_leaderless();
  if (defends) {
    heartbeats_.challenge(now, view(), output);
  }
  return defends;
}

// --- long promises -------------------------------------------------------------------------------

/// Returns whether this was the last part of that acceptor's Promise.
bool Proposer::complete_promise(Instant now, VoterSet acceptor, const Promise& promise,
                                RoleOutput& output) {
  acceptors_.heard(voter_index(acceptor), now);
  return promises_.on_part(now, voter_index(acceptor), promise, view(), links_, output);
}

/// The sender is an acceptor that answers this proposer, or another proposer that awaits a Promise.
void Proposer::on_long_promise(Instant now, NodeId from, const LongPromise& coming,
                               RoleOutput& output) {
  if (coming.ballot.node != self_.value) {
    transfer_.end_wait();
    return election_.heard_leader(now);
  }
  links_.on_long_promise(from);
  if (stage_ == Stage::preparing) {
    promises_.await_long_promise(now, view(), links_, output);
  }
}

// --- acceptors without stable storage ------------------------------------------------------------

/// Whether a reply from that acceptor counts. Replies only count together if they are
/// crash-consistent: none of them shows a newer boot of another acceptor that replied (Michael et
/// al., Recovering Shared Objects Without Stable Storage, DISC 2017). Replies from an earlier boot
/// are forgotten.
bool Proposer::is_crash_consistent(std::size_t voter, const Boots& boots) {
  if (boots.empty()) {
    return true;
  }
  if (boots.size() != quorums_.voters().size()) {
    return false;
  }
  boots_.resize(boots.size());
  for (std::size_t i = 0; i < boots.size(); ++i) {
    if (boots[i] > boots_[i]) {
      boots_[i] = boots[i];
      pipeline_.discount(voter_bit(i));
      if (stage_ == Stage::preparing) {
        promises_.discount(i);
      }
    }
  }
  return boots[voter] == boots_[voter];
}

// --- batches -------------------------------------------------------------------------------------

/// When the waiting commands should get a slot; `never` if none wait, or the pipeline is full.
Instant Proposer::commands_due_at() const {
  const bool has_value = !queue_.empty() || reconfiguration_.has_change();
  const bool has_space = pipeline_.size() < options_.pipeline_slots && has_byte_budget();
  return has_value && has_space ? queue_.due_at(now_) : never;
}

Bytes Proposer::take_commands(Instant now) {
  // Every replica holds its clients' commands until it has learned the first member list.
  const bool founds = reconfiguration_.has_change() && configurations().latest().cluster == 0;
  BatchQueue::NextValue next =
      queue_.take(now, learner_.log_time(), reconfiguration_.take_change(), quorums_);
  next.waiters.voters |= founds ? quorums_.everyone() : 0;
  next_waiters_ = next.waiters;
  return std::move(next.value);
}

/// Clients at any replica may wait for a slot that an earlier leader left open.
void Proposer::open_slot(Instant now, const Bytes& accept, ByteView value, RoleOutput& output) {
  const Slot slot = pipeline_.next_slot();
  const Waiters waiters = std::exchange(next_waiters_, {});
  pipeline_.open(now, accept, slot <= adopted_end_ ? Waiters{quorums_.everyone()} : waiters);
  heartbeats_.on_notified();  // the Accept says what is chosen
  log_proposed(value, slot, ballot_, output);
}

/// These slots are chosen. Other replicas must hear it at once if their clients wait for the slots,
/// or watch for changes. A watcher can wait if another Accept follows anyway.
void Proposer::close_slots_before(Instant now, Slot end, RoleOutput& output) {
  const Duration latency = pipeline_.age_of_first(now);
  Waiters waiters;
  while (chosen() + 1 != end) {
    waiters += pipeline_.close_first();
  }
  if (pipeline_.empty() && queue_.empty()) {
    waiters.voters |= heartbeats_.watchers(now, quorums_);
  }
  heartbeats_.notify_chosen(waiters.voters & ~quorums_.of(self_));
  log_chosen(chosen(), ballot_, acceptors_.heard_at(now), latency, output);
  back_off_.reset();
  if (pipeline_.empty()) {
    queue_.on_all_chosen(now, waiters.commands);
  }
}

// --- heartbeats and reads ------------------------------------------------------------------------

void Proposer::on_read_ask(NodeId from, const ReadAsk& ask) {
  if (leading() || is_leaderless()) {
    reads_.add(from, ask);
  }
}

void Proposer::start_heartbeats(Instant now, RoleOutput& output) {
  election_.heard_leader(now);
  learner_.restart_timer(now);
  heartbeats_.schedule_next(now);
  heartbeats_.send(now, view(), output);
}

/// `round` is the round of heartbeats at the beginning of this tick.
void Proposer::keep_leading(Instant now, std::uint64_t round, RoleOutput& output) {
  while (must_fill()) {
    propose(now, no_op, output);
  }
  if (now >= heartbeats_.due_at()) {
    // Lost messages are repeated here only, however often reads cause a heartbeat.
    heartbeats_.schedule_next(now);
    pipeline_.resend(now, options_.resend_after, quorums_, links_.monitor(), output);
    if (heartbeats_.round() == round) {
      heartbeats_.send(now, view(), output);
    }
    check_leadership(now, output);
  }
  heartbeats_.send_chosen_notices(view(), output);
}

void Proposer::on_confirmed(Instant now, NodeId from, const Confirmed& confirmed,
                            RoleOutput& output) {
  now_ = now;
  const VoterSet who = quorums_.of(from, confirmed.incarnation);
  if (!leading() || confirmed.ballot != ballot_ || who == 0) {
    return;
  }
  const std::size_t voter = voter_index(who);
  acceptors_.heard(voter, now);
  if (from == self_) {
    acceptors_.heard_own(who, confirmed.round);
  }
  reconfiguration_.on_applied(voter, confirmed.applied);
  reads_.on_confirmed(who, confirmed.round, quorums_, chosen(), output);
  if (heartbeats_.on_confirmed(who, confirmed, view())) {
    prepare(now, output);
  }
}

/// The leader steps down without a majority. It also ends its ballot if its learner is stuck.
void Proposer::check_leadership(Instant now, RoleOutput& output) {
  const Instant since = election_.heard_at();
  const VoterSet alive = acceptors_.alive(now, since, heartbeats_.round(), links_);
  if (!quorums_.is_majority_from(chosen() + 1, alive)) {
    return follow(now, wire::words::no_majority_answers, output);
  }
  if (chosen() >= adopted_end_ &&
      quorums_.is_majority_from(chosen() + 1, acceptors_.heard_after(since))) {
    links_.on_working_leader();
    back_off_.on_progress();
  }
  if (learner_.applied() >= chosen()) {
    learner_.restart_timer(now);
  } else if (learner_.stalled_for(now) > 4 * options_.election_max) {
    if (promises_.floor() > learner_.applied() && !is_leaderless()) {
      // Phase 1 would only record the later values once more. Another replica is further, and gets
      // the time to win.
      follow(now, "its learner lags", output);
      return election_.heard_leader(now + 2 * options_.election_max);
    }
    // A value is chosen that no learner knows any more. Phase 1 finds it.
    prepare(now, output);
  }
}

// --- changes of members, and of the leader -------------------------------------------------------

ChangeTold Proposer::serve(Instant now, const ChangeAsk& ask, RoleOutput& output) {
  if (ask.change.verb == MemberVerb::transfer) {
    return transfer_.transfer(now, ask, view(), output);
  }
  if (ask.change.verb == MemberVerb::resign) {
    succession_.stop();
    return transfer_.resign(now, ask, view(), output);
  }
  ChangeTold told = on_change_ask(now, ask);
  if (told.why.code == FailureReason::leader_hands_over) {
    transfer_.offer_to_all(now, ask, view(), output);
  }
  return told;
}

ChangeTold Proposer::on_change_ask(Instant now, const ChangeAsk& ask) {
  if (!leading()) {
    return {ask.number, Status::unavailable, why_not_leading({})};
  }
  return reconfiguration_.on_ask(now, ask, view(), random_);
}

/// A change of members takes effect in a later slot, so no-ops fill the slots before it at once.
bool Proposer::must_fill() const {
  return configurations().latest().from > pipeline_.next_slot() && may_propose();
}

void Proposer::receive_transfer(Instant now, NodeId from, ByteView message, RoleOutput& output) {
  if (const auto offer = unpack<Offer>(message)) {
    succession_.on_offer(*offer, output);
    answer_offer(output);
  } else if (const auto willing = unpack<Willing>(message)) {
    now_ = now;
    if (transfer_.on_willing(now, from, *willing, view(), output)) {
      heartbeats_.send_chosen_notices(view(), output);
      // Only a leader answers reads. So its lease ends here, before any acceptor stops to respect
      // it.
      follow(now, "it hands over", output);
      output.send_to_all(quorums_.nodes(), pack(HandOver{ballot_, from}));
    }
  } else if (const auto stopping = unpack<Stopping>(message)) {
    if (stopping->ballot == ballot_) {
      transfer_.on_stopping(now, from);
    }
  } else if (const auto hand_over = unpack<HandOver>(message)) {
    now_ = now;
    if (may_campaign() && succession_.on_hand_over(*hand_over, view(), output)) {
      leader_ = hand_over->ballot;
      prepare(now, output);
    }
  }
}

void Proposer::answer_offer(RoleOutput& output) {
  if (const auto willing = succession_.take_answer(learner_.applied()); willing && may_campaign()) {
    output.send_before_sync(node_of(willing->ballot), pack(*willing));
  }
}

// --- slow links ----------------------------------------------------------------------------------

/// Heartbeats and promises queue behind a long message, so its bytes count in their place. That a
/// node receives our bytes does not show that its proposer still leads.
void Proposer::on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal,
                              RoleOutput& output) {
  now_ = now;
  if (const auto delay = signal.disk_delay()) {
    const Duration before = links_.phase1_syncs();
    links_.set_disk_delay(*delay);
    if (stage_ == Stage::preparing) {
      promises_.wait_longer(links_.phase1_syncs() - before);
    }
    return;
  }
  if (from == self_ && signal.busy_for() > Duration{}) {
    return on_replica_busy(now);
  }
  links_.on_signal(now, from, signal);
  if (signal.shows_transfer()) {
    back_off_.on_transfer(now);
  }
  if (signal.event == wire::LinkEvent::watched) {
    heartbeats_.on_watched(now, from);
  }
  if (signal.event == wire::LinkEvent::refused) {
    return on_port_refuses(now, from, output);
  }
  if (signal.event != wire::LinkEvent::arriving) {
    return;
  }
  if (stage_ == Stage::following && from.value == leader_.node) {
    election_.heard_leader(now);
  } else if (stage_ == Stage::preparing && links_.expects_promise(from)) {
    promises_.await_long_promise(now, view(), links_, output);
  }
}

/// No message could reach this proposer, so the silence of the others counts from now. A lease ends
/// when it would have ended.
void Proposer::on_replica_busy(Instant now) {
  on_learner_busy(now);
  if (!election_.has_rank()) {
    election_.heard_leader(now);
  }
}

/// That node's process seems to have ended. If it leads after all, the acceptors that still hear it
/// refuse the Prepare. A lease must be waited out in any case.
void Proposer::on_port_refuses(Instant now, NodeId node, RoleOutput& output) {
  if (stage_ != Stage::following || node.value != leader_.node || election_.has_rank() ||
      is_leaderless() || options_.reads == ReadsBy::lease) {
    return;
  }
  election_.succeed_at(
      now + successor_delay(self_, node, learner_.configurations().nodes(), options_.beat_every));
  if (output.logs(Level::info)) {
    output.log_event(
        Level::info,
        event_of("proposer", wire::Event::leader_given_up).add("leader", node.value).text());
  }
}

// --- output and checks ---------------------------------------------------------------------------

ProposerView Proposer::view() const {
  return {.self = self_,
          .is_preparing = preparing(),
          .is_leading = leading(),
          .ballot = ballot_,
          .leader = leader_,
          .quorums = quorums_,
          .acceptors = acceptors_,
          .learner = learner_,
          .chosen = chosen(),
          .adopted_end = adopted_end_,
          .window_end = window_end_,
          .leads_since = election_.heard_at()};
}

void Proposer::log_stage(wire::Event event, const char* why, RoleOutput& output) const {
  if (!output.logs(Level::info)) {
    return;
  }
  wire::LogFields fields;
  fields.add("role", "proposer").add(event).add("ballot", to_text(ballot_));
  if (stage_ == Stage::preparing) {
    fields.add("from_slot", promises_.from().value);
  } else if (leading()) {
    fields.add("promises", std::popcount(promises_.acceptors()))
        .add("members", learner_.configurations().latest().text())
        .add("chosen", chosen().value)
        .add("adopted", adopted_end_ > chosen() ? adopted_end_ - chosen() : 0)
        .add("members_from", learner_.configurations().latest().from.value);
  }
  if (*why != '\0') {
    fields.add("why", why);
  }
  output.log_event(Level::info, std::move(fields).text());
}

void Proposer::digest_to(Bytes& out) const {
  write_varint(out, static_cast<std::uint64_t>(stage_));
  wire::encode_to(ballot_, out);
  write_varint(out, round_seen_);
  write_varint(out, adopted_end_.value);
  promises_.digest_to(out);
  for (const auto& [slot, proposal] : adopted_) {
    wire::encode_to(proposal, out);
  }
  for (const Pipeline::OpenSlot& open : pipeline_.slots()) {
    write_varint(out, open.accepted);
    write_fixed(out, hash_of(open.accept));
  }
  write_varint(out, chosen().value);
  write_varint(out, queue_.size());
  for (const std::uint64_t boot : boots_) {
    write_varint(out, boot);
  }
}

void Proposer::check_invariants() const {
  check(!leading() || quorums_.is_majority_from(chosen() + 1, promises_.acceptors()));
  check(!leading() || chosen() + pipeline_.size() <= std::max(window_end_, chosen()));
  check(leading() || (pipeline_.empty() && pipeline_.bytes() == 0));
  check(stage_ != Stage::following || queue_.empty() || is_leaderless());
}

}  // namespace kv::paxos
