// Hands leadership to another voter (thesis 3.10), on request or before this member stops.
#include "phase5_raft/raft.h"

namespace kv::raft {

const char* Raft::transfer(Instant now, NodeId to, Effects& out) {
  if (!leads()) {
    return "this replica does not lead";
  }
  if (const char* const why = transfer_.begin(now, term_, to, followers_, membership(), out)) {
    return why;
  }
  now_ = now;
  transfer_.advance(now, term_, log_.last(), followers_, out);
  return nullptr;
}

/// Thesis 3.10: the target starts an election at once.
void Raft::on(Instant now, NodeId from, const TimeoutNow& timeout, Effects& out) {
  now_ = now;
  tell_if_stopping(out);
  const bool from_leader = timeout.term == term_ && from == leader_ && role_ == Role::follower;
  if (from_leader && may_campaign() && !is_stopping_) {
    campaign(now, /*transfer=*/true, out);
  }
}

/// Another member may have stopped a moment ago, so only a reply to a new round counts.
bool Raft::resign(Instant now, Instant until, Effects& out) {
  now_ = now;
  is_stopping_ = true;
  if (!leads()) {
    tell_if_stopping(out);
    return true;
  }
  if (!transfer_.running() && now < until) {
    transfer_.offer(until, confirm(now), membership());
  }
  const bool enough_stay = transfer_.enough_stay(now, followers_, membership());
  if (!enough_stay) {
    transfer_.cancel();
  }
  return enough_stay;
}

void Raft::tell_if_stopping(Effects& out) const {
  if (is_stopping_ && !leads() && leader_.value != 0) {
    out.send_before_sync(leader_, encode_message(Stopping{.term = term_}));
  }
}

void Raft::on(Instant now, NodeId from, const Stopping& stopping, Effects& out) {
  now_ = now;
  if (leads() && stopping.term == term_) {
    transfer_.on_stopping(now, from);
    transfer_.advance(now, term_, log_.last(), followers_, out);
  }
}

}  // namespace kv::raft
