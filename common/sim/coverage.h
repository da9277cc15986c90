// Sums up how much many runs have tested. It counts the runs that reached each limit and each rare
// branch of the protocol. It also counts the excused runs: their faults were so severe that the
// cluster was not required to recover, so they prove little.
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
/// At most this percentage of the runs may be excused, which means that their faults were so severe
/// that the cluster need not recover. excuse.h lists these cases.
inline constexpr std::uint64_t excused_percent_max = 5;
/// excused_percent_max is enforced only if there are at least this many runs. A smaller sample may
/// exceed that percentage by chance.
inline constexpr std::uint64_t judged_runs_min = 1000;

/// Returns the protocol's own rare branches, plus the rare branches of the code that all protocols
/// share: the host and DiskIdentity.
std::vector<RareBranch> with_common_branches(std::vector<RareBranch> own);

/// Returns a bit mask of the branches that a run has reached. `marks` are the texts that the run
/// has recorded, and a branch is reached if one of them contains the branch's `mark`. A check()
/// fails if there are more than branches_max branches.
std::uint64_t branches_reached(std::span<const RareBranch> branches, const Marks& marks);

class Coverage {
 public:
  /// `traits` must outlive this object.
  explicit Coverage(const ProtocolTraits& traits)
      : traits_(traits), reached_(traits.branches.size()) {}
  explicit Coverage(ProtocolTraits&&) = delete;

  /// Counts one run. `excuse` says why its cluster was not required to recover, or is Excuse::none.
  /// `reached` comes from branches_reached().
  void add(Excuse excuse, std::uint64_t reached);
  /// Counts only the branches that a run has reached. Use it for a run without a simulated
  /// operator. Such a run is never excused from recovering, so add() would make the percentage of
  /// excused runs look too low.
  void add_branches(std::uint64_t reached);

  /// Returns the summary as whole lines. It is empty if the protocol has neither member changes nor
  /// a list of rare branches.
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
