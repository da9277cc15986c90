#include "tools/cluster/control/role_calls.h"

#include <fmt/format.h>

namespace kv::cluster {

Result<std::string> RoleCalls::address_of(NodeId node) const {
  if (!has_peers(cluster_.plan().phase) || cluster_.plan().is_etcd) {
    return Error{
        fmt::format("this server has no roles: `quintet ctl kill {}` ends all of it", node.value)};
  }
  if (!cluster_.is_member(node)) {
    return Error{text_of(node) + " is no member"};
  }
  const ReplicaProcess& replica = cluster_.replica(node);
  if (replica.is_ending()) {
    return Error{fmt::format(
        "node {0} is down, with all its roles: `quintet ctl restart {0}` starts it", node.value)};
  }
  if (replica.state() == ReplicaProcess::State::paused) {
    return Error{fmt::format("node {0} is paused: `quintet ctl resume {0}` wakes it", node.value)};
  }
  const auto rpc = replica.addresses().find("rpc");
  if (replica.state() != ReplicaProcess::State::ready || rpc == replica.addresses().end()) {
    return Error{text_of(node) + " does not answer by RPC yet"};
  }
  return rpc->second;
}

void RoleCalls::change(NodeId node, const std::string& role, bool kills,
                       const Cluster::Done& done) {
  const Result<std::string> address = address_of(node);
  if (!address) {
    return done(address.error());
  }
  calls_.start(
      remote::ClusterClient::answer_timeout_default,
      [node, address = *address, wanted = server::RoleChange{.role = role, .kills = kills}](
          remote::ClusterClient& client) -> Result<> {
        const Reply reply = client.change_role(address, wanted);
        if (reply.status != Status::ok) {
          return Error{text_of(node) + ": " + reply.why};
        }
        return {};
      },
      done);
}

}  // namespace kv::cluster
