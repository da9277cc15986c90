// What a server needs to know about Multi-Paxos: its flags, its metrics, and how to create a
// replica. For phase4_server and quintet::Node.
#pragma once

#include "server/replica/replica_program.h"

namespace quintet {

kv::server::ReplicaProgram paxos_program();

}  // namespace quintet
