#include "common/store/table/sorted_ends.h"

#include <algorithm>
#include <iterator>

#include "common/core/check.h"

namespace kv {
namespace {

constexpr std::size_t run_ends_max = 256;
constexpr std::size_t run_ends_min = 32;
/// A run grows in small steps. If it doubled, a third of its capacity would be free.
constexpr std::size_t run_growth = 16;

std::uint64_t era_of(std::uint64_t ms) {
  return ms - static_cast<std::uint32_t>(ms);
}

}  // namespace

void SortedEnds::add(const End& end) {
  Runs& runs = eras_[era_of(end.ms)];
  if (runs.empty()) {
    runs.try_emplace(Packed{});
    space_ = end.space;
  }
  const Packed packed = pack(end);
  const auto position = std::prev(runs.upper_bound(packed));
  Run& run = position->second;
  if (run.size() == run.capacity()) {
    run.reserve(run.size() + std::min(run.size() + 1, run_growth));
  }
  run.insert(std::ranges::upper_bound(run, packed), packed);
  split_if_long(runs, position);
}

void SortedEnds::remove(const End& end) {
  const auto era = eras_.find(era_of(end.ms));
  check(era != eras_.end());
  Runs& runs = era->second;
  const Packed packed = pack(end);
  const auto position = std::prev(runs.upper_bound(packed));
  Run& run = position->second;
  const auto found = std::ranges::lower_bound(run, packed);
  check(found != run.end() && *found == packed);
  run.erase(found);
  if (run.size() < run_ends_min && runs.size() > 1) {
    const auto left = position == runs.begin() ? position : std::prev(position);
    const auto right = std::next(left);
    left->second.reserve(left->second.size() + right->second.size());
    left->second.append_range(right->second);
    runs.erase(right);
    split_if_long(runs, left);
  } else if (run.empty()) {
    eras_.erase(era);
  } else if (run.capacity() > run.size() + 2 * run_growth) {
    run.shrink_to_fit();
  }
}

/// Equal ends stay in one run, where remove() looks for them.
void SortedEnds::split_if_long(Runs& runs, Runs::iterator position) {
  Run& run = position->second;
  if (run.size() <= run_ends_max) {
    return;
  }
  const auto middle = std::ranges::upper_bound(run, run[run.size() / 2]);
  if (middle != run.end()) {
    runs.emplace_hint(std::next(position), *middle, Run(middle, run.end()));
    run = Run(run.begin(), middle);
  }
}

std::uint64_t SortedEnds::first_after(std::uint64_t ms) const {
  if (const auto era = eras_.find(era_of(ms)); era != eras_.end()) {
    const Runs& runs = era->second;
    const Packed last = pack({.ms = ms, .hash = UINT64_MAX});
    for (auto position = std::prev(runs.upper_bound(last)); position != runs.end(); ++position) {
      const Run& run = position->second;
      if (const auto found = std::ranges::upper_bound(run, last); found != run.end()) {
        return era->first + found->ms;
      }
    }
  }
  return first_of(eras_.upper_bound(ms)).ms;
}

}  // namespace kv
