// What clients are told while too many replicas are missing. The protocol would keep their requests
// for seconds, and they would give up before they learn the reason.
#include <optional>

#include "common/host/replica_host_core.h"

namespace kv::host {

Outage ReplicaHost::Core::outage_now() const {
  // No lock: only the thread that works changes member_list_.
  return options_.outage ? options_.outage(member_list_) : Outage{};
}

/// Ends the requests that the protocol already has. It may still execute a write among them.
void ReplicaHost::Core::look_at_outage() {
  outage_ = serving_ || open_.empty() ? Outage{} : outage_now();
  if (!outage_.refuses) {
    return;
  }
  for (const auto& [end, id] : patience_ends_) {
    const auto found = open_.find(id);
    if (found != open_.end() && found->second.given && found->second.kind != Kind::other) {
      const bool writes = found->second.kind == Kind::write;
      finish(found, {.status = writes ? Status::unknown : Status::unavailable, .why = outage_.why});
    }
  }
}

/// A retry of a write that the protocol once had may be in the log, or even be done.
Reply ReplicaHost::Core::refusal_in_outage(const Command& command) const {
  const bool may_be_done =
      changes_something(command.verb) && given_writes_.may_have(command.origin);
  return {.status = may_be_done ? Status::unknown : Status::unavailable, .why = outage_.why};
}

/// The protocol's own refusal, with the missing replicas added. Nothing if none is missing.
std::optional<Reply> ReplicaHost::Core::explained(const Open& request, const Reply& reply) const {
  const bool failed = reply.status == Status::aborted || reply.status == Status::unavailable ||
                      reply.status == Status::unknown;
  if (!failed || request.kind == Kind::other) {
    return std::nullopt;
  }
  const Outage outage = outage_now();
  if (outage.why.empty()) {
    return std::nullopt;
  }
  // `aborted` invites a retry at once, which would be in vain.
  const bool in_vain = request.began_in_outage && reply.status == Status::aborted;
  return Reply{.status = in_vain ? Status::unavailable : reply.status,
               .why = reply.why + "; " + outage.why};
}

}  // namespace kv::host
