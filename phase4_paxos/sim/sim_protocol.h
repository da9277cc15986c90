// Multi-Paxos in the simulator, with the invariants of invariants.h.
#pragma once

#include <memory>

#include "common/sim/protocol.h"
#include "phase4_paxos/options.h"

namespace kv::paxos {

/// Keeps few slots, so that runs reach these limits, and laggards need snapshots.
inline PaxosOptions simulated_options() {
  PaxosOptions options;
  options.log_slots_max = 64;
  options.slots_ahead_max = 2 * options.log_slots_max;
  options.log_level = Level::error;
  return options;
}

/// The replicas are PaxosReplica or, if `apart`, LateRoles: then roles receive each other's
/// messages late, as with separate threads. `operated`: an operator adds and removes members and
/// replaces lost disks all the time.
std::unique_ptr<sim::Protocol> make_simulated_paxos(const PaxosOptions& options, bool apart,
                                                    bool operated);

}  // namespace kv::paxos
