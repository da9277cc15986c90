// Decides what a replica tells Sentinel's clients about the other replicas, and when those clients
// must move to another one. The class does no I/O and reads no clock.
//
// A client may use any replica as its master, and may listen for switches at any other replica. So
// every replica publishes a switch for each replica that stops accepting writes. All replicas name
// the same successor: the lowest node that accepts writes. A replica that hears from no such node
// guesses the successor from its peers' last reports.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/server_health.h"
#include "server/replica/diagnosis.h"
#include "server/replica/health/health_rules.h"

namespace kv::server {

/// Use it from one thread.
class SentinelRules {
 public:
  /// A switch is due when a replica has accepted no writes for this time, while another replica
  /// did. Without the delay, every election would cause switches: reports arrive up to one poll
  /// late, so some replicas seem to recover later than others.
  static constexpr Duration switch_delay = std::chrono::milliseconds{500};
  /// The delay of a switch for a peer that has accepted no writes since this replica started.
  /// Clients may have used that peer earlier, but it may also just be starting.
  static constexpr Duration first_switch_delay = std::chrono::seconds{3};

  struct Verdict {
    SentinelView view;
    std::vector<MasterSwitch> switches;
  };

  /// Call it several times within switch_delay. `takes_writes` says whether this replica accepts
  /// writes.
  Verdict look(const ReplicaSetup& setup, const HealthSigns& signs, bool takes_writes);

 private:
  struct Watched {
    RespAddress address{};  // the replica's last known Redis address
    /// How long to wait before telling this replica's clients to switch to another master. Zero if
    /// the clients were already told, or if the replica had no clients.
    Duration delay{};
    Instant switch_at = never;
    bool is_down = false;  // a switch was published, and the replica has not recovered
  };
  using Others = std::map<NodeId, OtherReplica>;
  using Successors = std::vector<std::optional<RespAddress>>;

  void watch_new_replicas(const HealthSigns& signs, const Others& others);
  void repeat_if_due(const HealthSigns& signs, const Successors& known, Verdict& verdict);

  std::map<NodeId, Watched> watched_;  // includes this replica
  bool has_looked_ = false;
  Instant repeat_at_ = never;
  /// The replica that the last master switch told clients to leave.
  std::optional<RespAddress> last_from_;
};

}  // namespace kv::server
