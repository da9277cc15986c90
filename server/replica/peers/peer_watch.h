// Watches a replica's peers on a separate thread, and reports each problem once when it begins and
// once when it ends. The watch also gives the host the reason for refusing clients.
#pragma once

#include <atomic>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "common/replica/threads/replica_host.h"
#include "server/replica/diagnosis.h"
#include "server/replica/health/health_history.h"
#include "server/replica/health/ticker.h"
#include "server/replica/peers/peer_transport.h"
#include "server/replica/second_cluster.h"

namespace kv::server {

/// Call start() and stop() from one thread.
class PeerWatch {
 public:
  /// Called on the watch's thread.
  using OnAdvice = std::function<void(const Advice&)>;

  static constexpr Duration look_interval = std::chrono::milliseconds{100};
  /// A gap this long between two checks means that this process was paused. Its peers then seem
  /// silent although they may be fine, so they get `resume_grace` to answer.
  static constexpr Duration pause_min = HealthHistory::pause_min;
  static constexpr Duration resume_grace = std::chrono::milliseconds{300};
  /// The most open problems that the watch remembers as reported. At this limit it forgets them
  /// all, and reports them again.
  static constexpr std::size_t told_max = 1024;

  /// `transport` and `guard` must outlive the watch. The watch's thread also writes the guard's
  /// addresses to the disk.
  PeerWatch(ReplicaSetup setup, const RpcPeerTransport& transport, SecondClusterGuard& guard,
            OnAdvice on_advice)
      : setup_(std::move(setup)),
        transport_(transport),
        guard_(guard),
        on_advice_(std::move(on_advice)) {}
  PeerWatch(const PeerWatch&) = delete;
  PeerWatch& operator=(const PeerWatch&) = delete;
  ~PeerWatch() { stop(); }

  /// Starts the thread, which reports the advice in `first` at its first check. `host` must exist
  /// until stop().
  void start(const host::ReplicaHost& host, std::vector<Advice> first);
  void stop();

  /// Implements ReplicaHost::Options::outage, and any thread may call it. While the watch is not
  /// running, only the SecondClusterGuard can cause an outage.
  host::Outage outage(const MemberList& members) const;
  /// Returns the time after the replica's start from which outage() can report missing peers, plus
  /// a margin. Until then, the peers have time to answer.
  Duration judges_after() const { return setup_.silence_max + pause_min; }
  const ReplicaSetup& setup() const { return setup_; }

 private:
  void look(const host::ReplicaHost& host);
  void report_if_new(const Advice& advice);
  bool may_judge(Instant now) const;

  const ReplicaSetup setup_;
  const RpcPeerTransport& transport_;
  SecondClusterGuard& guard_;
  const OnAdvice on_advice_;
  std::atomic<Instant> looked_at_{Instant{}};
  std::atomic<Instant> judges_from_{never};
  /// The subjects and kinds that were reported. Only the watch's thread uses this set.
  std::set<std::pair<std::string, std::string>> told_;
  Ticker ticker_;
};

}  // namespace kv::server
