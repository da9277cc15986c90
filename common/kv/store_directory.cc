// How the store's segments split and merge.
#include <algorithm>

#include "common/core/check.h"
#include "common/kv/store.h"

namespace kv {

void Store::split_while_overfull(std::uint64_t hash) {
  while (segment_of(hash).overfull() && segment_of(hash).depth() < depth_max) {
    split(hash);
  }
}

void Store::split(std::uint64_t hash) {
  if (segment_of(hash).depth() == depth_) {
    double_directory();
  }
  const std::unique_ptr<Segment> old{&segment_of(hash)};
  const unsigned depth = old->depth() + 1;
  auto low = std::make_unique<Segment>(depth, segment_bytes_);
  auto high = std::make_unique<Segment>(depth, segment_bytes_);
  low->images = high->images = old->images;
  low->reserve(old->items() / 2);
  high->reserve(old->items() / 2);
  const std::uint64_t high_bit = std::uint64_t{1} << (64 - depth);
  for (Segment::Slot slot = old->occupied_from(0); slot != Segment::nowhere;
       slot = old->occupied_from(slot + 1)) {
    const bool goes_high = (hash_of_key(old->key_at(slot)) & high_bit) != 0;
    old->copy_entry(slot, goes_high ? *high : *low);
  }
  const std::size_t span = span_of(depth);
  const std::size_t first = index_of(hash) & ~(2 * span - 1);
  --segments_of_depth_[depth - 1];
  segments_of_depth_[depth] += 2;
  place(first, span, low.release());
  place(first + span, span, high.release());
}

void Store::join_if_sparse(std::uint64_t hash) {
  while (join(hash)) {
  }
}

/// Merges the segment with its neighbour if both together are far below the limits: a third, so
/// that the result is not split again soon.
bool Store::join(std::uint64_t hash) {
  Segment& one = segment_of(hash);
  if (one.depth() == 0 || one.items() > segment_items_max / 3) {
    return false;
  }
  const std::size_t span = span_of(one.depth());
  const std::size_t first = index_of(hash) & ~(2 * span - 1);
  Segment* low = directory_[first];
  Segment* high = directory_[first + span];
  if (low->depth() != high->depth() || low->items() + high->items() > segment_items_max / 3 ||
      low->entry_bytes() + high->entry_bytes() > segment_entry_bytes_max / 3) {
    return false;
  }
  before_change(*low);
  before_change(*high);
  const std::unique_ptr<Segment> old_low{low};
  const std::unique_ptr<Segment> old_high{high};
  auto joined = std::make_unique<Segment>(low->depth() - 1, segment_bytes_);
  joined->images = low->images;  // the same for every open snapshot
  joined->reserve(low->items() + high->items());
  low->copy_all(*joined);
  high->copy_all(*joined);
  segments_of_depth_[low->depth()] -= 2;
  ++segments_of_depth_[joined->depth()];
  place(first, 2 * span, joined.release());
  if (segments_of_depth_[depth_] == 0) {
    halve_directory();
  }
  return true;
}

void Store::double_directory() {
  std::vector<Segment*> wider;
  wider.reserve(directory_.size() * 2);
  for (Segment* segment : directory_) {
    wider.push_back(segment);
    wider.push_back(segment);
  }
  directory_ = std::move(wider);
  ++depth_;
}

void Store::halve_directory() {
  std::vector<Segment*> narrower;
  narrower.reserve(directory_.size() / 2);
  for (std::size_t index = 0; index < directory_.size(); index += 2) {
    check(directory_[index] == directory_[index + 1]);
    narrower.push_back(directory_[index]);
  }
  directory_ = std::move(narrower);
  --depth_;
}

void Store::free_segments() {
  for (std::size_t index = 0; index < directory_.size();) {
    const std::unique_ptr<Segment> segment{directory_[index]};
    index += span_of(segment->depth());
  }
}

void Store::place(std::size_t first, std::size_t count, Segment* segment) {
  std::fill_n(directory_.begin() + static_cast<std::ptrdiff_t>(first), count, segment);
}

}  // namespace kv
