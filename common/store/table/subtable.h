// A small hash table that holds its keys and values. An EntryTable consists of subtables.
//
// Entries are stored one after another in chunks of equal size, so growing copies nothing and the
// allocator can't fragment. A slot points to an entry: it has 16 bits of the key's hash (the tag)
// and the entry's position. There are eight slots in a group. The tag also says in which group a
// search begins, so the slots can be rearranged without reading keys. An entry is
//   1 byte key length, key, 8 bytes revision, 1 byte value code, value
// where a key length of 0 says that two bytes of length follow. The code is the value's length, or
// says that two bytes of length follow, or that the value is outside: in a reference-counted
// allocation whose address follows.
//
// A slot also has one mark for each snapshot handle. The mark says that the snapshot no longer
// needs this entry. A new entry has no marks. An entry keeps them when it is overwritten or copied.
//
// Only EntryTable uses it. Subtables are small, so each step here is short.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/items/splice.h"

namespace kv {

/// Limits of one subtable. Beyond either, split it.
inline constexpr std::size_t subtable_items_max = 1024;
inline constexpr std::size_t subtable_entry_bytes_max = 128 * 1024;
/// How many snapshots of a store may be open at once.
inline constexpr std::size_t snapshots_open_max = 3;
/// Longer values are stored outside the subtable.
inline constexpr std::size_t inline_value_bytes_max = 512;

class Subtable {
 public:
  /// The position of an entry. Valid until the subtable changes.
  using Slot = std::uint32_t;
  static constexpr Slot nowhere = UINT32_MAX;
  /// 16 bits of a key's hash; at least first_tag.
  using Tag = std::uint16_t;
  static constexpr Tag first_tag = 2;

  /// Adds its allocations to `memory_bytes`, and subtracts what it frees.
  Subtable(unsigned depth, std::size_t& memory_bytes);
  Subtable(const Subtable&) = delete;
  Subtable& operator=(const Subtable&) = delete;
  ~Subtable();

  Slot find(Tag tag, ByteView key) const;
  /// The first entry with this tag that `is_wanted`.
  Slot find_if(Tag tag, const std::function<bool(Slot)>& is_wanted) const;
  /// Addresses to prefetch before find(): first the group where the search begins, then the entry
  /// that it will most likely compare. Null if there is none. The caller prefetches, because GCC
  /// removes calls of functions that only prefetch.
  const void* group_of(Tag tag) const { return items_ > 0 ? &groups_[first_group(tag)] : nullptr; }
  const char* likely_entry(Tag tag) const;
  ByteView key_at(Slot slot) const;
  ByteView value_at(Slot slot) const;
  Revision revision_at(Slot slot) const;
  /// Key and value, for a pass over all slots: it prefetches an entry that comes soon.
  std::pair<ByteView, ByteView> pass_entry(Slot slot) const;

  /// `key` must be new.
  void insert(Tag tag, ByteView key, ByteView value, Revision revision = oldest_revision);
  void overwrite(Slot slot, ByteView value, Revision revision = oldest_revision);
  /// The new value is `head`, and then `kept` with the splice.
  struct Edit {
    ByteView kept;  // the end of value_at(); at least edited_bytes_min
    ByteView head;
    Splice splice;
  };
  /// It copies the value only if a snapshot shares it, or if it outgrows its memory.
  void edit(Slot slot, const Edit& change, Revision revision);
  void erase(Slot slot);

  /// The first occupied slot from `slot` on, or `nowhere`.
  Slot occupied_from(Slot slot) const;
  /// Adds the entry to `other`, which must not have its key. An outside value is shared.
  void copy_entry(Slot slot, Subtable& other) const;
  /// Adds all entries to `other`.
  void copy_all(Subtable& other) const;
  /// Makes room for `items` more entries, so that the slots are rearranged once.
  void reserve(std::size_t items);

  /// `snapshot` is a handle below snapshots_open_max. These calls keep all slots valid.
  bool is_marked(Slot slot, std::size_t snapshot) const;
  void mark(Slot slot, std::size_t snapshot);
  void clear_marks(std::size_t snapshot);
  /// As occupied_from(), but it skips marked entries.
  Slot unmarked_from(Slot slot, std::size_t snapshot) const;

  std::size_t items() const { return items_; }
  std::size_t entry_bytes() const { return live_bytes_; }
  bool overfull() const {
    return items_ > subtable_items_max || live_bytes_ > subtable_entry_bytes_max;
  }
  /// The number of leading hash bits that all its keys share.
  unsigned depth() const { return depth_; }

  /// For each handle: the number of the snapshot that the marks belong to.
  std::array<std::uint64_t, snapshots_open_max> snapshot_numbers{};

 private:
  static constexpr std::size_t group_slots = 8;
  static constexpr std::size_t group_slots_used_max = 7;
  static constexpr std::size_t chunk_bytes = 4080;  // with the allocator's overhead: one page. A
                                                    // longer entry has a chunk of its own
  static constexpr unsigned offset_bits = 12;
  static constexpr unsigned chunk_shift = offset_bits + snapshots_open_max;
  static constexpr std::uint32_t first_mark = 1U << offset_bits;
  static constexpr std::uint32_t all_marks = (1U << chunk_shift) - first_mark;

  struct Group {
    std::array<Tag, group_slots> tags{};                 // 0: empty, 1: erased, else a key's tag
    std::array<std::uint32_t, group_slots> locations{};  // chunk number, marks, offset

    bool has_empty() const;
  };
  struct Outside;  // a long value and its reference count
  struct Entry;    // the parts of an entry

  std::uint32_t first_group(Tag tag) const { return (tag * group_count_) >> 16; }
  bool is_of(std::uint32_t location, ByteView key) const;
  Slot find_further(Tag tag, ByteView key) const;
  template <typename IsWanted>
  Slot search(Tag tag, const IsWanted& is_wanted) const;
  void overwrite_otherwise(Slot slot, ByteView value);
  Entry entry_at(Slot slot) const;
  void occupy(Tag tag, std::uint32_t location);
  std::uint32_t append(std::size_t bytes);
  char* at(std::uint32_t location) const {
    return chunks_[location >> chunk_shift].get() + (location & (first_mark - 1));
  }
  void write_value(char* to, ByteView value);
  void lay_out(std::size_t groups);
  void drop_entry(const Entry& entry);
  void unshare(Outside* outside);
  void compact_if_sparse();
  void compact();
  void move_values();
  void release();
  void count_memory(std::ptrdiff_t bytes);

  std::unique_ptr<Group[]> groups_;
  std::vector<std::unique_ptr<char[]>> chunks_;
  std::uint32_t group_count_ = 0;
  std::uint32_t items_ = 0;
  std::uint32_t erased_slots_ = 0;
  std::uint32_t last_chunk_used_ = 0;
  std::uint32_t values_outside_ = 0;
  std::uint32_t values_dropped_ = 0;  // outside values, since the last compact()
  std::uint32_t depth_;
  std::size_t live_bytes_ = 0;
  std::size_t chunks_bytes_ = 0;  // of all chunks
  std::size_t& memory_bytes_;
};

}  // namespace kv
