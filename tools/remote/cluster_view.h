// Combines the replicas' answers to server.status into one view of their cluster: members, leader
// and health.
//
// Replicas may disagree, be silent, or belong to another cluster. Nothing here does I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/core/result.h"
#include "common/os/process/server_flags.h"
#include "server/replica/operator/operator_methods.h"

namespace kv::remote {

using server::ServerStatus;

/// The result of asking one address for its status. Its texts are safe to print.
struct Probe {
  std::string address;
  /// The address comes from the operator, and not from a member list.
  bool is_given = false;
  std::shared_ptr<const ServerStatus> status;  // null: no answer
  std::string why_silent;
  /// The port is open, but no answer came in time. The process is starting, or is frozen.
  bool is_mute = false;
  /// The replica's clock is ahead of the caller's clock by at least this time.
  std::int64_t clock_ahead_ms = 0;
  /// The duration of the call. The replica's clock may be further ahead by up to this time.
  std::int64_t took_ms = 0;
};

struct MemberView {
  NodeId node;
  std::string address;  // the address in the member list; may be empty
  MemberState state = MemberState::voter;
  bool is_member = false;         // false if the node is still being added, or has left
  std::uint64_t listed_disk = 0;  // the disk ID in the member list; 0 if it is unknown
  Probe probe;
  /// The member's clock is at least this far from the median clock of the members that answer.
  std::int64_t clock_skew_ms = 0;
  /// The replica that supplied the member list has a connection to this member.
  bool is_connected = false;

  bool votes() const { return is_member && state != MemberState::learner; }
  /// Whether the node answers, but the cluster does not accept its data directory: the directory is
  /// new, or its disk ID differs from the one in the member list.
  bool is_refused() const;
  /// Whether the node answers, and has the disk ID that the member list has for it.
  bool answers() const { return probe.status && !is_refused(); }
  /// Whether the node answers(), or is out of the caller's reach but connected to the cluster.
  bool is_alive() const { return probe.status ? !is_refused() : is_connected; }
  /// Returns a sentence such as "node 3 does not answer at …: …", or one which says that the node's
  /// disk is refused.
  std::string why_missing() const;
};

struct ClusterView {
  std::uint32_t phase = 0;  // 0: no replica has answered
  std::string name;
  std::uint64_t id = 0;  // 0: the cluster has no ID yet
  /// A replica at a given address belongs to this cluster: it has the cluster's ID, or it votes in
  /// a cluster that has no ID yet. Otherwise a wrong --peers may have led to this cluster.
  bool is_given = false;
  FeatureLevel feature_level = 0;
  NodeId leader;  // 0 if there is no leader
  /// A leader that is missing, although the other members still follow it. 0 if there is none.
  NodeId lost_leader;
  std::vector<MemberView> members;  // sorted by node number
  std::vector<Probe> others;        // the given addresses that belong to no member
  std::vector<Probe> foreign{};     // the replicas of other clusters that have answered

  bool is_known() const { return phase != 0; }
  bool has_leaders() const { return phase >= std::to_underlying(host::Phase::paxos); }
  /// Returns null if the node is not in the member list.
  const MemberView* find(NodeId node) const;
  bool is_member(NodeId node) const;
  /// Whether this replica belongs to another cluster.
  bool is_foreign(const ServerStatus& status) const;
  /// Returns "leader", "follower", "member" (in phase 3), "refused" or "silent".
  std::string_view role_of(const MemberView& member) const;

  /// Fails if no replica has answered.
  Result<> check_known() const;
  /// Fails if fewer than a majority of the voters are alive. The node `without` does not count as a
  /// voter.
  Result<> check_majority(NodeId without = {}) const;
  /// Fails if a replica of another cluster has answered, because clients may then reach the wrong
  /// cluster.
  Result<> check_one_cluster() const;
  /// Fails if a founder of phase 3 waits for another founder, whose directory is empty or refused.
  /// No change of the members can end that wait.
  Result<> check_founders() const;
  /// Fails with the reason why a write would fail.
  Result<> check_writes() const;
};

ClusterView view_of(const std::vector<Probe>& probes);

/// Returns the known addresses of the members that have not answered in `probes`.
std::vector<std::string> addresses_to_ask(const std::vector<Probe>& probes);

/// Returns nothing if the replica lacks the metric, or if its value is not a finite number.
std::optional<double> metric_of(const ServerStatus& status, std::string_view name);
/// Returns the sum of the metric `name` over all its labels.
double metric_sum_of(const ServerStatus& status, std::string_view name);

struct DeadRole {
  std::string name;
  bool is_killed = false;  // true if an operator has killed it, false if --fail has
};
std::vector<DeadRole> dead_roles_of(const ServerStatus& status);

/// A longer text from a server is cut to this length.
inline constexpr std::size_t server_text_bytes_max = 600;
/// Returns `text` as one line of UTF-8 that can't control a terminal. Control characters and
/// invalid bytes are escaped.
std::string printable(std::string_view text);
/// Applies printable() to each text of the status that the commands print.
ServerStatus printable(ServerStatus status);

/// Formats a size for people, such as "512B" or "1.5GiB".
std::string size_text(double bytes);

/// Whether a server with these methods is a replica, and not a single store. Its hello can't tell:
/// a cluster's name may have as many bytes as a single store's random name.
bool is_replica(const rpc::MethodList& list);

}  // namespace kv::remote
