// The log: encoded entries, and where each begins.
//
// The leader encodes an entry once. The bytes are then copied unchanged into messages, records and
// other logs, and decoded when the entry is applied. Entries are stored one after another in chunks
// that never move. So copying a range of entries is one operation, and no entry needs its own
// allocation.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "common/core/bytes.h"
#include "phase5_raft/ids.h"

namespace kv::raft {

enum class EntryKind : std::uint8_t { noop, command, membership };
constexpr EntryKind last_of(EntryKind) {
  return EntryKind::membership;
}

/// An encoded entry: term (varint) · kind (1) · length (varint) · payload.
struct EntryView {
  Term term;
  EntryKind kind = EntryKind::noop;
  ByteView payload;
  ByteView whole;  // the encoded entry with its payload
};

void append_entry(Bytes& out, Term term, EntryKind kind, ByteView payload);
/// Removes an entry from the front of `bytes`. Returns nothing if no valid entry is there.
std::optional<EntryView> take_entry(ByteView& bytes);

/// Holds the entries base() + 1 to last(). Everything up to base() is in the state machine.
class RaftLog {
 public:
  Index base() const { return base_; }
  Index first() const { return base_ + 1; }
  Index last() const { return base_ + locations_.size(); }
  Term base_term() const { return base_term_; }
  Term last_term() const { return locations_.empty() ? base_term_ : locations_.back().term; }
  /// Returns the term for an index from base() to last(), and nothing for other indexes.
  std::optional<Term> term_at(Index index) const;
  /// The log must hold the entry. The view is valid until the entry is dropped.
  EntryView at(Index index) const;
  std::size_t bytes() const { return bytes_behind(base()); }
  std::size_t bytes_at(Index index) const { return locations_[offset_of(index)].bytes; }
  /// Returns the size of all entries after `index`, in constant time.
  std::size_t bytes_behind(Index index) const;

  void append(Term term, EntryKind kind, ByteView payload);
  /// Appends an entry of another log.
  void append(const EntryView& entry);
  /// Removes all entries after `index`, which is at least base().
  void truncate_after(Index index);
  /// Forgets all entries up to `index`, which is at most last(). They are applied.
  void drop_through(Index index);
  /// Empties the log. Everything up to `base` is in the state machine.
  void reset(Index base, Term base_term);

  /// Appends encoded entries from `from` on to `out`: about `bytes_max`, and at least one. Returns
  /// the last copied index. The log must hold `from`.
  Index copy_to(Bytes& out, Index from, std::size_t bytes_max) const;
  /// Returns the last index that copy_to() would copy.
  Index last_within(Index from, std::size_t bytes_max) const;

  /// Returns the highest index up to `index` whose term is at most `term`, or base() if the log
  /// holds none. Raft 5.3: leader and follower use it to find where their logs differ, a term at a
  /// time.
  Index last_up_to(Index index, Term term) const;

  /// Counts how often entries were deleted at the end, so that a caller can notice it.
  std::uint64_t truncations() const { return truncations_; }

 private:
  struct EntryLocation {
    Term term;
    std::uint64_t start;  // bytes before it, since the log was last empty
    std::uint32_t chunk;  // number of the chunk since the beginning
    std::uint32_t offset;
    std::uint32_t bytes;
  };

  std::size_t offset_of(Index index) const;
  std::uint64_t next_start() const;
  Bytes& chunk_for(std::size_t bytes);
  ByteView whole_at(const EntryLocation& location) const;
  void drop_unused_chunks();

  Index base_;
  Term base_term_;
  std::deque<EntryLocation> locations_;
  std::deque<Bytes> chunks_;
  std::uint32_t first_chunk_ = 0;
  Bytes spare_;  // the last dropped chunk; the next one reuses its memory
  std::uint64_t truncations_ = 0;
};

}  // namespace kv::raft
