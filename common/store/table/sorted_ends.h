// The expiry times of one space, earliest first.
//
// In a cache every item has one, so its size matters. A node of a std::set would take 64 bytes.
// Here an end takes 13 in a short sorted array (a run), and a map finds the run. The upper half of
// the time, which changes every 50 days (an era), is stored only once.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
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

  /// About, with the spare capacity of its run.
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
  static void split_if_long(Runs& runs, Runs::iterator position);

  Eras eras_;  // no era and no run is empty
  unsigned space_ = 0;
};

}  // namespace kv
