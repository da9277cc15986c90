// What a server needs to know about Raft: its flags, its metrics, and how to create a
// replica. For phase5_server and quintet::Node.
#pragma once

#include "server/replica/replica_program.h"

namespace quintet {

kv::server::ReplicaProgram raft_program();

}  // namespace quintet
