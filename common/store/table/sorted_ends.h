// The expiry times of one space, earliest first.
//
// In a cache every item has one, so its size matters. A node of a std::set would take 64 bytes.
// Here an end takes 13 in a short sorted array (a run), and a map finds the run. The upper half of
// the time, which changes every 50 days (an era), is stored only once.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace kv {

class SortedEnds {
 public:
  struct End {
    std::uint64_t ms = UINT64_MAX;
    std::uint64_t hash = 0;  // of the key
    unsigned space = 0;
    bool is_item = true;

    auto operator<=>(const End&) const = default;
  };

  /// About, with the free room of its run.
  static constexpr std::size_t bytes_of_an_end = 16;

  /// All ends have the same space. Equal ones count separately, since hashes can collide.
  void add(const End& end);
  /// It must have been added.
  void remove(const End& end);

  bool empty() const { return eras_.empty(); }
  /// Without any end, its time is UINT64_MAX.
  End first() const { return first_of(eras_.begin()); }
  /// The earliest time that is later than `ms`; UINT64_MAX if there is none.
  std::uint64_t first_after(std::uint64_t ms) const;
  /// Calls `visit` for one end after another, until it returns false.
  void visit_while(auto visit) const {
    for (const auto& [era, runs] : eras_) {
      for (const auto& [bound, run] : runs) {
        for (const Packed& end : run) {
          if (!visit(unpack(era, end))) {
            return;
          }
        }
      }
    }
  }

  /// It can also be read like a std::multiset, as programs of release 0.4.0 do. An iterator
  /// returns copies, and is valid until the next add() or remove().
  class Iterator;
  using iterator = Iterator;
  using const_iterator = Iterator;
  using const_reverse_iterator = std::reverse_iterator<Iterator>;
  using value_type = End;
  using size_type = std::size_t;

  std::size_t size() const { return size_; }
  Iterator begin() const;
  Iterator end() const;
  Iterator cbegin() const;
  Iterator cend() const;
  const_reverse_iterator rbegin() const;
  const_reverse_iterator rend() const;
  const_reverse_iterator crbegin() const;
  const_reverse_iterator crend() const;
  Iterator lower_bound(const End& wanted) const;
  Iterator upper_bound(const End& wanted) const;
  std::pair<Iterator, Iterator> equal_range(const End& wanted) const;
  Iterator find(const End& wanted) const;
  std::size_t count(const End& wanted) const;
  bool contains(const End& wanted) const { return count(wanted) != 0; }
  bool operator==(const SortedEnds& other) const;
  operator std::multiset<End>() const;

 private:
  struct [[gnu::packed]] Packed {
    std::uint32_t ms;  // since the start of its era
    std::uint64_t hash;
    bool is_item;

    auto operator<=>(const Packed&) const = default;
  };
  using Run = std::vector<Packed>;
  using Runs = std::map<Packed, Run>;          // by a lower bound, which is all zeros for the first
  using Eras = std::map<std::uint64_t, Runs>;  // by their start

  static Packed pack(const End& end) {
    return {static_cast<std::uint32_t>(end.ms), end.hash, end.is_item};
  }
  End unpack(std::uint64_t era, const Packed& end) const {
    return {era + end.ms, end.hash, space_, end.is_item};
  }
  End first_of(Eras::const_iterator era) const {
    return era == eras_.end() ? End{} : unpack(era->first, era->second.begin()->second.front());
  }
  static void split_if_long(Runs& runs, Runs::iterator place);

  Eras eras_;  // no era and no run is empty
  std::size_t size_ = 0;
  unsigned space_ = 0;
};

class SortedEnds::Iterator {
 public:
  struct Arrow {
    End end;
    const End* operator->() const { return &end; }
  };
  using iterator_category = std::bidirectional_iterator_tag;
  using difference_type = std::ptrdiff_t;
  using value_type = End;
  using reference = const End;  // const, so that `auto&` binds to it
  using pointer = Arrow;

  Iterator() = default;

  reference operator*() const { return ends_->unpack(era_->first, run_->second[index_]); }
  Arrow operator->() const { return {**this}; }
  Iterator& operator++();
  Iterator& operator--();
  Iterator operator++(int) { return std::exchange(*this, std::next(*this)); }
  Iterator operator--(int) { return std::exchange(*this, std::prev(*this)); }
  bool operator==(const Iterator&) const = default;

 private:
  friend SortedEnds;
  /// At the beginning of the era.
  Iterator(const SortedEnds& ends, Eras::const_iterator era);

  const SortedEnds* ends_ = nullptr;
  Eras::const_iterator era_{};
  Runs::const_iterator run_{};
  std::size_t index_ = 0;  // in the run
};

}  // namespace kv
