// Asks a replica of this process to end one of its roles, or to restart it.
#pragma once

#include <string>

#include "tools/cluster/cluster.h"
#include "tools/cluster/control/local_calls.h"

namespace kv::cluster {

/// Use it from its loop's thread. Destroy it after the loop has ended.
class RoleCalls {
 public:
  explicit RoleCalls(Cluster& cluster) : cluster_(cluster), calls_(cluster) {}

  /// Calls `done` when the replica has answered, or with the reason why it can't.
  void change(NodeId node, const std::string& role, bool kills, const Cluster::Done& done);

 private:
  Result<std::string> address_of(NodeId node) const;

  Cluster& cluster_;
  LocalCalls calls_;
};

}  // namespace kv::cluster
