// Checks --peers and --join against the directory's first start, and against the member list.
//
// Once a replica has been a member, its directory knows the founders and the members, so --peers
// only adds addresses. The flag may then name the founders, the current members, or some of them.
// If it names no other node, a member of a larger cluster needs --join: see has_lone_flags().
// Before the replica has been a member, different flags show that one of the two starts is a
// mistake.
#pragma once

#include <optional>
#include <string>

#include "common/core/result.h"
#include "common/os/process/server_flags.h"
#include "common/replica/members/members.h"
#include "server/replica/operator/founding.h"

namespace kv::server {

/// For a restart whose flags differ from those of the `first` start. `members` is the list that the
/// replica has recovered. Fails if the flags are certainly a mistake. Otherwise it may return a
/// warning.
Result<std::optional<std::string>> judge_other_peers(const host::ServerFlags& flags,
                                                     const FirstStart& first,
                                                     const MemberList& members);

/// Returns a warning if --peers names nodes that are neither `founders` nor members.
std::optional<std::string> doubt_about_strangers(const host::ServerFlags& flags,
                                                 const std::vector<NodeId>& founders,
                                                 const MemberList& members);

/// Fails if the flags are those of a lone server, but the recovered `members` have another node.
Result<> check_flags_of_member(const host::ServerFlags& flags, const MemberList& members);

/// Fails if `change` adds a node to a server whose next start check_flags_of_member() would then
/// refuse. So the operator learns of the flags now, and not at a reboot.
Result<> check_may_grow(const host::ServerFlags& flags, const MemberChange& change,
                        const MemberList& members);

}  // namespace kv::server
