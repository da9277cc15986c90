// Connects the acceptor's rules (acceptor.cc) with what the paper leaves out: messages and time,
// admission, records, responses, heartbeats, forgetting chosen slots, and getting a lost memory
// back.
#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/core/varint.h"
#include "common/wire/logfmt.h"
#include "phase4_paxos/acceptor.h"
#include "phase4_paxos/roles/local_messages.h"

namespace kv::paxos {

void Acceptor::receive(Instant now, NodeId from, ByteView message, RoleOutput& output) {
  if (recovery_ && !recovers(now, from, message, output)) {
    return;
  }
  if (const auto accept = unpack_with_body<Accept>(message);
      accept && accept->first.slot.value > 0) {
    const auto value = std::make_shared<const Bytes>(accept->second);
    if (on_accept(now, accept->first, value, message, output)) {
      output.send_before_sync(output.self(), pack(Written{accept->first}, *value));
    }
  } else if (const auto progress = unpack<Progress>(message)) {
    on_progress(progress->applied);
    forget(Slot{progress->kept_from.value - 1});
    // The learner keeps a long log while a peer catches up. New slots must still find room here.
    forget(Slot{known_.value - std::min(known_.value, options_.slots_ahead_max / 2)});
  } else if (const auto applied = unpack<Applied>(message)) {
    on_applied(applied->slot);
  } else if (const auto heartbeat = unpack<Heartbeat>(message)) {
    on_heartbeat(now, *heartbeat, output);
  } else if (const auto prepare = unpack<Prepare>(message)) {
    on_prepare(now, from, *prepare, output);
  } else if (const auto ask = unpack<RecoverAsk>(message)) {
    on_recover_ask(from, *ask, output);
  } else if (const auto hand_over = unpack<HandOver>(message)) {
    release_.on_hand_over(*hand_over);
  } else if (const auto renewed = unpack<SetIncarnation>(message)) {
    set_incarnation(renewed->incarnation);
  } else if (const auto booted = unpack<Booted>(message)) {
    awaited_boot_ = awaited_boot_ == booted->boot ? std::nullopt : awaited_boot_;
  } else if (const auto signal = wire::link_signal_in(message)) {
    on_link_signal(now, from, *signal);
  }
}

void Acceptor::tick(Instant now, RoleOutput& output) {
  if (recovery_) {
    recovery_->tick(now, output);
  } else {
    flush(output);
  }
}

Instant Acceptor::wake_at() const {
  return recovery_ ? recovery_->wake_at() : unreported_slots_.empty() ? never : Instant{};
}

// --- admission -----------------------------------------------------------------------------------

/// Whether no extension forbids a new promise. on_prepare() judges ballots that need none.
bool Acceptor::admit_prepare(Instant now, const Prepare& prepare) const {
  const Ballot& ballot = prepare.ballot;
  // The proposer lacks chosen slots. It could propose nothing new, and may not know the current
  // voters. A promise would block the ones that do. The learner here tells it what it lacks.
  const bool lags = prepare.from + options_.window_slots <= known_;
  // Progress needs one distinguished proposer (2.4). So a leader stays until it times out, or hands
  // over to this ballot's node.
  const bool has_leader = options_.leadership == Leadership::one && leader_heard_ &&
                          leader_ >= promised_ && now - leader_at_ < options_.grant();
  const bool deposes =
      has_leader && leader_.node != ballot.node && !release_.frees(leader_, ballot);
  return ballot <= promised_ || (!lease_.excludes(now, ballot, release_) && !lags && !deposes);
}

/// False if the learner here is too far behind. The other acceptors must choose the value then.
bool Acceptor::admit_accept(const Accept& accept) const {
  return accept.ballot < promised_ ||  // on_accept() refuses it
         accept.slot.value <= floor_.value + options_.slots_ahead_max;
}

void Acceptor::hear_accept(Instant now, const Accept& accept, RoleOutput& output) {
  hear_leader(now, accept.ballot);
  // A forgotten slot stores no proposal, but the Accept still counts as a promise.
  if (accept.slot <= floor_ && accept.ballot > promised_) {
    raise(accept.ballot);
    if (durable()) {
      output.record(pack(Promised{promised_}));
    }
  }
}

// --- records -------------------------------------------------------------------------------------

/// An acceptor without stable storage records nothing.
void Acceptor::persist(const Prepare& prepare, RoleOutput& output) const {
  if (durable()) {
    output.record(pack(Promised{prepare.ballot}));
  }
  if (output.logs(Level::debug)) {
    output.log_event(Level::debug, wire::LogFields{}
                                       .add("role", "acceptor")
                                       .add(wire::Event::promise)
                                       .add("ballot", to_text(prepare.ballot))
                                       .add("from_slot", prepare.from.value)
                                       .text());
  }
}

void Acceptor::persist(const Accept& accept, ByteView record, RoleOutput& output) const {
  if (durable()) {
    output.record(Bytes{record});
  }
  if (output.logs(Level::debug)) {
    output.log_event(Level::debug, wire::LogFields{}
                                       .add("role", "acceptor")
                                       .add(wire::Event::accept)
                                       .add("slot", accept.slot.value)
                                       .add("ballot", to_text(accept.ballot))
                                       .text());
  }
}

// --- responses -----------------------------------------------------------------------------------

/// Copies of a long Promise would fill the link, and every later ballot would time out behind them.
bool Acceptor::is_on_its_way(Instant now, NodeId to, const Prepare& prepare, RoleOutput& output) {
  const auto last = long_answers_.find(to);
  return last != long_answers_.end() && prepare.from <= last->second.from &&
         !links_.has_passed(now, to, last->second.sent_at, output.sends());
}

/// The slots from `from` on whose values have about `reply_bytes_max`.
Acceptor::Part Acceptor::part_from(Slot from) const {
  const Slot first = std::max(from, floor_ + 1);
  Slot end = first;
  for (std::size_t bytes = 0; end < end_slot() && bytes < reply_bytes_max; end = end + 1) {
    bytes += stored(end).value ? stored(end).value->size() : 0;
  }
  return {.first = first, .end = end, .next = end < end_slot() ? end : Slot{}};
}

/// Adds the fields that the paper lacks. A LongPromise goes ahead of a long message.
void Acceptor::send_promise(Instant now, NodeId to, Promise promise, RoleOutput& output) {
  promise.floor = floor_;
  promise.boots = boots_;
  promise.incarnation = incarnation_;
  Bytes message = pack(promise);
  const bool is_long = message.size() >= wire::long_message_bytes && to != output.self();
  if (is_long) {
    output.send_before_sync(to, pack(LongPromise{promised_}));
  }
  send_when_stored(to, std::move(message), output);
  if (is_long) {
    long_answers_[to] = {promise.from, now};
    links_.probe(now, to, output.sends());
  }
  report_stored({}, output);
}

std::vector<SlotRange> Acceptor::unreported_ranges() {
  std::ranges::sort(unreported_slots_);
  std::vector<SlotRange> ranges;
  for (const Slot slot : unreported_slots_) {
    if (!ranges.empty() && slot <= ranges.back().last + 1) {
      ranges.back().last = slot;
    } else {
      ranges.push_back({slot, slot});
    }
  }
  return ranges;
}

/// Tells the simulator's invariants when the promise and these acceptances are durable.
void Acceptor::report_stored(const std::vector<Slot>& slots, RoleOutput& output) {
  if (!options_.watch_durability) {
    return;
  }
  Stored report{promised_, {}, incarnation_};
  for (const Slot slot : slots) {
    if (slot > floor_ && entry(slot).ballot == unreported_ballot_) {
      report.accepted.push_back(
          {slot, unreported_ballot_, std::to_string(hash_of(*entry(slot).value))});
    }
  }
  send_when_stored(output.self(), pack(report), output);
}

// --- the slots above the floor -------------------------------------------------------------------

// The paper's acceptor keeps every slot for ever. This one forgets the slots up to its floor, which
// are chosen and safe at the learner beside it.

/// A forgotten slot is chosen, so its Accept has the chosen value (P2b) and counts as accepted.
bool Acceptor::has_accepted(const Accept& accept) {
  return accept.slot <= floor_ || entry(accept.slot).ballot == accept.ballot;
}

Acceptor::Entry& Acceptor::entry(Slot slot) {
  check(slot > floor_);
  const std::uint64_t index = slot - (floor_ + 1);
  if (index >= entries_.size()) {
    entries_.resize(index + 1);
  }
  return entries_[index];
}

void Acceptor::forget(Slot slot) {
  for (; floor_ < slot; floor_ = floor_ + 1) {
    if (entries_.empty()) {
      floor_ = slot;
      return;
    }
    entries_.pop_front();
  }
}

void Acceptor::restore(const Head& head) {
  promised_ = head.promised;
  floor_ = head.applied;
  entries_.clear();
}

std::vector<Proposal> Acceptor::accepted_after(Slot slot) const {
  return collect(std::clamp(slot, floor_, end_slot()) + 1, end_slot());
}

// --- heartbeats ----------------------------------------------------------------------------------

void Acceptor::hear_leader(Instant now, const Ballot& ballot) {
  leader_ = ballot;
  leader_at_ = now;
  leader_heard_ = true;
}

/// Confirms that the sender's ballot is still the greatest. As long as a majority does so, no other
/// leader can have had anything chosen.
void Acceptor::on_heartbeat(Instant now, const Heartbeat& heartbeat, RoleOutput& output) {
  if (heartbeat.ballot < promised_) {
    return refuse(heartbeat.ballot, output);
  }
  hear_leader(now, heartbeat.ballot);
  if (heartbeat.round > 0) {
    const auto granted =
        std::chrono::floor<std::chrono::microseconds>(lease_.grant(now, heartbeat.ballot));
    output.send_before_sync(
        node_of(heartbeat.ballot),
        pack(Confirmed{.ballot = heartbeat.ballot,
                       .round = heartbeat.round,
                       .incarnation = incarnation_,
                       .applied = applied_,
                       .grant_us = static_cast<std::uint64_t>(granted.count())}));
  }
}

/// The leader's heartbeats queue behind its long message. A leader whose port refuses connections
/// no longer keeps others from a promise. Neither changes a lease.
void Acceptor::on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal) {
  links_.hear(now, from, signal);
  if (from == node_of(leader_) && signal.event == wire::LinkEvent::arriving) {
    leader_at_ = now;
  } else if (from == node_of(leader_) && signal.event == wire::LinkEvent::refused) {
    leader_heard_ = false;
  }
}

