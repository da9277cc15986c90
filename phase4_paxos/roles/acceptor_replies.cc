// Writes the acceptor's records, and shapes its responses: long Promises in parts, and one Accepted
// for many slots. An acceptor without stable storage records nothing.
#include <algorithm>
#include <string>
#include <utility>

#include "common/core/hash.h"
#include "common/wire/logfmt.h"
#include "phase4_paxos/acceptor.h"

namespace kv::paxos {

// --- records -------------------------------------------------------------------------------------

void Acceptor::persist(const Prepare& prepare, RoleOutput& output) const {
  if (durable()) {
    output.record(pack(Promised{prepare.ballot}));
  }
  if (output.notes(Level::debug)) {
    output.note(Level::debug, wire::LogFields{}
                                  .add("role", "acceptor")
                                  .add("event", "promise")
                                  .add("ballot", to_text(prepare.ballot))
                                  .add("from_slot", prepare.from.value)
                                  .text());
  }
}

void Acceptor::persist(const Accept& accept, ByteView record, RoleOutput& output) const {
  if (durable()) {
    output.record(Bytes{record});
  }
  if (output.notes(Level::debug)) {
    output.note(Level::debug, wire::LogFields{}
                                  .add("role", "acceptor")
                                  .add("event", "accept")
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

}  // namespace kv::paxos
