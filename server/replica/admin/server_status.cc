#include "server/replica/admin/server_status.h"

#include <fmt/format.h>

#include <utility>

#include "common/os/clock.h"
#include "common/os/process/version.h"

namespace kv::rpc {
namespace {

ServerStatus status_from(const StatusSources& sources) {
  const host::ServerFlags& server = sources.flags.server;
  const MemberList members = sources.replica.members();
  ServerStatus status{.version = std::string{host::version()},
                      .node = server.node,
                      .phase = static_cast<std::uint32_t>(sources.phase),
                      .cluster = sources.flags.cluster,
                      .why_unhealthy = sources.why_unhealthy().value_or(""),
                      .disk = members.introduction.disk,
                      .standing = members.introduction.standing,
                      .address = members.introduction.address,
                      .members = members,
                      .committed = members.introduction.list};
  for (const host::Metric& metric : sources.metrics()) {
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

void serve_status(Dispatcher& dispatcher, Callers callers, StatusSources sources) {
  dispatcher.serve(server_status, {.callers = callers},
                   [sources = std::move(sources)](const CallContext&, const Nothing&) {
                     return status_from(sources);
                   });
}

}  // namespace kv::rpc
