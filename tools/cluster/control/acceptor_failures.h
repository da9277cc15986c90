// The random failures of diskless acceptors in `quintet run`: one acceptor at a time.
//
// A diskless acceptor recovers only from a majority that has its memory. With --fail each replica
// draws its times alone, so sooner or later too many forget at once, and the cluster is lost. Here
// an acceptor fails only after all replicas have reported that theirs has its memory, however long
// that takes. So the failures also pause while a person keeps a node, role or link down.
#pragma once

#include <chrono>
#include <cstdint>

#include "common/core/random.h"
#include "tools/cluster/cluster.h"
#include "tools/cluster/control/local_calls.h"

namespace kv::cluster {

/// Use it from its loop's thread. Destroy it after the loop has ended.
class AcceptorFailures {
 public:
  /// In a smaller cluster, the other acceptors are no majority.
  static constexpr std::uint32_t replicas_min = 3;
  static constexpr Duration interval_min = std::chrono::seconds{1};
  static constexpr Duration interval_max = std::chrono::seconds{4};
  static constexpr std::uint32_t down_ms_min = 200;
  static constexpr std::uint32_t down_ms_max = 800;

  /// Starts the failures. The cluster must have at least replicas_min replicas.
  AcceptorFailures(Cluster& cluster, std::uint64_t seed);

 private:
  void draw_victim();
  void end_turn(const Result<>& outcome);
  void try_failure();

  Cluster& cluster_;
  Random random_;
  NodeId victim_;
  host::Alarm turn_;
  LocalCalls calls_;
};

}  // namespace kv::cluster
