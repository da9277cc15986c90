// A learner's values by slot: the applied ones that it keeps for other learners, then the ones that
// wait until they and all before them are chosen.
//
//   kept_from() … applied()   applied() + 1 … before end()
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "common/core/check.h"
#include "phase4_paxos/acceptor.h"
#include "phase4_paxos/ballot.h"

namespace kv::paxos {

class SlotLog {
 public:
  struct Entry {
    Ballot ballot;
    Value value;  // null: none is known
    bool chosen = false;
    bool learned = false;        // from another learner, so the acceptor here may lack it
    std::uint64_t checksum = 0;  // of the log up to this slot, when it is applied
  };

  Slot kept_from() const { return kept_from_; }
  Slot applied() const { return applied_; }
  /// The first slot after all entries.
  Slot end() const { return kept_from_ + entries_.size(); }
  /// Of the applied values that it keeps.
  std::size_t applied_bytes() const { return applied_bytes_; }
  /// Of the values after applied(). It visits each of them.
  std::size_t unapplied_bytes() const {
    std::size_t bytes = 0;
    for (Slot slot = applied_ + 1; slot < end(); slot = slot + 1) {
      bytes += (*this)[slot].value ? (*this)[slot].value->size() : 0;
    }
    return bytes;
  }

  /// `slot` must be from kept_from() to before end().
  Entry& operator[](Slot slot) { return entries_[slot - kept_from_]; }
  const Entry& operator[](Slot slot) const { return entries_[slot - kept_from_]; }
  /// Whether `slot` is applied and still has its entry.
  bool keeps(Slot slot) const { return slot >= kept_from_ && slot <= applied_; }

  /// The entry for a value that has arrived. Null if the slot is applied.
  Entry* open(Slot slot) {
    if (slot <= applied_) {
      return nullptr;
    }
    if (slot >= end()) {
      entries_.resize(slot - kept_from_ + 1);
    }
    return &(*this)[slot];
  }
  /// The slot after applied() is applied now.
  void mark_applied(std::uint64_t checksum) {
    applied_ = applied_ + 1;
    Entry& entry = (*this)[applied_];
    entry.checksum = checksum;
    applied_bytes_ += entry.value->size();
  }
  /// Requires an entry.
  void drop_oldest() {
    applied_bytes_ -= kept_from_ <= applied_ ? entries_.front().value->size() : 0;
    entries_.pop_front();
    kept_from_ = kept_from_ + 1;
  }
  /// A snapshot has replaced all slots up to this one.
  void skip_to(Slot slot) {
    while (kept_from_ <= slot && !entries_.empty()) {
      drop_oldest();
    }
    applied_ = slot;
    kept_from_ = slot + 1;
  }

  void check_invariants() const {
    check(kept_from_ <= applied_ + 1);
    check(applied_ + 1 <= end() || entries_.empty());
  }

 private:
  Slot kept_from_{1};
  Slot applied_;
  std::deque<Entry> entries_;  // slot kept_from_ and the following ones
  std::size_t applied_bytes_ = 0;
};

}  // namespace kv::paxos
