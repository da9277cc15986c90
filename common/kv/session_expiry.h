// How a client learns that the store has forgotten its session (sessions.h).
#pragma once

#include <string_view>

#include "common/kv/command.h"

namespace kv {

/// A server may add more to this reason.
inline constexpr std::string_view why_session_expired = "session expired";

/// If so, this attempt was not executed, and no later write with the same client name will be. The
/// client takes a new name. It may send the write again under that name only if this was its first
/// attempt: an earlier one may have been executed before the session expired.
inline bool is_session_expired(const Reply& reply) {
  return reply.status == Status::unknown && reply.why.starts_with(why_session_expired);
}

}  // namespace kv
