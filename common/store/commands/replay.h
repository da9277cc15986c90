// A script's writes as commands. From feature level 3 on, a commit has this form if it would be too
// long with whole values and pages. From level 4 on, it has this form whenever that is shorter, and
// it may hold the commands of several jobs.
//
// The front door records the writing commands that a script calls. Under the script's guards, each
// store runs them again, with the time and the random numbers of the script's run. So SPOP takes
// the same members, and EXPIRE gives the same end. A hash proves that the writes are the same. Lua
// and sums of floats run only at the front door.
//
// Every replica pays for running the commands. So a script that works long to write a few bytes,
// such as a SINTERSTORE of large sets, sends its writes instead, if they fit.
#pragma once

#include <cstdint>
#include <span>

#include "common/core/bytes.h"
#include "common/kv/program.h"
#include "common/store/commands/commit_size.h"
#include "common/store/commands/workspace.h"

namespace kv::commands {

/// Adds a builtin command to Workspace::recording(), unless that is null or too long for a program.
/// If the command has drawn random numbers, `seed` is the workspace's seed before it.
void record_command(Workspace& items, std::span<const ByteView> words, std::uint64_t seed = 0);

/// Call it after each job that has taken a revision, from level 4 on. The writes of the commands so
/// far get that revision.
void record_end_of_job(Bytes& recording);

/// Returns how many bytes replace_writes() would take out of the program, at least.
std::size_t replaced_bytes_of(const Changes& changes);

/// Replaces the items and pages among the writes. `recording` must outlive `program`.
void replace_writes(Program& program, ByteView recording);

/// Undoes replace_writes(), after the guards have held in `items`. If it can't, the budget of
/// `items` refuses the request.
void replay_writes(Program& program, Workspace& items);

}  // namespace kv::commands
