// Two-phase commit in the simulator, with the invariants among its replicas.
//
//   atomicity                            no two replicas decide a transaction differently
//   durability                           after a restart, each key that is not in doubt has its
//                                        last committed value
//   key_history_agrees                   the same, at every replica and at all times
//   no_lock_outlives_its_transaction     no key is locked for a transaction that all acknowledged
//   no_disk_is_called_lost               only a replica that lost its disk reports that
//   checksums_agree                      replicas with the same transactions have the same state
//
// In addition, each replica's check_invariants() and the history of all clients are checked.
//
// With --operated, an operator adds, removes and replaces members all the time. Only some of the
// nodes found the cluster, disks are lost, and the invariants hold for members.
#pragma once

#include <memory>

#include "common/sim/protocol.h"
#include "phase3_2pc/options.h"

namespace kv::two_phase {

/// The replicas are TwoPhaseReplica. `operated`: as --operated.
std::unique_ptr<sim::Protocol> make_simulated_two_phase(const TwoPhaseOptions& options,
                                                        bool operated);

/// With these options a few clients on slow links reach SharedRounds.
TwoPhaseOptions with_eager_sharing(TwoPhaseOptions options);

}  // namespace kv::two_phase
