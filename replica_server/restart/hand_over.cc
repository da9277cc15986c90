#include "replica_server/restart/hand_over.h"

#include <cstddef>
#include <future>
#include <memory>

#include "common/core/quorum.h"
#include "common/host/clock.h"

namespace kv::rpc {
namespace {

constexpr Duration connections_look_interval = std::chrono::milliseconds{5};

bool majority_stays(const MemberList& list, NodeId self,
                    const std::function<bool(NodeId)>& is_connected) {
  std::size_t voters = 0;
  std::size_t staying = 0;
  for (const Member& member : list.members) {
    if (member.standing == MemberStanding::voter) {
      ++voters;
      staying += member.node != self && is_connected(member.node) ? 1 : 0;
    }
  }
  return voters > 0 && staying >= majority(voters);
}

}  // namespace

void hand_over(host::ReplicaHost& replica, NodeId self,
               const std::function<bool(NodeId)>& is_connected, Duration timeout) {
  const Instant deadline = host::run_now() + timeout;
  const auto may_succeed = [&] {
    return host::run_now() < deadline && majority_stays(replica.members(), self, is_connected);
  };
  if (!may_succeed()) {
    return;
  }
  // Shared, because the answer may come after the wait. Whatever it says, the stop continues.
  const auto answered = std::make_shared<std::promise<void>>();
  const std::future<void> answer = answered->get_future();
  replica.change_members({.verb = MemberVerb::resign},
                         [answered](const Reply&) { answered->set_value(); });
  while (answer.wait_for(connections_look_interval) != std::future_status::ready && may_succeed()) {
  }
}

}  // namespace kv::rpc
