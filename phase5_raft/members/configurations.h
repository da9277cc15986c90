// The configurations in a member's log (Raft 6), by index. The first may come from before the log:
// from a snapshot, or from the start of the cluster. There is always at least one.
#pragma once

#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "phase5_raft/ids.h"
#include "phase5_raft/membership.h"

namespace kv::raft {

class Configurations {
 public:
  explicit Configurations(Membership first) { reset(Index{}, std::move(first)); }

  /// Replaces all configurations by this one.
  void reset(Index index, Membership membership);
  /// The log has a new configuration at `index`. Its entries up to `base` are gone.
  void add(Index index, Membership membership, Index base);
  /// A removed entry takes its configuration with it: the one before is valid again.
  void truncate_after(Index index);

  const Membership& latest() const { return all_.back().second; }
  Index latest_index() const { return all_.back().first; }
  /// Returns the configuration that applies after entry `index`, with its own index.
  const std::pair<Index, Membership>& at(Index index) const;

  /// Returns whether `node` votes in at(index) or in a later configuration.
  bool votes_since(Index index, NodeId node) const;
  /// Returns the members of at(index) and of later configurations, sorted.
  std::vector<NodeId> members_since(Index index) const;
  /// Returns what the latest configuration with `node` says about it, or null.
  const MemberFacts* facts_of(NodeId node) const;

 private:
  using All = std::vector<std::pair<Index, Membership>>;

  All::const_iterator valid_at(Index index) const;

  All all_;
};

}  // namespace kv::raft
