// Keeps the replicas of a restored cluster apart from those that began with other data.
//
// The founders of a restored cluster never compare their stores: each takes its first snapshot for
// the common beginning of the log. So they compare the line that names their backup, and the disks
// that they have met. Servers and the simulator use the same rules, and the same advice.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/members.h"

namespace kv {

/// One end of a connection between replicas.
struct PeerDescent {
  NodeId node;
  bool is_founder = false;
  const std::string& restored_from;  // empty: its directory was not restored
  const Introduction& introduction;
};

/// The advice that ends every confusion among restored founders.
inline constexpr std::string_view restore_all_again =
    "stop all founders, and only then move their directories away and restore again at each";

/// True if `founder` has no cluster yet, and it and `other` know different disks for some node.
/// Among restored founders, this means that one was restored twice, so two clusters may begin.
bool has_met_other_disks(NodeId founder, const Introduction& own, NodeId other,
                         const Introduction& its);

/// Returns why the two must not even exchange introductions; empty if they may. The text follows
/// "node N", which is the caller.
std::string mismatch_of_backups(const PeerDescent& caller, const PeerDescent& own);

/// Returns the same for founders with different lists, which would count different majorities.
std::string mismatch_of_founders(const std::vector<NodeId>& callers, NodeId self,
                                 const std::vector<NodeId>& own, bool is_restored);

/// Returns why a replica whose `directory` was restored without --peers must not start; empty if it
/// may. `named` are the nodes in its flags, and `members` is what it has recovered. With other
/// members, it is a replica like any other, whose flags need not follow the list.
std::string refusal_of_lone_restore(NodeId self, const std::string& directory,
                                    const std::vector<NodeId>& named, const MemberList& members);

}  // namespace kv
