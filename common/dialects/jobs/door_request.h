// Requests of Redis's clients as jobs of the front door.
#pragma once

#include <vector>

#include "common/dialects/command_table.h"
#include "common/dialects/jobs/job.h"
#include "common/kv/program.h"

namespace kv::dialects {

/// For a command that the store does not execute.
inline bool runs_like_script(const commands::CommandInfo& command) {
  return command.access == commands::Access::script || command.access == commands::Access::writes;
}
/// Such a command can't share a commit: see Job::may_share.
inline bool reads_revision(const commands::CommandInfo& command) {
  return command.name == "revision";
}
/// Whether it may run before the earlier requests of its client have taken effect.
bool may_be_pipelined(const commands::CommandInfo& command);

/// Adds what the words tell about the job. Its database must be set.
void describe_command(const commands::CommandInfo& command, const std::vector<ByteView>& words,
                      Job& job);
/// The same for a whole request. False: the job is builtin, and must be left to the store.
bool describe_request(const Request& request, Job& job);

void run_at_door(const Request& request, commands::Workspace& items, Bytes& answer, Client& client,
                 const Server& server);

}  // namespace kv::dialects
