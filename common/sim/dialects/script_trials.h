// One client whose scripts compete with plain puts at all nodes. The client has its own Door (a
// simulated client port), and counts the commands that this Door sends to the replica for each
// script. The client measures no time, so its checks hold under any fault and at any speed. The
// invariants are:
//
//   a_script_reads_its_own_replica
//     A script sends only a few reads to the cluster, however many keys it reads.
//   a_reading_script_never_loses
//     A script that only reads never has to run again because of a write.
//   a_writing_script_gets_its_turn
//     Puts force a writing script to run again only a few times, however its keys are ordered.
#pragma once

#include <cstdint>

#include "common/sim/dialects/doors.h"

namespace kv::dialects_sim {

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
  /// reservation ends. A restarted node has forgotten the reservation, so it lets puts through, and
  /// they force the waiting script to run again. That is no bug, so until this time these repeats
  /// don't count in `losses_`.
  Instant reserved_until_{};
  // The state of the current trial:
  bool writes_ = false;
  int puts_ = 0;
  int reads_ = 0;  // how many reads the script has sent since it last tried to write
  /// How often a put has forced the script to run again.
  int losses_ = 0;
};

}  // namespace kv::dialects_sim
