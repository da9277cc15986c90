// The messages of Paxos, each with its name and its usual purpose. The log, the steps of a run and
// the playground take the names from here. They are log fields, so they never change.
#pragma once

#include "common/kv/replica.h"

namespace kv::paxos::labels {

inline constexpr MessageLabel prepare{"prepare", MessagePurpose::control};
inline constexpr MessageLabel promise{"promise", MessagePurpose::control};
inline constexpr MessageLabel accept{"accept", MessagePurpose::write};
inline constexpr MessageLabel accepted{"accepted", MessagePurpose::answer};
inline constexpr MessageLabel refused{"refused", MessagePurpose::control};
inline constexpr MessageLabel heartbeat{"heartbeat", MessagePurpose::idle};
inline constexpr MessageLabel confirmed{"confirmed", MessagePurpose::idle};
inline constexpr MessageLabel long_promise{"long_promise", MessagePurpose::control};
inline constexpr MessageLabel offer{"offer", MessagePurpose::control};
inline constexpr MessageLabel willing{"willing", MessagePurpose::control};
inline constexpr MessageLabel stopping{"stopping", MessagePurpose::control};
inline constexpr MessageLabel hand_over{"hand_over", MessagePurpose::control};
inline constexpr MessageLabel forward{"forward", MessagePurpose::write};
inline constexpr MessageLabel read_query{"read_query", MessagePurpose::read_query};
inline constexpr MessageLabel read_grant{"read_grant", MessagePurpose::read_grant};
inline constexpr MessageLabel learn{"learn", MessagePurpose::control};
inline constexpr MessageLabel learned{"learned", MessagePurpose::control};
inline constexpr MessageLabel snapshot_ask{"snapshot_ask", MessagePurpose::control};
inline constexpr MessageLabel snapshot_chunk{"snapshot_chunk", MessagePurpose::control};
inline constexpr MessageLabel recover_ask{"recover_ask", MessagePurpose::control};
inline constexpr MessageLabel recover_tell{"recover_tell", MessagePurpose::control};
inline constexpr MessageLabel join_request{"join_request", MessagePurpose::control};

}  // namespace kv::paxos::labels
