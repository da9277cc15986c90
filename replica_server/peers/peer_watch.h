// Watches a replica's peers on a thread of its own. It tells each trouble once, and tells its end.
// It also gives the host the reason for refusing clients.
#pragma once

#include <atomic>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "common/replica/threads/replica_host.h"
#include "replica_server/diagnosis.h"
#include "replica_server/health/health_history.h"
#include "replica_server/health/ticker.h"
#include "replica_server/peers/peer_transport.h"
#include "replica_server/second_cluster.h"

namespace kv::rpc {

/// Call start() and stop() from one thread.
class PeerWatch {
 public:
  /// Called on the watch's thread.
  using Tell = std::function<void(const Advice&)>;

  static constexpr Duration look_interval = std::chrono::milliseconds{100};
  /// A longer gap between two looks means that this process was paused. Its peers only seem silent
  /// then, so they get `resume_grace` to answer.
  static constexpr Duration pause_least = HealthHistory::pause_least;
  static constexpr Duration resume_grace = std::chrono::milliseconds{300};
  /// Of troubles that were told and have not ended. Beyond it they are told again.
  static constexpr std::size_t told_max = 1024;

  /// `transport` and `guard` must outlive the watch. It persists the guard's addresses.
  PeerWatch(ReplicaSetup setup, const RpcPeerTransport& transport, SecondClusterGuard& guard,
            Tell tell)
      : setup_(std::move(setup)), transport_(transport), guard_(guard), tell_(std::move(tell)) {}
  PeerWatch(const PeerWatch&) = delete;
  PeerWatch& operator=(const PeerWatch&) = delete;
  ~PeerWatch() { stop(); }

  /// `first` is told at the first look. `host` must exist until stop().
  void start(const host::ReplicaHost& host, std::vector<Advice> first);
  void stop();

  /// For ReplicaHost::Options. Any thread. Only the guard's reason unless the watch runs.
  host::Outage outage(const MemberList& members) const;
  /// How long after the replica's start outage() can tell, with some reserve.
  Duration judges_after() const { return setup_.silence_max + pause_least; }
  const ReplicaSetup& setup() const { return setup_; }

 private:
  void look(const host::ReplicaHost& host);
  void tell_if_new(const Advice& advice);
  bool may_judge(Instant now) const;

  const ReplicaSetup setup_;
  const RpcPeerTransport& transport_;
  SecondClusterGuard& guard_;
  const Tell tell_;
  std::atomic<Instant> looked_at_{Instant{}};
  std::atomic<Instant> judges_from_{never};
  std::set<std::pair<std::string, std::string>> told_;  // subjects and kinds; the thread's own
  Ticker ticker_;
};

}  // namespace kv::rpc
