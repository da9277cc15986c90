// Records all input of a replica's server (--record), and replays a recording with a new replica
// (--replay).
#pragma once

#include <string>
#include <vector>

#include "replica_server/replica_program.h"

namespace kv::rpc {

/// The same program, but its replica writes a recording to `folder`: nodeN-TIME.recording. If
/// writing fails, standard error has one line about it, and the replica continues without a
/// recording. `arguments` is the command line.
ReplicaProgram recording_program(ReplicaProgram program, std::string folder,
                                 std::vector<std::string> arguments);

struct ReplayFlags {
  std::string file;   // empty: serve
  std::string until;  // an operation's ID: stop after it
  bool trap = false;  // stop in the debugger right before it
  bool syncs = true;  // as in ReplicaSettings, from the recorded flags
};

/// Prints the replica's log lines with their original times. Returns the exit status: 0 if every
/// call had the same effects, 1 if one had not, or if the file is no recording of this program.
int replay_recording(const ReplicaProgram& program, const ReplayFlags& flags);

}  // namespace kv::rpc
