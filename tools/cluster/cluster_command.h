// `quintet cluster` and `quintet run`: they run the replicas of a phase as processes, in the
// foreground.
#pragma once

namespace kv::tools {

/// Exit status: 0 if it was stopped (SIGINT, SIGTERM, `quintet ctl stop`), 1 if it could not run, 2
/// for a wrong flag of its own or of the server. With --script: 0 only if the script was played to
/// its end, and 2 for a wrong line.
int cluster_command(int argc, const char* const* argv);

/// The same for a person at a terminal: see by_hand.h and narrator.h.
int run_command(int argc, const char* const* argv);

}  // namespace kv::tools
