// The answer to `quintet ctl --servers … status`, for people and as JSON.
#pragma once

#include <cstdint>
#include <string>

#include "tools/remote/cluster_view.h"

namespace kv::remote {

/// From this skew on, the text has a remark about the clock.
inline constexpr std::int64_t skew_remarked_ms = 1000;

/// A line about the cluster, a table of the members, and a line for each trouble. Empty if no
/// replica has answered.
std::string status_text(const ClusterView& view);

/// One line without its end. docs/operations/members.md lists the fields.
std::string status_json(const ClusterView& view);

/// The result of the command: it fails if the cluster takes no writes, or another one answers too.
Result<> status_result(const ClusterView& view);

/// Says which size the member's volume needs. Empty if it is large enough.
std::string remark_on_volume(const MemberView& member);

}  // namespace kv::remote
