#include "server/replica/restart/hand_over.h"

#include <cstddef>
#include <future>
#include <memory>

#include "common/core/quorum.h"
#include "common/os/clock.h"
#include "common/replica/members/member_rules.h"

namespace kv::server {
namespace {

constexpr Duration connections_look_interval = std::chrono::milliseconds{5};

bool majority_stays(const MemberList& list, NodeId self,
                    const std::function<bool(NodeId)>& is_connected) {
  std::size_t voters = 0;
  std::size_t staying = 0;
  for (const Member& member : list.members) {
    if (member.state == MemberState::voter) {
      ++voters;
      staying += member.node != self && is_connected(member.node) ? 1 : 0;
    }
  }
  return voters > 0 && staying >= majority(voters);
}

Reply resign_within(Duration timeout, host::ReplicaHost& replica,
                    const std::function<bool()>& enough_stay) {
  const Instant deadline = host::run_now() + timeout;
  std::future<Reply> answer;
  while (enough_stay()) {
    if (host::run_now() >= deadline) {
      return {.status = Status::unknown,
              .why = "no other voting member took over the leadership in time"};
    }
    if (!answer.valid()) {
      // The callback shares the promise, because the answer may arrive after this function has
      // returned.
      const auto answered = std::make_shared<std::promise<Reply>>();
      answer = answered->get_future();
      replica.change_members({.verb = MemberVerb::resign},
                             [answered](const Reply& reply) { answered->set_value(reply); });
    }
    if (answer.wait_for(connections_look_interval) == std::future_status::ready) {
      return answer.get();
    }
  }
  return {.status = Status::aborted, .why = too_few_voters_stay};
}

}  // namespace

Result<> hand_over(host::ReplicaHost& replica, NodeId self,
                   const std::function<bool(NodeId)>& is_connected, Duration timeout) {
  const MemberList list = replica.members();
  const bool leads_others = list.leader == self && list.members.size() > 1;
  const Reply reply = resign_within(
      timeout, replica, [&] { return majority_stays(replica.members(), self, is_connected); });
  // bad_request means that the protocol runs without a leader, so there is nothing to hand over.
  if (leads_others && reply.status != Status::ok && reply.status != Status::bad_request) {
    return Error{reply.why};
  }
  return {};
}

}  // namespace kv::server
