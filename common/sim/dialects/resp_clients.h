// Clients that speak Redis's protocol to a simulated cluster, through the production front door:
// pipelines, MULTI, WATCH, scripts, lists of keys, hashes, sets, sorted sets, and locks that
// expire under wrong clocks. counters.h, line_pipelines.h, script_trials.h, position_trials.h and
// subscribers.h have further invariants.
//
//   transactions_are_strictly_serializable   see serializability.h
//   a_transaction_is_whole                   all its writes happen
//   a_lock_lasts_as_long_as_asked            and it never returns
//   watchers_see_the_committed_history       see watchers.h
//   other_keys_end_no_watch                  see watchers.h
//   every_request_ends                       within its stated time
//   no_command_is_called_bad
#pragma once

#include <memory>
#include <vector>

#include "common/sim/protocol.h"

namespace kv::commands_sim {

inline constexpr const char* flag_help =
    "further clients send Redis's commands, and some clocks are wrong";

/// Gives the protocol these guests, if they are `wanted`.
std::unique_ptr<sim::Protocol> with_resp_clients(std::unique_ptr<sim::Protocol> protocol,
                                                 bool wanted);
/// Adds what their runs must reach.
std::vector<sim::RareBranch> with_resp_branches(std::vector<sim::RareBranch> branches, bool wanted);

}  // namespace kv::commands_sim
