// The messages of two-phase commit, each with its name and its usual purpose. The log, the steps of
// a run and the playground take the names from here. They are log fields, so they never change.
#pragma once

#include "common/kv/replica.h"

namespace kv::two_phase::labels {

inline constexpr MessageLabel prepare{"prepare", MessagePurpose::write};
inline constexpr MessageLabel vote{"vote", MessagePurpose::write};
inline constexpr MessageLabel decide{"decide", MessagePurpose::write};
inline constexpr MessageLabel ack{"ack", MessagePurpose::answer};
inline constexpr MessageLabel inquire{"inquire", MessagePurpose::write};
inline constexpr MessageLabel forward{"forward", MessagePurpose::write};
inline constexpr MessageLabel forward_reply{"forward_reply", MessagePurpose::answer};
inline constexpr MessageLabel heartbeat{"heartbeat", MessagePurpose::idle};
inline constexpr MessageLabel durable{"durable", MessagePurpose::idle};
inline constexpr MessageLabel members_proposal{"members_proposal", MessagePurpose::control};
inline constexpr MessageLabel members_promise{"members_promise", MessagePurpose::control};
inline constexpr MessageLabel members_news{"members_news", MessagePurpose::control};
inline constexpr MessageLabel snapshot_chunk{"snapshot_chunk", MessagePurpose::control};
inline constexpr MessageLabel snapshot_ack{"snapshot_ack", MessagePurpose::control};
inline constexpr MessageLabel lease_request{"lease_request", MessagePurpose::idle};
inline constexpr MessageLabel lease_grant{"lease_grant", MessagePurpose::idle};

}  // namespace kv::two_phase::labels
