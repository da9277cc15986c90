// The fault `flood`: clients offer a cluster more writes than it can take.
//
// During the first quarter of the fault, a few clients measure the cluster's capacity. Then writes
// arrive at a multiple of that rate, whatever the answers are. No two writes in flight have the
// same key, and no write is retried. The run fails unless the cluster does what
// docs/operations/ailing.md promises.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "common/sim/scenario/scenario.h"
#include "common/sim/world.h"

namespace kv::sim {

/// The client number that a flood's events have as their target.
inline constexpr std::uint32_t flood_client = 0x7ffffc;

class Flood {
 public:
  /// Starts sending the flood's writes. `fault.lasts` must be set. `nodes` is the size of the
  /// cluster. The writes are spread evenly over `fault.nodes` consecutive nodes, beginning with
  /// node `first`; after the cluster's last node comes node 1. `has_leader` says whether the
  /// protocol has a leader, and so must meet stricter limits. `world` must outlive this object.
  Flood(World& world, const Fault& fault, NodeId first, std::uint32_t nodes, bool has_leader);

  void handle(const Event& event);
  /// True once the flood's checks have passed or failed. Also true if the flood was abandoned
  /// because the cluster is so fast that overloading it would take hours.
  bool is_over() const { return is_over_; }

 private:
  void send_write();
  void on_answer(const Told& told);
  void judge();
  void fail(const char* invariant, const std::string& detail);

  World& world_;
  const Fault fault_;
  const NodeId first_;
  const std::uint32_t nodes_;
  const bool has_leader_;
  const Instant begins_;
  const Instant overload_begins_;
  const Instant ends_;

  Command write_;
  std::uint64_t sent_ = 0;
  std::map<RequestId, std::uint32_t> open_;  // the unanswered writes, with their keys
  std::deque<std::uint32_t> free_keys_;
  std::uint32_t keys_ = 0;
  RequestId probe_{};  // the latest write that tests for recovery after the overload

  std::uint64_t measured_ = 0;  // successes before the overload
  std::uint64_t served_ = 0;    // successes in the last two thirds of the overload
  std::uint64_t offered_ = 0;   // writes sent during the overload
  std::uint64_t unknown_ = 0;
  bool has_recovered_ = false;
  bool is_over_ = false;
};

}  // namespace kv::sim
