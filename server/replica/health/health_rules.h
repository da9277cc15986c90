// Decides whether a replica is healthy, which requests it offers to serve, and when it closes its
// clients' connections. These rules do no I/O and read no clock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/core/time.h"
#include "common/kv/server_health.h"
#include "common/replica/members/members.h"
#include "server/replica/diagnosis.h"
#include "server/replica/health/health_history.h"
#include "server/replica/peers/peer_contact.h"

namespace kv::server {

/// Everything that is known about a replica's health at one moment.
struct HealthSigns {
  Instant now{};
  bool stopping = false;
  bool serving = false;  // the result of ReplicaHost::healthy()
  std::optional<std::string> why_no_space;
  host::Outage outage;
  MemberList members;
  PeerContacts contacts;
  HealthHistory::Summary history;
  std::uint64_t lag_entries = 0;
  host::Ailments ailments{};
};

/// Returns how long a round trip to a majority counts as recent. A disk counts as hung after the
/// same time without progress. A replica is out of service after twice that time without a round
/// trip, if another replica is healthy. With slow disks, each of these limits grows by the duration
/// of two syncs.
constexpr Duration recent_max(const ReplicaSetup& setup) {
  return setup.silence_max * 3 / 2;
}

/// Returns the replica's health. The result ignores whether the store is full: the front door (the
/// code that serves the client ports) checks that itself.
ServerHealth health_of(const ReplicaSetup& setup, const HealthSigns& signs);
/// Returns the trouble that this replica reports to its peers.
PeerTrouble trouble_of(const ReplicaSetup& setup, const HealthSigns& signs);

/// Decides when a replica that can't serve closes its clients' connections. The first dismissal
/// closes all connections. Clients that connect later stay for a while, so that they can read the
/// reason.
class Dismissals {
 public:
  /// The wait before the first dismissal. It lets a client that has just discovered this replica
  /// finish connecting.
  static constexpr Duration delay = std::chrono::milliseconds{100};
  static constexpr Duration interval = std::chrono::seconds{5};
  enum class Whom : std::uint8_t {
    nobody,
    all,
    earlier,  // the clients that were already connected at the last dismissal
  };

  Whom due(Instant now, const ServerHealth& health);

 private:
  bool has_served_ = false;  // the replica has served since the last dismissal
  Instant begins_at_ = never;
  Instant next_at_{};
};

}  // namespace kv::server
