#include "common/store/table/entry_table.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/core/hash.h"

namespace kv {
namespace {

/// A table up to this size is in the nearest caches anyway.
constexpr std::size_t cached_bytes = 32 * 1024;

constexpr std::size_t cache_line_bytes = 64;

}  // namespace

EntryTable::EntryTable(std::uint64_t hash_seed) : hash_seed_{hash_seed} {
  clear();
}

EntryTable::~EntryTable() {
  free_subtables();
}

HashedKey EntryTable::hashed(ByteView key) const {
  return {.key = key, .hash = hash_of(key, hash_seed_)};
}

void EntryTable::expect(std::span<HashedKey> keys) const {
  for (HashedKey& key : keys) {
    key.hash = hash_of(key.key, hash_seed_);
  }
  if (keys.size() >= 2 && subtable_bytes_ >= cached_bytes) {
    prefetch(keys, [this](std::size_t) { return this; });
  }
}

void EntryTable::expect_in(std::span<const EntryTable* const> tables,
                           std::span<const HashedKey> keys) {
  prefetch(keys, [tables](std::size_t index) { return tables[index]; });
}

template <typename TableOf>
void EntryTable::prefetch(std::span<const HashedKey> keys, TableOf table_of) {
  constexpr std::size_t at_once = 32;
  std::array<const Subtable*, at_once> subtables;
  for (std::size_t first = 0; first < keys.size(); first += at_once) {
    const auto some = keys.subspan(first, std::min(keys.size() - first, at_once));
    asm volatile("");  // GCC may drop the call of a function that only prefetches
    for (std::size_t i = 0; i < some.size(); ++i) {
      subtables[i] = &table_of(first + i)->subtable_of(address_of(some[i]));
      __builtin_prefetch(subtables[i]);
    }
    for (std::size_t i = 0; i < some.size(); ++i) {
      __builtin_prefetch(subtables[i]->group_of(tag_of(some[i].hash)));
    }
    for (std::size_t i = 0; i < some.size(); ++i) {
      if (const char* entry = subtables[i]->likely_entry(tag_of(some[i].hash)); entry != nullptr) {
        __builtin_prefetch(entry);
        __builtin_prefetch(entry + cache_line_bytes);
      }
    }
  }
}

EntryTable::Entry EntryTable::find_if(unsigned space, std::uint64_t hash,
                                      const Choice& is_wanted) const {
  const std::uint64_t address = address_of(space, hash);
  Subtable& subtable = subtable_of(address);
  const Subtable::Slot slot = subtable.find_if(tag_of(hash), [&](Subtable::Slot each) {
    return is_wanted({address, subtable, each}) && hashed(subtable.key_at(each)).hash == hash;
  });
  return {address, subtable, slot};
}

void EntryTable::erase(const Entry& entry) {
  if (any_snapshot_open_) [[unlikely]] {
    save_entry(*entry.subtable_, entry.slot_);
  }
  entry.subtable_->erase(entry.slot_);
  join_if_sparse(entry.address_);
}

void EntryTable::erase_if(unsigned space, const Choice& goes) {
  each_subtable(space, [&](std::uint64_t address) { rebuild(address, goes); });
  each_subtable(space, [this](std::uint64_t address) { join_if_sparse(address); });
}

void EntryTable::clear() {
  for (std::size_t handle = 0; handle < snapshots_.size(); ++handle) {
    end_snapshot(handle);
  }
  free_subtables();
  depth_ = 0;
  directory_.resize(1);
  directory_.shrink_to_fit();
  directory_[0] = std::make_unique<Subtable>(0U, subtable_bytes_).release();
  subtables_of_depth_ = {1};
}

std::size_t EntryTable::memory_bytes() const {
  std::size_t saved = 0;
  for (const Snapshot& snapshot : snapshots_) {
    saved += snapshot.saved.size();
  }
  return subtable_bytes_ + directory_.capacity() * sizeof(void*) + saved * sizeof(Saved);
}

// --- the directory -------------------------------------------------------------------------------

void EntryTable::each_subtable(unsigned space,
                               const std::function<void(std::uint64_t)>& visit) const {
  const std::uint64_t last = address_of(space, UINT64_MAX);
  for (std::uint64_t address = address_of(space, 0);; ++address) {
    visit(address);
    address |= UINT64_MAX >> subtable_of(address).depth();
    if (address >= last) {
      return;
    }
  }
}

void EntryTable::split_while_overfull(std::uint64_t address) {
  while (subtable_of(address).overfull() && subtable_of(address).depth() < depth_max) {
    split(address);
  }
}

void EntryTable::split(std::uint64_t address) {
  if (subtable_of(address).depth() == depth_) {
    double_directory();
  }
  const std::unique_ptr<Subtable> old{&subtable_of(address)};
  const unsigned depth = old->depth() + 1;
  auto low = std::make_unique<Subtable>(depth, subtable_bytes_);
  auto high = std::make_unique<Subtable>(depth, subtable_bytes_);
  low->snapshot_numbers = high->snapshot_numbers = old->snapshot_numbers;
  low->reserve(old->items() / 2);
  high->reserve(old->items() / 2);
  const std::uint64_t high_bit = std::uint64_t{1} << (64 - depth);
  for (Subtable::Slot slot = old->occupied_from(0); slot != Subtable::nowhere;
       slot = old->occupied_from(slot + 1)) {
    const bool goes_high = (address_of(hashed(old->key_at(slot))) & high_bit) != 0;
    old->copy_entry(slot, goes_high ? *high : *low);
  }
  const std::size_t span = span_of(depth);
  const std::size_t first = index_of(address) & ~(2 * span - 1);
  --subtables_of_depth_[depth - 1];
  subtables_of_depth_[depth] += 2;
  assign_range(first, span, low.release());
  assign_range(first + span, span, high.release());
}

void EntryTable::join_if_sparse(std::uint64_t address) {
  while (join(address)) {
  }
}

/// Merges the subtable with its neighbour if both together are far below the limits: a third, so
/// that the result is not split again soon.
bool EntryTable::join(std::uint64_t address) {
  Subtable& one = subtable_of(address);
  if (one.depth() == 0 || one.items() > subtable_items_max / 3) {
    return false;
  }
  const std::size_t span = span_of(one.depth());
  const std::size_t first = index_of(address) & ~(2 * span - 1);
  Subtable* low = directory_[first];
  Subtable* high = directory_[first + span];
  if (low->depth() != high->depth() || low->items() + high->items() > subtable_items_max / 3 ||
      low->entry_bytes() + high->entry_bytes() > subtable_entry_bytes_max / 3) {
    return false;
  }
  drop_stale_marks(*low);
  drop_stale_marks(*high);
  const std::unique_ptr<Subtable> old_low{low};
  const std::unique_ptr<Subtable> old_high{high};
  auto joined = std::make_unique<Subtable>(low->depth() - 1, subtable_bytes_);
  joined->snapshot_numbers = low->snapshot_numbers;  // the same for every open snapshot
  joined->reserve(low->items() + high->items());
  low->copy_all(*joined);
  high->copy_all(*joined);
  subtables_of_depth_[low->depth()] -= 2;
  ++subtables_of_depth_[joined->depth()];
  assign_range(first, 2 * span, joined.release());
  if (subtables_of_depth_[depth_] == 0) {
    halve_directory();
  }
  return true;
}

/// Rebuilds the subtable from the entries that stay.
void EntryTable::rebuild(std::uint64_t address, const Choice& goes) {
  const std::unique_ptr<Subtable> old{&subtable_of(address)};
  save_entries(*old);
  auto kept = std::make_unique<Subtable>(old->depth(), subtable_bytes_);
  kept->snapshot_numbers = old->snapshot_numbers;
  for (Subtable::Slot slot = old->occupied_from(0); slot != Subtable::nowhere;
       slot = old->occupied_from(slot + 1)) {
    if (!goes({address, *old, slot})) {
      old->copy_entry(slot, *kept);
    }
  }
  const std::size_t span = span_of(old->depth());
  assign_range(index_of(address) & ~(span - 1), span, kept.release());
}

void EntryTable::double_directory() {
  std::vector<Subtable*> wider;
  wider.reserve(directory_.size() * 2);
  for (Subtable* subtable : directory_) {
    wider.push_back(subtable);
    wider.push_back(subtable);
  }
  directory_ = std::move(wider);
  ++depth_;
}

void EntryTable::halve_directory() {
  std::vector<Subtable*> narrower;
  narrower.reserve(directory_.size() / 2);
  for (std::size_t index = 0; index < directory_.size(); index += 2) {
    check(directory_[index] == directory_[index + 1]);
    narrower.push_back(directory_[index]);
  }
  directory_ = std::move(narrower);
  --depth_;
}

void EntryTable::free_subtables() {
  for (std::size_t index = 0; index < directory_.size();) {
    const std::unique_ptr<Subtable> subtable{directory_[index]};
    index += span_of(subtable->depth());
  }
}

void EntryTable::assign_range(std::size_t first, std::size_t count, Subtable* subtable) {
  check(count > 0);  // otherwise the subtable would have no owner
  for (std::size_t step = 0; step < count; ++step) {
    directory_[first + step] = subtable;
  }
}

}  // namespace kv
