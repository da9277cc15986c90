// Where a replica's roles run by default. The server and the simulator both take it from here.
#pragma once

namespace kv::paxos {

inline constexpr bool roles_have_threads_default = true;

}  // namespace kv::paxos
