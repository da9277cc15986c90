// Sums up what many runs have shown: how many of them demanded progress, and how many reached each
// limit and rare branch of the protocol.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "common/sim/operator/excuse.h"
#include "common/sim/protocol.h"

namespace kv::sim {

inline constexpr std::size_t branches_max = 64;
inline constexpr std::uint64_t excused_percent_max = 5;
/// Among fewer runs, chance alone may exceed excused_percent_max.
inline constexpr std::uint64_t judged_runs_least = 1000;

/// A protocol's own branches, and those of the host and the disks' identities.
std::vector<RareBranch> with_common_branches(std::vector<RareBranch> own);

/// A bit for each branch whose mark is part of one of `marks`. check() branches_max.
std::uint64_t branches_reached(std::span<const RareBranch> branches, const Marks& marks);

class Coverage {
 public:
  /// `traits` must outlive it.
  explicit Coverage(const ProtocolTraits& traits)
      : traits_(traits), reached_(traits.branches.size()) {}
  explicit Coverage(ProtocolTraits&&) = delete;

  /// One run. `reached` comes from branches_reached().
  void add(Excuse excuse, std::uint64_t reached);
  /// One run that no excuse applies to, because its members don't change.
  void add_branches(std::uint64_t reached);

  /// Whole lines. Empty without an operator and without branches.
  std::string text() const;
  /// Why these runs show too little; empty: they show enough.
  std::string shortfall(bool must_reach_all) const;

 private:
  std::uint64_t excused() const;

  const ProtocolTraits& traits_;
  std::uint64_t runs_ = 0;
  std::map<Excuse, std::uint64_t> excused_{
      {Excuse::disks_lost, 0}, {Excuse::forced_removal, 0}, {Excuse::second_founding, 0}};
  std::vector<std::uint64_t> reached_;  // by branch: in how many runs
};

}  // namespace kv::sim
