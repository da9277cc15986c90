// What a server needs to know about two-phase commit: its flags, its metrics, and how to create a
// replica. For phase3_server and quintet::Node.
#pragma once

#include "server/replica/replica_program.h"

namespace quintet {

kv::server::ReplicaProgram two_phase_program();

}  // namespace quintet
