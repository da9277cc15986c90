// What the replicas' answers to server.status say about their cluster: members, leader and health.
//
// Replicas may disagree, be silent, or belong to another cluster. Nothing here does I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/os/process/server_flags.h"
#include "replica_server/operator/operator_methods.h"

namespace kv::remote {

using rpc::ServerStatus;

/// The result of asking one address. Its texts are safe to print.
struct Probe {
  std::string address;
  bool is_given = false;                       // by the operator, and not by a member list
  std::shared_ptr<const ServerStatus> status;  // null: no answer
  std::string why_silent;
  bool is_mute = false;  // its port is open, but no answer came in time: it starts, or is frozen
  std::int64_t clock_ahead_ms = 0;  // of the caller's clock, at least
  std::int64_t took_ms = 0;         // the call; so the clock may be further ahead by this time
};

struct MemberView {
  NodeId node;
  std::string address;  // in the member list; may be empty
  MemberStanding standing = MemberStanding::voter;
  bool is_member = false;         // false: it is only invited, or has left
  std::uint64_t listed_disk = 0;  // 0: not known
  Probe probe;
  std::int64_t clock_skew_ms = 0;  // at least so far from the median of those that answer
  bool is_connected = false;       // the replica that gave the list has a connection to it

  bool votes() const { return is_member && standing != MemberStanding::learner; }
  /// It answers on a disk that is no member's.
  bool is_refused() const;
  /// It answers on its own disk.
  bool answers() const { return probe.status && !is_refused(); }
  /// The same, or only the caller can't reach it.
  bool is_alive() const { return probe.status ? !is_refused() : is_connected; }
  /// "node 3 does not answer at …: …", or that its disk is refused.
  std::string why_missing() const;
};

struct ClusterView {
  std::uint32_t phase = 0;  // 0: no replica has answered
  std::string name;
  std::uint64_t id = 0;  // 0: it has none yet
  FeatureLevel feature_level = 0;
  NodeId leader;                    // 0: none
  NodeId lost_leader;               // the others still follow it, but it is missing; 0: none
  std::vector<MemberView> members;  // by number
  std::vector<Probe> others;        // the given addresses that are no member's
  std::vector<Probe> foreign{};     // the replicas of other clusters that have answered

  bool is_known() const { return phase != 0; }
  bool has_leaders() const { return phase >= static_cast<std::uint32_t>(host::Phase::paxos); }
  /// Null if the list does not have it.
  const MemberView* find(NodeId node) const;
  bool is_member(NodeId node) const;
  /// Whether this replica belongs to another cluster.
  bool is_foreign(const ServerStatus& status) const;
  /// leader, follower, member (phase 3), refused or silent.
  std::string_view role_of(const MemberView& member) const;

  /// Fails if no replica has answered.
  Result<> check_known() const;
  /// Fails if fewer than a majority of the voters are alive. `without` does not count as a voter.
  Result<> check_majority(NodeId without = {}) const;
  /// Fails if a replica of another cluster has answered: clients may reach either.
  Result<> check_one_cluster() const;
  /// Fails with the reason why a write would fail.
  Result<> check_writes() const;
};

ClusterView view_of(const std::vector<Probe>& probes);

/// The addresses at which members may answer that have not answered in `probes`.
std::vector<std::string> addresses_to_ask(const std::vector<Probe>& probes);

/// Nothing if the replica lacks it, or if it is no finite number.
std::optional<double> metric_of(const ServerStatus& status, std::string_view name);
/// The sum over all labels of `name`.
double metric_sum_of(const ServerStatus& status, std::string_view name);

struct DeadRole {
  std::string name;
  bool is_killed = false;  // by an operator; otherwise by --fail
};
std::vector<DeadRole> dead_roles_of(const ServerStatus& status);

/// The longest text that is taken from a server.
inline constexpr std::size_t server_text_bytes_max = 600;
/// `text` as one line of UTF-8 that can't control a terminal. Other bytes become `?`.
std::string printable(std::string_view text);
/// The same for all texts that the commands print.
ServerStatus printable(ServerStatus status);

/// "512B", "1.5GiB".
std::string size_text(double bytes);

}  // namespace kv::remote
