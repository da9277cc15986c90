#include "tools/cluster/etcd_replica.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "tools/cluster/find_program.h"

namespace kv::cluster {
namespace {

/// etcd wants a port even here.
std::string socket_of(NodeId node) {
  return fmt::format("member{}:2380", node.value);
}

std::string etcd_command(const Plan& plan, NodeId node) {
  std::string members;
  for (std::uint32_t each = 1; each <= plan.replicas; ++each) {
    members += fmt::format("{}node{}=unix://{}", each == 1 ? "" : ",", each, socket_of({each}));
  }
  return fmt::format(
      "etcd --name node{0} --data-dir etcd --auto-compaction-retention 1m --initial-cluster {1} "
      "--initial-advertise-peer-urls unix://{2} --listen-peer-urls http://127.0.0.1:{3} "
      "--listen-client-urls http://127.0.0.1:{4} --advertise-client-urls http://127.0.0.1:{4}",
      node.value, members, socket_of(node), port_of(plan, Door::etcd_peer, node),
      port_of(plan, Door::etcd_client, node));
}

}  // namespace

Result<> connect_etcd_members(const Plan& plan, FaultProxy& proxy) {
  if (!tools::find_program("etcd") || !tools::find_program(plan.program)) {
    return Error{"--engine etcd needs etcd and etcd_gateway: `make gateway` brings both"};
  }
  for (std::uint32_t to = 1; to <= plan.replicas; ++to) {
    const auto target = host::resolve({.port = port_of(plan, Door::etcd_peer, {to})}, SOCK_STREAM,
                                      host::Purpose::connect);
    if (!target) {
      return target.error();
    }
    proxy.set_target({to}, target->front());
    for (std::uint32_t from = 1; from <= plan.replicas; ++from) {
      Result<> opened =
          from == to ? Result<>{}
                     : proxy.listen_in(data_folder(plan, {from}), socket_of({to}), {{from}, {to}});
      if (!opened) {
        return opened;
      }
    }
  }
  return {};
}

/// Paths and the user's flags are the shell's arguments, and no part of its script.
ReplicaProcess::Launch etcd_launch_of(const Plan& plan, NodeId node) {
  std::vector<std::string> arguments{
      "-c",
      fmt::format(R"((cd -- "$0" && exec {} >>etcd.out 2>&1) & exec "$@")",
                  etcd_command(plan, node)),
      data_folder(plan, node),
      plan.program,
      "--node",
      std::to_string(node.value),
      "--etcd",
      fmt::format("127.0.0.1:{}", port_of(plan, Door::etcd_client, node))};
  Plan gateway = plan;
  gateway.phase = host::Phase::rpc;  // it has the flags of that server
  arguments.append_range(arguments_of(gateway, node, {}, {}));
  return {.program = "/bin/sh",
          .arguments = std::move(arguments),
          .error_file = error_file(plan, node)};
}

}  // namespace kv::cluster
