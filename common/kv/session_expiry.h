// How a client learns that the store has forgotten its session (sessions.h).
#pragma once

#include <string_view>

#include "common/kv/command.h"
#include "common/kv/failure_reason.h"

namespace kv {

/// A server may add more to this reason.
inline constexpr std::string_view why_session_expired = wording_of<FailureReason::session_expired>;

inline constexpr std::string_view why_expired_at_repeat =
    wording_of<FailureReason::expired_at_repeat>;

inline bool tells_of_expiry(std::string_view why) {
  const FailureReason reason = reason_in(why);
  return reason == FailureReason::session_expired || reason == FailureReason::expired_at_repeat;
}

/// If so, no later write with the same client name will be executed. The client takes a new name.
inline bool is_session_expired(const Reply& reply) {
  return reply.status == Status::unknown && tells_of_expiry(reply.why);
}

/// If so, the expired session has not executed this request. A client that has sent the write only
/// once may send it again under its new name. An earlier attempt may have been executed.
inline bool expired_before_request(const Reply& reply) {
  return reply.status == Status::unknown && reason_in(reply.why) == FailureReason::session_expired;
}

/// The reply for the client, if this replica has `repeated` the write on its own. The first copy
/// may have been executed before the session expired. A group's reply has this reason if any of its
/// commands has it.
inline Reply reply_after(bool repeated, Reply reply) {
  if (repeated && tells_of_expiry(reply.why)) {
    reply.why = why_expired_at_repeat;
  }
  return reply;
}

}  // namespace kv