// --- without stable storage ----------------------------------------------------------------------

/// Passes the message to the recovery. Returns whether the acceptor has its memory again.
bool Acceptor::recovers(Instant now, NodeId from, ByteView message, RoleOutput& output) {
  if (!recovery_->receive(now, from, message, output)) {
    return false;
  }
  promised_ = recovery_->promised();
  floor_ = recovery_->floor();
  for (const auto& [slot, proposal] : recovery_->accepted()) {
    if (slot > floor_) {
      entry(slot) = {proposal.ballot, std::make_shared<const Bytes>(proposal.value)};
    }
  }
  boots_ = recovery_->boots();
  recovery_.reset();
  start(now);
  return true;
}

/// The asking acceptor restarted, so what it said before no longer counts. From now on, this
/// acceptor adds that boot to its replies, so that nobody counts both.
void Acceptor::on_recover_ask(NodeId from, const RecoverAsk& ask, RoleOutput& output) {
  if (durable()) {
    return;
  }
  if (const std::size_t index = index_of_member(from, members_); index < boots_.size()) {
    boots_[index] = std::max(boots_[index], ask.boot);
  }
  RecoverTell tell{
      .boot = ask.boot, .from = ask.from, .floor = floor_, .promised = promised_, .boots = boots_};
  const Part part = part_from(ask.from);
  tell.accepted = collect(part.first, part.end);
  tell.next = part.next;
  output.send_before_sync(from, pack(tell));
}

// --- checks --------------------------------------------------------------------------------------

void Acceptor::digest_to(Bytes& out) const {
  wire::encode_to(promised_, out);
  write_varint(out, floor_.value);
  for (const Entry& each : entries_) {
    wire::encode_to(each.ballot, out);
    write_fixed(out, each.value ? hash_of(*each.value) : 0);
  }
  for (const std::uint64_t boot : boots_) {
    write_varint(out, boot);
  }
  if (recovery_) {
    recovery_->digest_to(out);
  }
}

void Acceptor::check_invariants() const {
  if (!entries_.empty() && entries_.back().value) {
    check(entries_.back().ballot <= promised_);
  }
}

}  // namespace kv::paxos
