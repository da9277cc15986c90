// Decides what a replica tells Sentinel's clients about the other replicas, and when they must
// move. It is told everything, including the time.
//
// Any replica may be a client's master, and a client may listen at any other. So each replica
// publishes a switch for each replica that stops taking writes. All name the same successor: the
// lowest node that takes writes. A replica that hears none guesses from the last reports.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/server_health.h"
#include "replica_server/diagnosis.h"
#include "replica_server/health/health_rules.h"

namespace kv::rpc {

/// Use it from one thread.
class SentinelRules {
 public:
  /// A switch is due when a replica has taken no writes for so long, while another did. Reports
  /// are a poll late, so all replicas seem to recover from an election at different times.
  static constexpr Duration switch_delay = std::chrono::milliseconds{500};
  /// The same for a peer that has taken none since this replica began. Clients may have used it
  /// before that, but it may also just be starting.
  static constexpr Duration first_switch_delay = std::chrono::seconds{3};

  struct Verdict {
    SentinelView view;
    std::vector<MasterSwitch> switches;
  };

  /// Call it several times within switch_delay. `takes_writes` is about this replica.
  Verdict look(const ReplicaSetup& setup, const HealthSigns& signs, bool takes_writes);

 private:
  struct Watched {
    RespAddress address{};  // the last one that was known
    Duration delay{};       // zero: its clients were told to move, or it had none
    Instant switch_at = never;
    bool is_down = false;  // since its switch
  };
  using Others = std::map<NodeId, OtherReplica>;
  using Successors = std::vector<std::optional<RespAddress>>;

  void watch_new_replicas(const HealthSigns& signs, const Others& others);
  void repeat_if_due(const HealthSigns& signs, const Successors& known, Verdict& verdict);

  std::map<NodeId, Watched> watched_;  // with this replica
  bool has_looked_ = false;
  Instant repeat_at_ = never;
  std::optional<RespAddress> last_from_;  // of the last switch
};

}  // namespace kv::rpc
