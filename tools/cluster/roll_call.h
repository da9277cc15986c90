// Waits until each replica has reported once, on its /healthz page, that it can serve. A process
// that listens may not be connected to its peers yet.
#pragma once

#include <functional>
#include <vector>

#include "common/core/ids.h"
#include "common/os/net/event_loop.h"
#include "tools/cluster/replica_process.h"

namespace kv::cluster {

/// Use it from its loop's thread. Replies to earlier requests may arrive until the loop ends.
class RollCall {
 public:
  /// Receives the replicas that have not reported.
  using Done = std::function<void(const std::vector<NodeId>& silent)>;

  using Replicas = std::function<const ReplicaProcess&(NodeId)>;

  RollCall(host::EventLoop& loop, Replicas replicas);
  RollCall(const RollCall&) = delete;
  RollCall& operator=(const RollCall&) = delete;

  /// Calls `done` once: when all have reported, or after `timeout`.
  void begin(const std::vector<NodeId>& nodes, Duration timeout, Done done);
  /// Cancels the call.
  void end();

 private:
  struct Awaited {
    NodeId node;
    bool asked = false;  // and has not answered yet
  };

  void ask_all();
  void on_page(NodeId node, int status);
  void conclude();

  host::EventLoop& loop_;
  const Replicas replicas_;
  host::Alarm round_;
  host::Alarm timeout_;
  std::vector<Awaited> awaited_;
  Done done_;
};

}  // namespace kv::cluster
