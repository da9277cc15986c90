// Keeps the replicas of a restored cluster apart from those that began with other data.
//
// The founders (first members) of a restored cluster never compare their stores: each founder
// assumes that its first snapshot is the common beginning of the log. Instead, the founders compare
// the text that identifies their backup, and the disk IDs that they have seen. Servers and the
// simulator use the same rules, and give the same advice.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/members.h"

namespace kv {

/// The origin of the replica at one end of a connection: its node, its backup and its disk.
struct PeerDescent {
  NodeId node;
  bool is_founder = false;
  const std::string& restored_from;  // the backup; empty if the directory was not restored
  const Handshake& handshake;
};

/// The advice that resolves any mismatch among restored founders.
inline constexpr std::string_view restore_all_again =
    "stop all founders, and only then move their directories away and restore again at each";

/// True if `founder` has no cluster yet, and `founder` and `other` have recorded different disk IDs
/// for the same node. Among restored founders, this means that one node was restored twice, so two
/// separate clusters could form.
bool has_met_other_disks(NodeId founder, const Handshake& own, NodeId other, const Handshake& its);

/// Fails if the two replicas must not even exchange handshakes. The message continues a sentence
/// that begins with "node N", where N is the caller.
Result<> check_same_backup(const PeerDescent& caller, const PeerDescent& own);

/// Like check_same_backup(), but returns the message for two founders that disagree on which
/// nodes are founders. They must not talk, because they would count different majorities.
std::string mismatch_of_founders(const std::vector<NodeId>& callers, NodeId self,
                                 const std::vector<NodeId>& own, bool is_restored);

/// Fails if a replica whose `directory` was restored without --peers must not start. `named` are
/// the nodes in its flags, and `members` is the list that it has recovered. The check ends once
/// that list has other members, because a member's flags need not match its list.
Result<> check_lone_restore(NodeId self, const std::string& directory,
                            const std::vector<NodeId>& named, const MemberList& members);

}  // namespace kv
