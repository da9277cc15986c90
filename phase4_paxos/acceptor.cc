// The acceptor's rules from Paxos Made Simple: when it promises, and when it accepts (2.2).
#include "phase4_paxos/acceptor.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/wire/logfmt.h"

namespace kv::paxos {
namespace {

Bytes hash_text(const Bytes& value) {
  return std::to_string(hash_of(value));
}

}  // namespace

// --- phase 1 -------------------------------------------------------------------------------------

void Acceptor::on_prepare(Instant now, NodeId from, const Prepare& prepare, RoleOutput& output) {
  // 2.2, phase 1 (b): promise only numbers that are greater than all promised ones. If the same
  // number comes again, its proposer needs the rest of the answer, or a lost one.
  if (prepare.ballot < promised_) {
    return refuse(prepare.ballot, output);
  }
  if (prepare.ballot > promised_) {
    // 2.4: one distinguished proposer, for progress. Not answering is always safe.
    if (follows_another(now, prepare.ballot) || lease_.excludes(now, prepare.ballot, release_) ||
        has_to_learn(prepare)) {
      return refuse(prepare.ballot, output);
    }
    raise(prepare.ballot);
    persist(pack(Promised{promised_}), output);
    if (output.notes(Level::debug)) {
      output.note(Level::debug, wire::LogFields{}
                                    .add("role", "acceptor")
                                    .add("event", "promise")
                                    .add("ballot", to_text(promised_))
                                    .add("from_slot", prepare.from.value)
                                    .text());
    }
  }
  tell_promise(now, from, prepare, output);
}

/// This acceptor hears a leader. A promise to another proposer would only depose a working leader.
bool Acceptor::follows_another(Instant now, const Ballot& ballot) const {
  return options_.leadership == Leadership::one && leader_heard_ && leader_ >= promised_ &&
         leader_.node != ballot.node && now - leader_at_ < options_.grant() &&
         !release_.frees(leader_, ballot);
}

/// The proposer lacks chosen slots. It could propose nothing new, and may not know the current
/// voters. A promise would block the ones that do. The learner here tells it what it lacks.
bool Acceptor::has_to_learn(const Prepare& prepare) const {
  return prepare.from + options_.window_slots <= known_;
}

/// P1a and P2c: reports what was accepted under lower numbers, so that the proposer proposes
/// nothing else where something may be chosen. Long answers are sent in parts.
void Acceptor::tell_promise(Instant now, NodeId to, const Prepare& prepare, RoleOutput& output) {
  if (const auto last = long_answers_.find(to);
      last != long_answers_.end() && prepare.from <= last->second.from &&
      !links_.has_passed(now, to, last->second.sent_at, output.sends())) {
    return;  // copies would fill the link, and every later ballot would time out behind them
  }
  Promise promise{.ballot = promised_,
                  .from = prepare.from,
                  .floor = floor_,
                  .boots = boots_,
                  .incarnation = incarnation_};
  promise.next = collect(prepare.from, promise.accepted);
  Bytes message = pack(promise);
  const bool is_long = message.size() >= wire::long_message_bytes && to != output.self();
  if (is_long) {
    output.send(to, pack(LongPromise{promised_}), Leaves::at_once);
  }
  output.send(to, std::move(message), after_memory());
  if (is_long) {
    long_answers_[to] = {prepare.from, now};
    links_.probe(now, to, output.sends());
  }
  if (options_.watch_durability) {
    output.send(output.self(), pack(Stored{promised_, {}, incarnation_}), after_memory());
  }
}

/// Collects what was accepted from slot `from` on. Returns where the next part begins, or 0 at the
/// end.
Slot Acceptor::collect(Slot from, std::vector<Proposal>& accepted) const {
  std::size_t bytes = 0;
  const Slot base = floor_ + 1;
  for (Slot slot = std::max(from, base); slot - base < entries_.size(); slot = slot + 1) {
    const Entry& each = entries_[slot - base];
    if (bytes >= reply_bytes_max) {
      return slot;
    }
    if (each.value) {
      accepted.push_back({slot, each.ballot, *each.value});
      bytes += each.value->size();
    }
  }
  return {};
}

/// 2.5: an acceptor records its answer in stable storage before it sends it: see after_memory().
void Acceptor::persist(Bytes record, RoleOutput& output) const {
  if (durable()) {
    output.record(std::move(record));
  }
}

void Acceptor::refuse(const Ballot& ballot, RoleOutput& output) const {
  output.send(node_of(ballot), pack(Refused{ballot, promised_}), Leaves::at_once);
}

void Acceptor::raise(const Ballot& ballot) {
  promised_ = std::max(promised_, ballot);
}

// --- phase 2 -------------------------------------------------------------------------------------

bool Acceptor::on_accept(Instant now, const Accept& accept, const Value& value, ByteView record,
                         RoleOutput& output) {
  // 2.2, phase 2 (b), and P1a: accept everything unless a greater number was promised.
  if (accept.ballot < promised_) {
    refuse(accept.ballot, output);
    return false;
  }
  if (accept.slot.value > floor_.value + options_.slots_ahead_max) {
    return false;  // our learner is too far behind, and the others are enough
  }
  leader_ = accept.ballot;
  leader_at_ = now;
  leader_heard_ = true;
  if (accept.slot <= floor_) {
    // The slot is chosen, so this is the chosen value (P2b). The Accept still counts as a promise.
    if (accept.ballot > promised_) {
      raise(accept.ballot);
      persist(pack(Promised{promised_}), output);
    }
  } else if (Entry& each = entry(accept.slot); each.ballot != accept.ballot) {
    raise(accept.ballot);
    each = {accept.ballot, value};
    persist(Bytes{record}, output);
    if (output.notes(Level::debug)) {
      output.note(Level::debug, wire::LogFields{}
                                    .add("role", "acceptor")
                                    .add("event", "accept")
                                    .add("slot", accept.slot.value)
                                    .add("ballot", to_text(accept.ballot))
                                    .text());
    }
  }
  if (unreported_ballot_ != accept.ballot) {
    unreported_slots_.clear();  // their proposer was replaced
    unreported_ballot_ = accept.ballot;
  }
  unreported_slots_.push_back(accept.slot);  // flush() sends the Accepted
  return true;
}

/// 2.3: the acceptor tells the proposer what it has accepted, after the records are durable.
void Acceptor::flush(RoleOutput& output) {
  if (unreported_slots_.empty()) {
    return;
  }
  std::ranges::sort(unreported_slots_);
  Accepted accepted{
      .ballot = unreported_ballot_, .slots = {}, .boots = boots_, .incarnation = incarnation_};
  Stored stored{promised_, {}, incarnation_};
  for (const Slot slot : unreported_slots_) {
    if (!accepted.slots.empty() && slot <= accepted.slots.back().last + 1) {
      accepted.slots.back().last = slot;
    } else {
      accepted.slots.push_back({slot, slot});
    }
    if (options_.watch_durability && slot > floor_ && entry(slot).ballot == unreported_ballot_) {
      stored.accepted.push_back({slot, unreported_ballot_, hash_text(*entry(slot).value)});
    }
  }
  unreported_slots_.clear();
  output.send(node_of(unreported_ballot_), pack(accepted), after_memory());
  if (options_.watch_durability) {
    output.send(output.self(), pack(stored), after_memory());
  }
}

// --- what it keeps -------------------------------------------------------------------------------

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

void Acceptor::recover(const Accept& accept, const Value& value) {
  raise(accept.ballot);
  if (accept.slot <= floor_) {
    return;
  }
  if (Entry& each = entry(accept.slot); each.ballot < accept.ballot) {
    each = {accept.ballot, value};
  }
}

std::vector<Proposal> Acceptor::accepted_after(Slot slot) const {
  std::vector<Proposal> all;
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    const Slot at = floor_ + 1 + i;
    if (at > slot && entries_[i].value) {
      all.push_back({at, entries_[i].ballot, *entries_[i].value});
    }
  }
  return all;
}

}  // namespace kv::paxos
