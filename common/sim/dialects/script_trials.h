// One client with its own front door, whose scripts compete with plain puts at all nodes. The
// client counts the commands that the door sends for each script, and measures no time. So its
// verdicts hold under any fault and at any speed. The invariants are:
//
//   a_script_reads_its_own_replica
//     A script needs few read barriers, however many keys it follows.
//   a_reading_script_never_loses
//     No write makes a script run again that only reads.
//   a_writing_script_gets_its_turn
//     Puts overtake a writing script only a few times, in whatever order its keys sort.
#pragma once

#include <cstdint>
#include <string>

#include "common/sim/dialects/doors.h"

namespace kv::commands_sim {

class ScriptTrials {
 public:
  /// `world` and `doors` must outlive this object. The trials begin within `duration`.
  ScriptTrials(sim::World& world, Doors& doors, std::uint32_t nodes, Duration duration);

 private:
  void begin_trial();
  void keep_putting(NodeId node, int trial);
  void observe(const Command& command, const Reply& reply);

  sim::World& world_;
  Doors& doors_;
  Random random_;
  const std::uint32_t nodes_;
  const Duration duration_;
  Doors::Connection& connection_;

  int trials_ended_ = 0;
  /// A script that has failed may leave its keys reserved, and the next script must wait until that
  /// reservation ends. A restarted node does not know of the reservation, so it lets puts through
  /// meanwhile. Until this time, such puts don't count in `losses_`.
  Instant reserved_until_{};
  // The state of the current trial:
  bool writes_ = false;
  int puts_ = 0;
  int reads_ = 0;  // the script's reads since its last update
  int losses_ = 0;
};

}  // namespace kv::commands_sim
