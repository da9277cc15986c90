// Sums up the coverage of many runs: how many of them required the cluster to make progress, and
// how many reached each limit and rare branch of the protocol.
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
/// At most this percentage of the runs may be excused from making progress: see excuse.h.
inline constexpr std::uint64_t excused_percent_max = 5;
/// excused_percent_max applies only from this many runs on. Fewer runs may exceed it by chance.
inline constexpr std::uint64_t judged_runs_least = 1000;

/// Returns a protocol's own branches together with those of the host and of DiskIdentity.
std::vector<RareBranch> with_common_branches(std::vector<RareBranch> own);

/// Returns a bit for each branch whose mark is a substring of one of `marks`. A check() fails if
/// there are more than branches_max branches.
std::uint64_t branches_reached(std::span<const RareBranch> branches, const Marks& marks);

class Coverage {
 public:
  /// `traits` must outlive this object.
  explicit Coverage(const ProtocolTraits& traits)
      : traits_(traits), reached_(traits.branches.size()) {}
  explicit Coverage(ProtocolTraits&&) = delete;

  /// Counts one run. `reached` comes from branches_reached().
  void add(Excuse excuse, std::uint64_t reached);
  /// Counts only the branches of a run. Use it for a run with fixed members, which has no excuses.
  void add_branches(std::uint64_t reached);

  /// Returns the summary as whole lines. It is empty if the runs have no operator and no branches.
  std::string text() const;
  /// Returns why these runs cover too little, or an empty text if they cover enough.
  std::string shortfall(bool must_reach_all) const;

 private:
  std::uint64_t excused() const;

  const ProtocolTraits& traits_;
  std::uint64_t runs_ = 0;
  std::map<Excuse, std::uint64_t> excused_{
      {Excuse::disks_lost, 0}, {Excuse::forced_removal, 0}, {Excuse::second_founding, 0}};
  std::vector<std::uint64_t> reached_;  // for each branch, the number of runs that reached it
};

}  // namespace kv::sim
