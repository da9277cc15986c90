#include "server/replica/replica_metrics.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/replica/operator/operator_methods.h"

namespace kv::server {
namespace {

using host::Counter;
using host::Metric;
using host::ReplicaCounts;
using Kind = host::Metric::Kind;

void add(std::vector<Metric>& page, Kind kind, const char* name, const char* help, auto value,
         std::string label = {}) {
  page.push_back({kind, name, help, std::move(label), static_cast<double>(value)});
}

void add_work(const host::ReplicaHost& host, std::vector<Metric>& page) {
  const ReplicaCounts& counts = host.counts();
  add(page, Kind::counter, "replica_requests_total", "Client requests that the replica accepted",
      counts.requests.read());
  add(page, Kind::counter, "replica_refused_total",
      "Client requests that the replica refused on arrival", counts.refused.load());
  for (std::size_t i = 0; i < ReplicaCounts::statuses; ++i) {
    add(page, Kind::counter, "replica_answers_total", "Answers to accepted requests",
        counts.answers[i].read(),
        "status=\"" + std::string{name_of(static_cast<Status>(i))} + "\"");
  }
  add(page, Kind::counter, "records_total", "Records passed to the journal for writing",
      counts.records.read());
  add(page, Kind::counter, "record_bytes_total", "Bytes of the records passed to the journal",
      counts.record_bytes.read());
  add(page, Kind::counter, "syncs_total", "Batches of records made durable", host.syncs());
  host.sync_times().append_to(page);
  add(page, Kind::gauge, "slow_sync_seconds",
      "The median duration of the last three disk syncs, if it is above 0.1 s; otherwise 0",
      std::chrono::duration<double>{host.ailments().usual_sync}.count());
  const host::VolumeNeed need = host.ailments().volume;
  add(page, Kind::gauge, "disk_needed_bytes",
      "The disk space that the replica needs for its present data", need.bytes);
  add(page, Kind::gauge, "disk_missing_bytes",
      "How much of the needed disk space the volume or its quota lacks", need.missing_bytes);
  add(page, Kind::counter, "snapshots_total", "Snapshots finished", counts.snapshots.read());
  add(page, Kind::counter, "messages_dropped_total",
      "Peers' messages dropped because the inbox was full", counts.messages_dropped.read());
  add(page, Kind::gauge, "requests_open", "Accepted requests that are not answered yet",
      counts.requests_open.read());
  add(page, Kind::gauge, "requests_waiting",
      "Accepted requests that are not yet passed to the replication protocol",
      counts.requests_waiting.read());
  add(page, Kind::counter, "writes_overloaded_total",
      "Writes refused because the cluster was overloaded", counts.writes_overloaded.read());
  add(page, Kind::gauge, "batches_withheld",
      "Batches of messages and answers that wait until their records are durable",
      counts.batches_withheld.read());
}

void add_peers(const ReplicaCounts& counts, const std::vector<NodeId>& peers,
               std::vector<Metric>& page) {
  using Peer = ReplicaCounts::Peer;
  constexpr struct {
    const char* name;
    const char* help;
    Counter Peer::* of;
  } rows[] = {
      {"messages_sent_total", "Messages to peers", &Peer::messages_sent},
      {"messages_received_total", "Messages from peers", &Peer::messages_received},
      {"message_bytes_sent_total", "Bytes of messages to peers", &Peer::bytes_sent},
      {"message_bytes_received_total", "Bytes of messages from peers", &Peer::bytes_received}};
  for (const auto& row : rows) {
    for (const NodeId peer : peers) {
      if (peer.value < ReplicaCounts::nodes_max) {
        add(page, Kind::counter, row.name, row.help, (counts.peers[peer.value].*row.of).read(),
            "peer=\"" + std::to_string(peer.value) + "\"");
      }
    }
  }
}

void add_roles(const host::ReplicaHost& host, std::vector<Metric>& page) {
  for (const host::ReplicaHost::RoleState& role : host.roles()) {
    const RoleDown down = role.is_killed      ? RoleDown::by_operator
                          : role.failures > 0 ? RoleDown::by_failure
                                              : RoleDown::no;
    add(page, Kind::gauge, "role_down",
        "0 if this role runs, 1 if --fail has stopped it, 2 if an operator has stopped it",
        static_cast<std::uint64_t>(down), "role=\"" + role.name + "\"");
  }
}

}  // namespace

void append_replica_metrics(const host::ReplicaHost& host,
                            const std::vector<host::ReplicaGauge>& gauges,
                            const host::PeerTransport& transport, const std::vector<NodeId>& peers,
                            std::vector<host::Metric>& metrics) {
  add_work(host, metrics);
  add_roles(host, metrics);
  add_peers(host.counts(), peers, metrics);
  for (const NodeId peer : peers) {
    add(metrics, Kind::gauge, "peer_connected", "Whether messages to a peer are likely to arrive",
        transport.connected(peer) ? 1 : 0, "peer=\"" + std::to_string(peer.value) + "\"");
  }
  const MemberList members = host.members();
  add(metrics, Kind::gauge, "feature_level", "The cluster's feature level", members.feature_level);
  add(metrics, Kind::gauge, "feature_level_max",
      "The highest feature level that this program supports", members.handshake.feature_level_max);
  add(metrics, Kind::gauge, "disk_refused",
      "1 if this replica is not a member: its disk was refused, or its node was removed or is not "
      "added yet",
      members.handshake.state == DiskMemberState::waiting ? 1 : 0);
  for (std::size_t i = 0; i < gauges.size(); ++i) {
    metrics.push_back({Kind::gauge, gauges[i].name, gauges[i].help, {}, host.gauge(i)});
  }
}

std::optional<std::size_t> lag_gauge_among(const std::vector<host::ReplicaGauge>& gauges) {
  const auto found = std::ranges::find(gauges, "lag_entries", &host::ReplicaGauge::name);
  if (found == gauges.end()) {
    return std::nullopt;
  }
  return static_cast<std::size_t>(found - gauges.begin());
}

void append_store_metrics(bool is_full, Duration skew, std::vector<host::Metric>& metrics) {
  add(metrics, Kind::gauge, "store_full", "Whether --memory-max refuses writes", is_full ? 1 : 0);
  add(metrics, Kind::gauge, "clock_skew_seconds",
      "How far this machine's clock is ahead of the median of the members' clocks",
      std::chrono::duration<double>{skew}.count());
}

}  // namespace kv::server
