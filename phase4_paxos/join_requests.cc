#include "phase4_paxos/join_requests.h"

namespace kv::paxos {
namespace {

constexpr int lost_max = 5;  // after so many lost requests in a row, the node counts as gone

}  // namespace

void JoinRequests::on_join_request(Instant now, NodeId from, const JoinRequest& join_request,
                                   Slot applied) {
  std::erase_if(heard_, [&](const auto& each) { return of(now, each.first) == nullptr; });
  if (join_request.disk == 0 || (heard_.size() >= nodes_max && !heard_.contains(from))) {
    return;
  }
  Heard& heard = heard_[from];
  const bool again = heard.disk == join_request.disk;
  heard = {.disk = join_request.disk,
           .applied_here = applied,
           .at = now,
           .caught_up = again && join_request.applied >= heard.applied_here};
}

const JoinRequests::Heard* JoinRequests::of(Instant now, NodeId node) const {
  const auto found = heard_.find(node);
  const bool there =
      found != heard_.end() && now - found->second.at <= lost_max * options_.knock_every;
  return there ? &found->second : nullptr;
}

}  // namespace kv::paxos
