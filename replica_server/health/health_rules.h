// Decides whether a replica is healthy, what it offers to clients, and when it closes their
// connections. It is told everything, including the time.
#pragma once

#include <cstdint>
#include <string>

#include "common/core/time.h"
#include "common/kv/server_health.h"
#include "common/replica/members/members.h"
#include "common/replica/threads/replica_host.h"
#include "replica_server/diagnosis.h"
#include "replica_server/health/health_history.h"
#include "replica_server/peers/peer_contact.h"

namespace kv::rpc {

/// All that is known about a replica at one moment.
struct HealthSigns {
  Instant now{};
  bool stopping = false;
  bool serving = false;      // as ReplicaHost::healthy()
  std::string why_no_space;  // empty: the disk has space
  host::Outage outage;
  MemberList members;
  PeerContacts contacts;
  HealthHistory::Summary history;
  std::uint64_t lag_entries = 0;
  host::Ailments ailments{};
};

/// A round trip is recent for so long, and a disk hangs after so long without progress. A replica
/// is out after twice that time without a round trip, if another replica is healthy. Slow disks add
/// two of their syncs to each of these times.
constexpr Duration recent_max(const ReplicaSetup& setup) {
  return setup.silence_max * 3 / 2;
}

/// It does not know whether the store is full: the front door adds that.
ServerHealth health_of(const ReplicaSetup& setup, const HealthSigns& signs);
/// What this replica tells its peers.
PeerTrouble trouble_of(const ReplicaSetup& setup, const HealthSigns& signs);

/// Whose connections a replica closes. At first it closes all. Clients that come later get time to
/// read the reason.
class Dismissals {
 public:
  /// Before the first dismissal. A client that has just discovered this replica connects meanwhile.
  static constexpr Duration delay = std::chrono::milliseconds{100};
  static constexpr Duration interval = std::chrono::seconds{5};
  enum class Whom : std::uint8_t {
    nobody,
    all,
    earlier,  // those that were connected at the last dismissal
  };

  Whom due(Instant now, const ServerHealth& health);

 private:
  bool has_served_ = false;  // since the last dismissal
  Instant begins_at_ = never;
  Instant next_at_{};
};

}  // namespace kv::rpc
