// One client with a front door of its own, whose scripts meet plain puts at all nodes. It counts
// what the door sends for each script, so its verdicts hold under any fault and at any speed.
//
//   a_script_reads_its_own_replica   however many keys it follows, it needs few read barriers
//   a_reading_script_never_loses     no write makes it run again
//   a_writing_script_gets_its_turn   puts overtake it only a few times, however its keys sort
#pragma once

#include <cstdint>
#include <string>

#include "common/sim/dialects/doors.h"

namespace kv::commands_sim {

class ScriptTrials {
 public:
  /// `world` and `doors` must outlive it. Its trials begin within `duration`.
  ScriptTrials(sim::World& world, Doors& doors, std::uint32_t nodes, Duration duration);

 private:
  void begin_trial();
  void put_on(NodeId node, int trial);
  void see(const Command& command, const Reply& reply);

  sim::World& world_;
  Doors& doors_;
  Random random_;
  const std::uint32_t nodes_;
  const Duration duration_;
  Doors::Connection& connection_;

  int trials_ended_ = 0;
  /// A failed script may leave its reservation behind, and the next one must wait for its end. A
  /// restarted host does not know of it, so puts pass meanwhile. They don't count as losses.
  Instant reserved_until_{};
  // Of the current trial.
  bool writes_ = false;
  int puts_ = 0;
  int reads_ = 0;  // since its last update
  int losses_ = 0;
};

}  // namespace kv::commands_sim
