// The store's hash table: keys with values and revisions. It does not know what they mean.
//
// It uses extendible hashing. A key's address is its space (stored_key.h), then its hash, so the
// entries of a database lie together. The first bits of the address choose a subtable (subtable.h).
// A full subtable splits, and two sparse neighbours merge. So each step touches one subtable (at
// most a thousand items or 128 KiB), except when the directory doubles, which takes 256 bytes for
// each subtable. A snapshot shows the entries as they were when it began: before an entry changes
// that the snapshot still needs, it is copied.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/items/stored_key.h"
#include "common/store/table/subtable.h"

namespace kv {

/// A key and its hash in one store. It saves hashing a key again.
struct HashedKey {
  ByteView key;
  std::uint64_t hash = 0;
};

class EntryTable {
 public:
  /// Where a key is, or where it belongs. Valid until the table changes.
  class Entry {
   public:
    bool exists() const { return slot_ != Subtable::nowhere; }
    ByteView key() const { return subtable_->key_at(slot_); }
    ByteView value() const { return subtable_->value_at(slot_); }
    Revision revision() const { return subtable_->revision_at(slot_); }

   private:
    friend class EntryTable;
    Entry(std::uint64_t address, Subtable& subtable, Subtable::Slot slot)
        : address_(address), subtable_(&subtable), slot_(slot) {}

    std::uint64_t address_;  // any of the subtable's; after find(), the key's
    Subtable* subtable_;
    Subtable::Slot slot_;
  };
  using Choice = std::function<bool(const Entry&)>;

  explicit EntryTable(std::uint64_t hash_seed);
  EntryTable(const EntryTable&) = delete;
  EntryTable& operator=(const EntryTable&) = delete;
  ~EntryTable();

  HashedKey hashed(ByteView key) const;
  /// Hashes keys that will be used soon, and loads their entries into the CPU caches in parallel.
  void expect(std::span<HashedKey> keys) const;
  /// The same for keys that have their hashes, each in its own table.
  static void expect_in(std::span<const EntryTable* const> tables, std::span<const HashedKey> keys);
  static std::uint64_t address_of(unsigned space, std::uint64_t hash) {
    return std::uint64_t{space} << (64 - space_bits) | hash >> space_bits;
  }
  static std::uint64_t address_of(const HashedKey& key) {
    return address_of(space_of(key.key), key.hash);
  }

  Entry find(const HashedKey& key) const {
    const std::uint64_t address = address_of(key);
    Subtable& subtable = subtable_of(address);
    return {address, subtable, subtable.find(tag_of(key.hash), key.key)};
  }
  /// The first entry with this hash that `is_wanted`.
  Entry find_if(unsigned space, std::uint64_t hash, const Choice& is_wanted) const;

  // These four take what find() has returned.
  void insert(const Entry& absent, const HashedKey& key, ByteView value, Revision revision) {
    absent.subtable_->insert(tag_of(key.hash), key.key, value, revision);
    if (any_snapshot_open_) [[unlikely]] {
      mark_new_entry(*absent.subtable_, key);
    }
    split_if_overfull(absent);
  }
  void overwrite(const Entry& entry, ByteView value, Revision revision) {
    if (any_snapshot_open_) [[unlikely]] {
      save_entry(*entry.subtable_, entry.slot_);
    }
    entry.subtable_->overwrite(entry.slot_, value, revision);
    split_if_overfull(entry);
  }
  /// `entry` stays valid.
  void edit(const Entry& entry, const Subtable::Edit& change, Revision revision) {
    if (any_snapshot_open_) [[unlikely]] {
      save_entry(*entry.subtable_, entry.slot_);
    }
    entry.subtable_->edit(entry.slot_, change, revision);
  }
  void erase(const Entry& entry);

  /// Asks about each entry of the space, and about some of other spaces.
  void erase_if(unsigned space, const Choice& goes);
  /// Also ends all snapshots.
  void clear();

