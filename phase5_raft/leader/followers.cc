#include "phase5_raft/leader/followers.h"

namespace kv::raft {

void Followers::set_members(Instant now, const Membership& membership, Index next) {
  std::erase_if(all_, [&](const Follower& each) { return !membership.includes(each.id); });
  for (const NodeId id : membership.others(self_)) {
    if (find(id) == nullptr) {
      all_.push_back(
          {.id = id, .progress = Progress{next}, .sent = now - heartbeat_every_, .heard = now});
    }
  }
}

bool Followers::quorum_answered(const Membership& membership, Instant since, Instant now) const {
  return membership.has_quorum([&](NodeId node) {
    const Follower* const found = find(node);
    return node == self_ || (found != nullptr && !found->silent && found->round > 0 &&
                             found->heard > since && heard_lately(*found, now));
  });
}

}  // namespace kv::raft
