// How a client learns that the store has forgotten its session (sessions.h).
#pragma once

#include "common/kv/command.h"

namespace kv {

constexpr bool is_expiry(FailureReason reason) {
  return reason == FailureReason::session_expired || reason == FailureReason::expired_at_repeat;
}

/// If so, no later write with the same client name will be executed. The client takes a new name.
inline bool is_session_expired(const Reply& reply) {
  return reply.status == Status::unknown && is_expiry(reply.reason);
}

/// If so, the expired session has not executed this request. A client that has sent the write only
/// once may send it again under its new name. An earlier attempt may have been executed.
inline bool expired_before_request(const Reply& reply) {
  return reply.status == Status::unknown && reply.reason == FailureReason::session_expired;
}

/// The reply for the client, if this replica has `repeated` the write on its own. The first copy
/// may have been executed before the session expired. A group's reply has this reason if any of its
/// commands has it.
inline Reply reply_after(bool repeated, Reply reply) {
  if (repeated && is_expiry(reply.reason)) {
    reply.reason = FailureReason::expired_at_repeat;
    reply.why = words_of(reply.reason);
  }
  return reply;
}

}  // namespace kv
