// Checks a restart whose --peers or --join differ from those of the directory's first start.
//
// Once a replica has been a member, its directory knows the founders and the members, so --peers
// only adds addresses. The flag may then name the founders, the current members, or some of them.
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

/// `members` is the list that the replica has recovered. Fails if the flags are certainly a
/// mistake. Otherwise it may return a warning.
Result<std::optional<std::string>> judge_other_peers(const host::ServerFlags& flags,
                                                     const FirstStart& first,
                                                     const MemberList& members);

/// Returns a warning if --peers names nodes that are neither `founders` nor members.
std::optional<std::string> doubt_about_strangers(const host::ServerFlags& flags,
                                                 const std::vector<NodeId>& founders,
                                                 const MemberList& members);

}  // namespace kv::server
