#include "tools/cluster/control/acceptor_failures.h"

#include <functional>

#include "common/core/check.h"
#include "common/wire/logfmt.h"

namespace kv::cluster {
namespace {

bool is_sound(const remote::MemberView* member) {
  return member != nullptr && member->probe.status &&
         remote::dead_roles_of(*member->probe.status).empty() &&
         remote::metric_of(*member->probe.status, "paxos_acceptor_remembers") == 1.0;
}

Result<> fail_if_all_are_sound(std::uint32_t replicas, NodeId victim, std::uint32_t down_ms,
                               remote::ClusterClient& client) {
  const remote::ClusterView view = client.survey();
  for (NodeId node{1}; node.value <= replicas; ++node.value) {
    if (!is_sound(view.find(node))) {
      return Error{text_of(node) + " is silent, lacks a role, or still recovers"};
    }
  }
  const Reply reply = client.change_role(view.find(victim)->probe.address,
                                         {.role = "acceptor", .kills = true, .down_ms = down_ms});
  return reply.status == Status::ok ? Result<>{} : Error{text_of(victim) + ": " + reply.why};
}

}  // namespace

AcceptorFailures::AcceptorFailures(Cluster& cluster, std::uint64_t seed)
    : cluster_(cluster),
      random_(seed),
      turn_(cluster.loop(), [this] { try_failure(); }),
      calls_(cluster) {
  check(cluster.plan().replicas >= replicas_min);
  draw_victim();
  turn_.arm(interval_min);
}

void AcceptorFailures::draw_victim() {
  // The members of a diskless cluster are its founders.
  victim_ = {static_cast<std::uint32_t>(random_.between(1, cluster_.plan().replicas))};
}

void AcceptorFailures::end_turn(const Result<>& outcome) {
  if (outcome) {
    draw_victim();
  } else {  // The victim stays, since a call that timed out may still take effect.
    wire::LogFields fields;
    fields.add(wire::Event::fault_skipped)
        .add("what", "kill")
        .add("role", "acceptor")
        .add("why", outcome.error().message);
    cluster_.log_event(Level::info, fields.text());
  }
  turn_.arm(random_.between(interval_min, interval_max));
}

void AcceptorFailures::try_failure() {
  if (cluster_.links() != nullptr && cluster_.links()->cut_links() > 0) {
    return end_turn(Error{"a link is cut"});
  }
  const auto down_ms = static_cast<std::uint32_t>(random_.between(down_ms_min, down_ms_max));
  calls_.start(remote::ClusterClient::answer_timeout_default,
               std::bind_front(fail_if_all_are_sound, cluster_.plan().replicas, victim_, down_ms),
               std::bind_front(&AcceptorFailures::end_turn, this));
}

}  // namespace kv::cluster
