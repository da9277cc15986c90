// When a store's entries expire, earliest first. Each space (stored_key.h) has its own order, so
// that a question about one database does not pass the entries of the others.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

#include "common/kv/items/stored_key.h"

namespace kv {

class ExpiryIndex {
 public:
  struct End {
    std::uint64_t ms = UINT64_MAX;
    std::uint64_t hash = 0;  // of the key
    unsigned space = 0;

    auto operator<=>(const End&) const = default;
  };
  using Ends = std::multiset<End>;

  void add(const End& end) {
    Ends& ends = spaces_[end.space];
    ends.emplace_hint(ends.end(), end);
    used_ |= 1U << end.space;
    ++size_;
  }
  void remove(const End& end) {
    Ends& ends = spaces_[end.space];
    ends.erase(ends.find(end));
    used_ &= ~(ends.empty() ? 1U << end.space : 0);
    --size_;
  }

  bool empty() const { return used_ == 0; }
  std::size_t size() const { return size_; }
  const Ends& of(unsigned space) const { return spaces_[space]; }

  /// The earliest end. Without any, its time is UINT64_MAX.
  End first() const {
    return earliest([](const Ends& ends) { return ends.begin(); });
  }
  /// The same among those that are later than `ms`.
  End first_after(std::uint64_t ms) const {
    return earliest([ms](const Ends& ends) { return ends.lower_bound({.ms = ms + 1}); });
  }

 private:
  End earliest(auto candidate_of) const {
    End found;
    for (std::uint32_t rest = used_; rest != 0; rest &= rest - 1) {
      const Ends& ends = spaces_[static_cast<std::size_t>(std::countr_zero(rest))];
      if (const auto each = candidate_of(ends); each != ends.end() && *each < found) {
        found = *each;
      }
    }
    return found;
  }

  std::array<Ends, key_spaces> spaces_;
  std::uint32_t used_ = 0;  // bit N: space N has entries
  std::size_t size_ = 0;
};

}  // namespace kv
