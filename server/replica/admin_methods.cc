// Serves the RPC methods for operators: members, roles, backups and the status.
#include <fmt/format.h>

#include <chrono>
#include <functional>
#include <utility>

#include "common/os/clock.h"
#include "common/os/process/version.h"
#include "server/replica/backup/backup_method.h"
#include "server/replica/operator/operator_methods.h"
#include "server/replica/replica_server_parts.h"

namespace kv::server {
namespace {

void serve_members(rpc::Dispatcher& dispatcher, const ReplicaParts& parts, rpc::Callers callers) {
  dispatcher.serve_late(members_change, {.callers = callers},
                        [&parts](const rpc::CallContext&, const MemberChange& change,
                                 std::function<void(const Reply&)> answer) {
                          if (change.verb == MemberVerb::resign) {
                            return answer({.status = Status::bad_request,
                                           .why = "resign can't be requested over RPC: a replica "
                                                  "resigns by itself when it is stopped"});
                          }
                          parts.change_members(change, std::move(answer));
                        });
  dispatcher.serve(
      members_list, {.callers = callers},
      [&parts](const rpc::CallContext&, const rpc::Nothing&) { return parts.replica->members(); });
}

void serve_roles(rpc::Dispatcher& dispatcher, host::ReplicaHost& host, rpc::Callers callers) {
  dispatcher.serve_late(roles_change, {.callers = callers},
                        [&host](const rpc::CallContext&, const RoleChange& change,
                                std::function<void(const Reply&)> answer) {
                          if (change.kills && change.down_ms > 0) {
                            host.fail_role(change.role, std::chrono::milliseconds{change.down_ms},
                                           std::move(answer));
                          } else if (change.kills) {
                            host.kill_role(change.role, std::move(answer));
                          } else {
                            host.restart_role(change.role, std::move(answer));
                          }
                        });
}

/// `about` has this replica's phase, cluster and node.
void serve_backups(rpc::Dispatcher& dispatcher, host::ReplicaHost& host, rpc::Callers callers,
                   const BackupAnswer& about) {
  const auto serve = [&host, about](const rpc::CallContext& /*context*/, const BackupStep& step,
                                    std::function<void(const BackupAnswer&)> answer) {
    host.submit(command_of(step), [&host, about, answer = std::move(answer)](const Reply& reply) {
      BackupAnswer whole = about;
      whole.reply = reply;
      // Read the feature level only after the backup has frozen the store. The level never falls,
      // so it is then high enough for all data in the backup.
      whole.feature_level = host.feature_level();
      answer(whole);
    });
  };
  dispatcher.serve_late(backup_read, {.callers = callers}, serve);
}

ServerStatus status_from(const ReplicaParts& parts) {
  const host::ServerFlags& server = parts.flags.server;
  const MemberList members = parts.replica->members();
  ServerStatus status{.version = std::string{host::version()},
                      .node = server.node,
                      .phase = static_cast<std::uint32_t>(parts.program.phase),
                      .cluster = parts.flags.cluster,
                      .why_unhealthy = parts.shared.door().health().why.value_or(""),
                      .disk = members.handshake.disk,
                      .state = members.handshake.state,
                      .address = members.handshake.address,
                      .members = members,
                      .committed = members.handshake.list};
  for (const host::Metric& metric : parts.shared.door().metrics()) {
    status.metrics.push_back(
        {.name = metric.label.empty() ? metric.name : metric.name + "{" + metric.label + "}",
         .value = fmt::format("{}", metric.value)});
  }
  for (const auto* const peers : {&server.peers, &server.routes}) {
    for (const host::Peer& peer : *peers) {
      status.peers.push_back({peer.node, host::to_text(peer.rpc)});
    }
  }
  // Read the clock last, because the caller compares it with its own when the answer arrives.
  status.wall_ms = host::wall_ms();
  return status;
}

}  // namespace

void serve_admin_methods(ReplicaParts& parts) {
  // These methods can stop a cluster, or show its members and data. So they need a peer's trust.
  const rpc::Callers callers =
      parts.flags.secret_file.empty() ? rpc::Callers::all : rpc::Callers::trusted;
  serve_members(parts.dispatcher, parts, callers);
  serve_roles(parts.dispatcher, *parts.replica, callers);
  serve_backups(parts.dispatcher, *parts.replica, callers,
                {.phase = static_cast<std::uint32_t>(parts.program.phase),
                 .cluster = parts.flags.cluster,
                 .node = parts.flags.server.node.value});
  parts.dispatcher.serve(
      server_status, {.callers = callers},
      [&parts](const rpc::CallContext&, const rpc::Nothing&) { return status_from(parts); });
}

}  // namespace kv::server
