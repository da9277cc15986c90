// Probes a replica on a separate thread, and reports the replica's health to the front door (the
// client ports) and to the peers. health_rules.h has the rules.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

#include "common/core/mutex.h"
#include "common/kv/server_health.h"
#include "common/replica/threads/replica_host.h"
#include "server/front_door.h"
#include "server/replica/health/health_history.h"
#include "server/replica/health/health_rules.h"
#include "server/replica/health/sentinel_rules.h"
#include "server/replica/health/ticker.h"
#include "server/replica/peers/peer_transport.h"
#include "server/replica/peers/peer_watch.h"

namespace kv::server {

/// Call start() and stop() from one thread. Destroy the watch only after the host has stopped.
class HealthWatch {
 public:
  static constexpr Duration look_interval = std::chrono::milliseconds{100};
  static constexpr Duration first_contact_timeout = std::chrono::milliseconds{500};

  /// The referenced objects must exist until the last call of the watch.
  struct Sources {
    host::ReplicaHost& host;
    const RpcPeerTransport& transport;
    const PeerWatch& peers;
    std::optional<std::size_t> lag_gauge;  // the index of `lag_entries` among the host's gauges
    /// The watch stores this replica's problem here, and the transport reports it to the peers.
    std::atomic<PeerTrouble>& trouble;
    PeerNotice notice;
    std::function<void(const RespReport&)> send_to_peers = [](const RespReport&) {};
  };

  explicit HealthWatch(Sources sources) : sources_(std::move(sources)) {}

  /// Call start() before `door` starts, so that the first Sentinel client learns of the peers. If
  /// `door` has a Redis port, the call waits up to first_contact_timeout for the peers. `door` must
  /// exist until stop().
  void start(FrontDoor& door);
  /// Stops the watch's thread. From then on, health() reports the replica as unhealthy.
  void stop();

  /// Any thread may call this. It waits for neither the disk nor the network.
  ServerHealth health() const { return health_of(setup(), signs()); }

 private:
  const ReplicaSetup& setup() const { return sources_.peers.setup(); }
  HealthSigns signs() const;
  void probe();
  void publish(FrontDoor& door);
  void guide_clients(FrontDoor& door, const HealthSigns& seen);

  const Sources sources_;
  std::atomic<bool> stopping_{false};
  mutable Mutex mutex_;
  HealthHistory history_ QUINTET_GUARDED_BY(mutex_);
  // While the watch's thread runs, only that thread uses these:
  Dismissals dismissals_;
  SentinelRules sentinel_rules_;
  RespReport resp_;
  Ticker ticker_;
};

}  // namespace kv::server
