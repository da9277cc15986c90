// Log lines that name the operations in a batch or a slot, for `quintet trace`. At level debug
// only.
#pragma once

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/role_output.h"

namespace kv::paxos {

/// A line for each command of `batch`, unless the leader is this node itself.
void note_forwarded(ByteView batch, NodeId self, NodeId leader, RoleOutput& output);

/// A line for each command with an ID in `value`. Another ballot may fill the slot differently.
void note_proposed(ByteView value, Slot slot, const Ballot& ballot, RoleOutput& output);

}  // namespace kv::paxos
