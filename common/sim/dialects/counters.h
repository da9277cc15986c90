// Clients that increment counters by scripts while a replica's memory is damaged. Each node has one
// such client.
//
// A script's write takes effect only if the keys still have the revisions that the script read. A
// replica that has missed a write has different revisions from its peers. So scripts can get
// different results there, even for undamaged keys. The replicas notice the damage within a
// fraction of a second. The other clients may be idle during that short time, so these clients make
// sure that scripts run then.
//
// The invariant is an_acknowledged_increment_counts_once.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "common/sim/dialects/doors.h"

namespace kv::dialects_sim {

class Counters {
 public:
  /// `world` and `doors` must outlive this object. The clients do nothing unless the scenario has a
  /// `damage` fault.
  Counters(sim::World& world, Doors& doors, const sim::Scenario& scenario);

 private:
  /// A key that only one client writes.
  struct Counter {
    Doors::Connection* connection = nullptr;
    std::string key;
    Instant until;
    std::uint64_t least = 0;  // the counter's value in the last answer
    std::uint64_t most = 0;   // the number of increments that may have taken effect
  };

  void increment(Counter& counter);
  void on_answer(Counter& counter, const Answer& answer);

  sim::World& world_;
  Doors& doors_;
  Random random_;
  std::deque<Counter> counters_;
};

}  // namespace kv::dialects_sim
