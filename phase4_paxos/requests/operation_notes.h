// Log lines that follow an operation through its batch and its slot, for `quintet trace`. At level
// debug, unless a slot takes long.
#pragma once

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/store/state_machine.h"
#include "common/wire/logfmt.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

/// Returns the first two fields of a role's log line.
wire::LogFields event_of(std::string_view role, wire::Event event);

/// Adds `slots=1-3,5-5` if the message has several ranges of slots.
void add_slots(wire::LogFields& fields, const Accepted& accepted);

/// Logs a line for each command of `batch`, unless the leader is this node itself.
void log_forwarded(ByteView batch, NodeId self, NodeId leader, RoleOutput& output);

/// The proposer of `ballot` must propose the value of this earlier proposal.
void log_adopted(const Proposal& adopted, const Ballot& ballot, RoleOutput& output);

/// Logs a line for the slot, and one for each command in `value`. Another ballot may fill the slot
/// differently.
void log_proposed(ByteView value, Slot slot, const Ballot& ballot, RoleOutput& output);

void log_accepted(const Accepted& accepted, NodeId from, RoleOutput& output);

/// Logs that the answer of `from` made all slots up to `slot` chosen. `took` is the first one's
/// latency.
void log_chosen(Slot slot, const Ballot& ballot, NodeId from, Duration took, RoleOutput& output);

/// `machine` has just applied the command, which may be a group.
void log_applied(const Command& command, const Reply& reply, Slot slot, const StateMachine& machine,
                 RoleOutput& output);

}  // namespace kv::paxos