  /// The highest hash that shares a subtable with this one. It depends on the table's history.
  std::uint64_t last_hash_near(unsigned space, std::uint64_t hash) const {
    const unsigned depth = std::max(subtable_of(address_of(space, hash)).depth(), space_bits);
    return hash | UINT64_MAX >> (depth - space_bits);
  }
  /// Visits the entries of the space in that subtable, until `visit(key, value)` returns false.
  /// Then the result is false too.
  bool visit_near(unsigned space, std::uint64_t hash, const auto& visit) const {
    const Subtable& subtable = subtable_of(address_of(space, hash));
    for (Subtable::Slot slot = subtable.occupied_from(0); slot != Subtable::nowhere;
         slot = subtable.occupied_from(slot + 1)) {
      const auto [key, value] = subtable.pass_entry(slot);
      if (space_of(key) == space && !visit(key, value)) {
        return false;
      }
    }
    return true;
  }
  /// The same for the whole space.
  void visit_while(unsigned space, const auto& visit) const {
    for (std::uint64_t hash = 0; visit_near(space, hash, visit); ++hash) {
      hash = last_hash_near(space, hash);
      if (hash == UINT64_MAX) {
        return;
      }
    }
  }

  std::size_t subtable_bytes() const { return subtable_bytes_; }
  /// All that it has allocated, for open snapshots too.
  std::size_t memory_bytes() const;

  // Store describes these. The first chunk begins with `head`.
  void begin_snapshot(std::size_t handle, Bytes head);
  bool next_snapshot_piece(Bytes& out, std::size_t bytes_max, std::size_t handle);
  void end_snapshot(std::size_t handle);
  bool snapshot_open(std::size_t handle) const;

 private:
  static constexpr unsigned space_bits = 5;  // of an address
  static constexpr unsigned depth_max = space_bits + 24;
  static constexpr std::size_t subtables_passed_max = 256;  // for one chunk of a snapshot

  /// Old versions of entries, which a snapshot has yet to write.
  struct Saved {
    std::unique_ptr<Subtable> subtable;
    bool is_sealed = false;  // it takes no more entries
  };
  struct Snapshot {
    bool open = false;
    std::uint64_t number = 0;  // rises with each snapshot that uses this handle
    std::uint64_t cursor = 0;  // items with lower addresses are in `saved` or were written
    std::deque<Saved> saved;
    Bytes head;  // until it is written
  };

  template <typename TableOf>
  static void prefetch(std::span<const HashedKey> keys, TableOf table_of);

  std::size_t index_of(std::uint64_t address) const { return address >> 1 >> (63 - depth_); }
  Subtable& subtable_of(std::uint64_t address) const { return *directory_[index_of(address)]; }
  /// Calls `visit` with an address of each subtable that has a part of the space.
  void each_subtable(unsigned space, const std::function<void(std::uint64_t)>& visit) const;
  /// How many directory entries point to a subtable of this depth.
  std::size_t span_of(unsigned depth) const { return std::size_t{1} << (depth_ - depth); }

  static Subtable::Tag tag_of(std::uint64_t hash) {  // the bits after those of the directory
    return std::max(static_cast<Subtable::Tag>(hash), Subtable::first_tag);
  }

  // What open snapshots need when the table changes. See entry_table_snapshots.cc.
  void save_entry(Subtable& subtable, Subtable::Slot slot);
  void save_entries(Subtable& subtable);
  void mark_new_entry(Subtable& subtable, const HashedKey& key);
  void drop_stale_marks(Subtable& subtable) const;

  void split_if_overfull(const Entry& changed) {
    if (changed.subtable_->overfull()) [[unlikely]] {
      split_while_overfull(changed.address_);
    }
  }
  void split_while_overfull(std::uint64_t address);
  void split(std::uint64_t address);
  void join_if_sparse(std::uint64_t address);
  bool join(std::uint64_t address);
  void rebuild(std::uint64_t address, const Choice& goes);
  void double_directory();
  void halve_directory();
  void free_subtables();
  void assign_range(std::size_t first, std::size_t count, Subtable* subtable);

  std::uint64_t hash_seed_;
  std::size_t subtable_bytes_ = 0;    // allocated by all subtables
  unsigned depth_ = 0;                // the directory has 2^depth_ entries
  std::vector<Subtable*> directory_;  // owned; a subtable has span_of(depth()) entries
  std::array<std::size_t, depth_max + 1> subtables_of_depth_{};
  bool any_snapshot_open_ = false;
  std::array<Snapshot, snapshots_open_max> snapshots_;
};

}  // namespace kv
