// Clients that count by scripts while a replica's memory is damaged, one at each node.
//
// A script's write is guarded by revisions. Those differ at a replica that has missed a write, so
// it gets other results, also for keys that are whole. The replicas notice that within a fraction
// of a second, in which the other clients may well be idle.
//
//   an_acknowledged_increment_counts_once
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "common/sim/dialects/doors.h"

namespace kv::commands_sim {

class Counters {
 public:
  /// `world` and `doors` must outlive it. Without a `damage` fault, it does nothing.
  Counters(sim::World& world, Doors& doors, const sim::Scenario& scenario);

 private:
  /// Only one client writes the key.
  struct Counter {
    Doors::Connection* connection = nullptr;
    std::string key;
    Instant until;
    std::uint64_t least = 0;  // the last answer
    std::uint64_t most = 0;   // the increments that may have taken effect
  };

  void increment(Counter& counter);
  void hear(Counter& counter, const Answer& answer);

  sim::World& world_;
  Doors& doors_;
  Random random_;
  std::deque<Counter> counters_;
};

}  // namespace kv::commands_sim
