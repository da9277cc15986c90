// The messages of Raft, each with its name and its usual purpose. The log, the steps of a run and
// the playground take the names from here. They are log fields, so they never change.
#pragma once

#include "common/kv/replica.h"

namespace kv::raft::labels {

inline constexpr MessageLabel request_vote{"request_vote", MessagePurpose::control};
inline constexpr MessageLabel vote{"vote", MessagePurpose::control};
inline constexpr MessageLabel append_entries{"append_entries", MessagePurpose::control};
inline constexpr MessageLabel appended{"appended", MessagePurpose::control};
inline constexpr MessageLabel install_snapshot{"install_snapshot", MessagePurpose::control};
inline constexpr MessageLabel installed{"installed", MessagePurpose::control};
inline constexpr MessageLabel timeout_now{"timeout_now", MessagePurpose::control};
inline constexpr MessageLabel forward{"forward", MessagePurpose::write};
inline constexpr MessageLabel forward_reply{"forward_reply", MessagePurpose::answer};
inline constexpr MessageLabel read_query{"read_query", MessagePurpose::read_query};
inline constexpr MessageLabel read_grant{"read_grant", MessagePurpose::read_grant};
inline constexpr MessageLabel stopping{"stopping", MessagePurpose::control};
inline constexpr MessageLabel heartbeat{"heartbeat", MessagePurpose::idle};
inline constexpr MessageLabel confirmed{"confirmed", MessagePurpose::idle};

}  // namespace kv::raft::labels
