// How the store's subtables split and merge.
#include <algorithm>

#include "common/core/check.h"
#include "common/store/store.h"

namespace kv {

void Store::each_subtable(unsigned space, const std::function<void(std::uint64_t)>& visit) const {
  const std::uint64_t last = address_of(space, UINT64_MAX);
  for (std::uint64_t address = address_of(space, 0);; ++address) {
    visit(address);
    address |= UINT64_MAX >> subtable_of(address).depth();
    if (address >= last) {
      return;
    }
  }
}

void Store::split_while_overfull(std::uint64_t address) {
  while (subtable_of(address).overfull() && subtable_of(address).depth() < depth_max) {
    split(address);
  }
}

void Store::split(std::uint64_t address) {
  if (subtable_of(address).depth() == depth_) {
    double_directory();
  }
  const std::unique_ptr<Subtable> old{&subtable_of(address)};
  const unsigned depth = old->depth() + 1;
  auto low = std::make_unique<Subtable>(depth, subtable_bytes_);
  auto high = std::make_unique<Subtable>(depth, subtable_bytes_);
  low->images = high->images = old->images;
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
  place(first, span, low.release());
  place(first + span, span, high.release());
}

void Store::join_if_sparse(std::uint64_t address) {
  while (join(address)) {
  }
}

/// Merges the subtable with its neighbour if both together are far below the limits: a third, so
/// that the result is not split again soon.
bool Store::join(std::uint64_t address) {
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
  joined->images = low->images;  // the same for every open snapshot
  joined->reserve(low->items() + high->items());
  low->copy_all(*joined);
  high->copy_all(*joined);
  subtables_of_depth_[low->depth()] -= 2;
  ++subtables_of_depth_[joined->depth()];
  place(first, 2 * span, joined.release());
  if (subtables_of_depth_[depth_] == 0) {
    halve_directory();
  }
  return true;
}

void Store::double_directory() {
  std::vector<Subtable*> wider;
  wider.reserve(directory_.size() * 2);
  for (Subtable* subtable : directory_) {
    wider.push_back(subtable);
    wider.push_back(subtable);
  }
  directory_ = std::move(wider);
  ++depth_;
}

void Store::halve_directory() {
  std::vector<Subtable*> narrower;
  narrower.reserve(directory_.size() / 2);
  for (std::size_t index = 0; index < directory_.size(); index += 2) {
    check(directory_[index] == directory_[index + 1]);
    narrower.push_back(directory_[index]);
  }
  directory_ = std::move(narrower);
  --depth_;
}

void Store::free_subtables() {
  for (std::size_t index = 0; index < directory_.size();) {
    const std::unique_ptr<Subtable> subtable{directory_[index]};
    index += span_of(subtable->depth());
  }
}

void Store::place(std::size_t first, std::size_t count, Subtable* subtable) {
  std::fill_n(directory_.begin() + static_cast<std::ptrdiff_t>(first), count, subtable);
}

}  // namespace kv
