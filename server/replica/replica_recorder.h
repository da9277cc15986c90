// Records all input of a replica's server (--record), and replays a recording with a new replica
// (--replay).
#pragma once

#include <string>
#include <vector>

#include "server/replica/replica_program.h"

namespace kv::server {

/// Returns `program` changed so that its replica writes a recording to `folder`, as
/// nodeN-TIME.recording. If writing fails, one line on standard error reports that, and the replica
/// continues without recording. `arguments` is the command line.
ReplicaProgram recording_program(ReplicaProgram program, std::string folder,
                                 std::vector<std::string> arguments);

struct ReplayFlags {
  std::string file;   // the recording; if empty, the server runs normally
  std::string until;  // the replay stops after the operation with this ID
  bool trap = false;  // stop in the debugger right before that operation
  bool syncs = true;  // false if the recorded server ran with --sync never
};

/// Replays a recording, and prints the replica's log lines with their original times. Returns the
/// exit status: 0 if every call had the recorded effects, and 1 if one did not, or if the file is
/// not a recording of this program.
int replay_recording(const ReplicaProgram& program, const ReplayFlags& flags);

}  // namespace kv::server
