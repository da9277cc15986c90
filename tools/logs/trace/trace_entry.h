// Picks the lines that are about one entry of a replicated log.
//
// Most lines of Paxos and Raft name no operation, only a slot or an index. That alone is not
// enough, because another ballot or term may put another entry there. Also, a line about all
// entries up to an index counts only if it is the first such line that reaches the traced entry.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/logs/model/step.h"

namespace kv::logs {

/// Returns the candidates that are about the operation's entry at the given slot or index. `own`
/// are the lines with the operation's ID. `candidates` have no ID, and name or cover that slot or
/// index. Both lists must be sorted by time.
std::vector<Step> steps_of_entry(std::uint64_t index, const std::vector<Step>& own,
                                 const std::vector<Step>& candidates);

}  // namespace kv::logs
