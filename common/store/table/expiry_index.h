// When a store's entries expire, earliest first. Each space (stored_key.h) has its own order, so
// that a question about one database does not pass the entries of the others.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/core/lasting.h"
#include "common/kv/items/stored_key.h"
#include "common/store/table/sorted_ends.h"

namespace kv {

class ExpiryIndex {
 public:
  using End = SortedEnds::End;

  void add(const End& end) {
    spaces_.resize(key_spaces);
    spaces_[end.space].add(end);
    used_ |= 1U << end.space;
    ++size_;
  }
  void remove(const End& end) {
    SortedEnds& ends = spaces_[end.space];
    ends.remove(end);
    used_ &= ~(ends.empty() ? 1U << end.space : 0);
    --size_;
  }

  bool empty() const { return used_ == 0; }
  std::size_t size() const { return size_; }
  const SortedEnds& of(unsigned space) const {
    static const Lasting<SortedEnds> none;
    return spaces_.empty() ? *none : spaces_[space];
  }

  /// The earliest end. Without any, its time is UINT64_MAX.
  End first() const {
    End found;
    for (std::uint32_t rest = used_; rest != 0; rest &= rest - 1) {
      found = std::min(found, spaces_[static_cast<std::size_t>(std::countr_zero(rest))].first());
    }
    return found;
  }
  /// The earliest time in the space that is later than `ms`; UINT64_MAX if there is none.
  std::uint64_t first_after(unsigned space, std::uint64_t ms) const {
    return of(space).first_after(ms);
  }

 private:
  std::vector<SortedEnds> spaces_;  // empty until an entry has an end
  std::uint32_t used_ = 0;          // bit N: space N has entries
  std::size_t size_ = 0;
};

}  // namespace kv
