// The port as the course's assignments give it: `phase1_server 32000`, `phase2_server 32000`.
#pragma once

#include "common/os/flags.h"
#include "common/os/process/server_flags.h"

namespace kv::host {

/// Declares the optional argument PORT for phase 1 or 2. Call it after add_server_flags().
/// In phase 1 it stands for --tcp and --udp, except for one that is off. In phase 2 it stands for
/// --rpc, and TCP and UDP default to free ports, so that two such servers don't collide.
void add_port_argument(Flags& flags, Phase phase, ServerFlags& target);

}  // namespace kv::host
