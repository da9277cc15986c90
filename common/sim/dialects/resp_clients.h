// Clients that send Redis's commands to a simulated cluster, through the real server's code:
// pipelines, MULTI, WATCH, scripts, lists of keys, hashes, sets, sorted sets, and locks that
// expire under wrong clocks. counters.h, line_pipelines.h, script_trials.h, position_trials.h and
// subscribers.h have further invariants.
//
//   transactions_are_strictly_serializable   See serializability.h.
//   a_transaction_is_whole                   All writes of a transaction happen, or none does.
//   a_lock_lasts_as_long_as_asked            A lock expires on time, and never reappears.
//   watchers_see_the_committed_history       See watchers.h.
//   other_keys_end_no_watch                  See watchers.h.
//   every_request_ends                       Each request is answered within its stated time.
//   no_command_is_called_bad                 No valid command is rejected as invalid.
#pragma once

#include <memory>
#include <vector>

#include "common/sim/protocol.h"

namespace kv::dialects_sim {

inline constexpr const char* flag_help =
    "adds clients that send Redis commands, and makes some nodes' clocks wrong";

/// If `wanted` is true, adds the Redis clients to the protocol's runs, as Protocol::guests.
std::unique_ptr<sim::Protocol> with_resp_clients(std::unique_ptr<sim::Protocol> protocol,
                                                 bool wanted);
/// Adds the rare branches that runs with these clients must reach, if `wanted` is true.
std::vector<sim::RareBranch> with_resp_branches(std::vector<sim::RareBranch> branches, bool wanted);

}  // namespace kv::dialects_sim
