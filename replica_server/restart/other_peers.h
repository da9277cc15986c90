// Judges a restart whose --peers or --join differ from those of the directory's first start.
//
// The directory knows its founders and its members, so --peers only adds addresses. It may name the
// founders, the current members, or some of them. This holds once the replica has been a member.
// Before that, other flags show that one of the two starts is a mistake.
#pragma once

#include <string>

#include "common/core/result.h"
#include "common/os/process/server_flags.h"
#include "common/replica/members/members.h"
#include "replica_server/operator/founding.h"

namespace kv::rpc {

/// `members` is what the replica has recovered. Fails if the flags are certainly a mistake.
/// Otherwise returns a warning, or an empty text.
Result<std::string> judge_other_peers(const host::ServerFlags& flags, const FirstStart& first,
                                      const MemberList& members);

/// A warning if --peers names nodes that are neither `founders` nor members. Otherwise empty.
std::string doubt_about_strangers(const host::ServerFlags& flags,
                                  const std::vector<NodeId>& founders, const MemberList& members);

}  // namespace kv::rpc
