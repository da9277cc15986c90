// The reason that a replica gives if a peer contradicts its committed entries. Paxos and Raft rule
// that out, unless a disk has lost writes that it acknowledged. The replica then halts until its
// restart.
#pragma once

#include <string_view>

namespace kv {

inline constexpr std::string_view why_contradicted =
    "this replica has stopped serving, because a peer contradicts what it has committed. Probably "
    "another replica was started from an older copy of its directory, or its volume lost "
    "acknowledged writes. Keep this replica's directory: it may have the only copy of those writes";

}  // namespace kv
