// The part of SortedEnds that reads like a std::multiset. The store itself does not use it.
#include <algorithm>

#include "common/store/table/sorted_ends.h"

namespace kv {

SortedEnds::Iterator::Iterator(const SortedEnds& ends, Eras::const_iterator era)
    : ends_{&ends}, era_{era} {
  if (era != ends.eras_.end()) {
    run_ = era->second.begin();
  }
}

SortedEnds::Iterator& SortedEnds::Iterator::operator++() {
  if (++index_ == run_->second.size()) {
    index_ = 0;
    if (++run_ == era_->second.end()) {
      *this = {*ends_, std::next(era_)};
    }
  }
  return *this;
}

SortedEnds::Iterator& SortedEnds::Iterator::operator--() {
  if (index_ == 0) {
    if (era_ == ends_->eras_.end() || run_ == era_->second.begin()) {
      run_ = (--era_)->second.end();
    }
    index_ = (--run_)->second.size();
  }
  --index_;
  return *this;
}

SortedEnds::Iterator SortedEnds::begin() const {
  return {*this, eras_.begin()};
}

SortedEnds::Iterator SortedEnds::end() const {
  return {*this, eras_.end()};
}

SortedEnds::Iterator SortedEnds::cbegin() const {
  return begin();
}

SortedEnds::Iterator SortedEnds::cend() const {
  return end();
}

SortedEnds::const_reverse_iterator SortedEnds::rbegin() const {
  return const_reverse_iterator{end()};
}

SortedEnds::const_reverse_iterator SortedEnds::rend() const {
  return const_reverse_iterator{begin()};
}

SortedEnds::const_reverse_iterator SortedEnds::crbegin() const {
  return rbegin();
}

SortedEnds::const_reverse_iterator SortedEnds::crend() const {
  return rend();
}

/// It walks from the beginning of a run. A packed end has no space, but `wanted` may have any.
SortedEnds::Iterator SortedEnds::lower_bound(const End& wanted) const {
  const Packed packed = pack({.ms = wanted.ms, .hash = wanted.hash, .is_item = false});
  Iterator from{*this, eras_.lower_bound(wanted.ms - packed.ms)};
  if (from != end() && from.era_->first <= wanted.ms) {
    from.run_ = std::prev(from.era_->second.upper_bound(packed));
  }
  return std::find_if(from, end(), [&](const End& each) { return each >= wanted; });
}

SortedEnds::Iterator SortedEnds::upper_bound(const End& wanted) const {
  return std::find_if(lower_bound(wanted), end(), [&](const End& each) { return each != wanted; });
}

auto SortedEnds::equal_range(const End& wanted) const -> std::pair<Iterator, Iterator> {
  return {lower_bound(wanted), upper_bound(wanted)};
}

SortedEnds::Iterator SortedEnds::find(const End& wanted) const {
  const Iterator found = lower_bound(wanted);
  return found != end() && *found == wanted ? found : end();
}

std::size_t SortedEnds::count(const End& wanted) const {
  return static_cast<std::size_t>(std::distance(lower_bound(wanted), upper_bound(wanted)));
}

bool SortedEnds::operator==(const SortedEnds& other) const {
  return std::ranges::equal(*this, other);
}

SortedEnds::operator std::multiset<End>() const {
  return {begin(), end()};
}

}  // namespace kv
