// The RPC methods that `quintet ctl` calls: a replica's status and roles, and the cluster's
// members.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/kv/command.h"
#include "common/replica/members/members.h"
#include "phase2_rpc/method.h"
#include "phase2_rpc/standard_methods.h"

namespace kv::server {

/// The answer of server.status. The metrics, the disk's state and the member lists can be a second
/// old.
struct ServerStatus {
  struct Metric {
    std::string name;   // with its label: peer_connected{peer="2"}
    std::string value;  // a decimal number

    static void fields(auto& self, auto& visit) {
      visit("name", self.name);
      visit("value", self.value);
    }
  };
  struct Peer {
    NodeId node;
    std::string address;

    static void fields(auto& self, auto& visit) {
      visit("node", self.node.value);
      visit("address", self.address);
    }
  };

  std::string version;
  NodeId node;
  std::uint32_t phase = 0;
  std::string cluster;        // the replica's --cluster
  std::uint64_t wall_ms = 0;  // the time of day on its machine, in ms since 1970
  std::string why_unhealthy;  // empty if a write could succeed
  std::vector<Metric> metrics;
  std::uint64_t disk = 0;
  DiskMemberState state = DiskMemberState::founding;
  std::string address;       // the RPC address that it announces; empty if it does not know one
  MemberList members;        // the same as the answer of members.list
  DisksOfCluster committed;  // the newest committed member list on its disk
  std::vector<Peer> peers;   // the replica's --peers and --routes

  static void fields(auto& self, auto& visit) {
    visit("version", self.version);
    visit("node", self.node.value);
    visit("phase", self.phase);
    visit("cluster", self.cluster);
    visit("wall_ms", self.wall_ms);
    visit("why_unhealthy", self.why_unhealthy);
    visit("metrics", self.metrics);
    visit("disk", self.disk);
    visit("standing", self.state);
    visit("address", self.address);
    visit("members", self.members);
    visit("committed", self.committed);
    visit("peers", self.peers);
  }
};

inline constexpr rpc::Method<rpc::Nothing, ServerStatus> server_status{
    .id = 3, .name = "server.status", .safety = rpc::Safety::idempotent};

/// Kills or restarts one role of the replica.
struct RoleChange {
  std::string role;  // a role's name, as in --fail
  bool kills = false;
  std::uint32_t down_ms = 0;  // if not 0, a killed role restarts by itself after this time

  static void fields(auto& self, auto& visit) {
    visit("role", self.role);
    visit("kills", self.kills);
    visit("down_ms", self.down_ms);
  }
};

/// host::ReplicaHost::kill_role() describes the Reply.
inline constexpr rpc::Method<RoleChange, Reply> roles_change{
    .id = 14, .name = "roles.change", .safety = rpc::Safety::never};

/// The values of the metric `role_down`.
enum class RoleDown : std::uint8_t { no, by_failure, by_operator };

/// kv::Members describes the Reply. Programs may retry after `unavailable` and `unknown`, but only
/// an operator should retry after `aborted`.
inline constexpr rpc::Method<MemberChange, Reply> members_change{
    .id = 10, .name = "members.change", .safety = rpc::Safety::idempotent};
inline constexpr rpc::Method<rpc::Nothing, MemberList> members_list{
    .id = 11, .name = "members.list", .safety = rpc::Safety::idempotent};

}  // namespace kv::server
