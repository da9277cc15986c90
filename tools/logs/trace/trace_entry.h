// Picks the log lines that are about one entry of a replicated log.
//
// Most log lines of Paxos and Raft have no operation ID, only a slot or an index. The slot or index
// alone does not identify the entry, because another ballot or term may put another entry at the
// same position. Some lines are about all entries up to an index; of these lines, only the first
// that includes the traced entry is picked.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/logs/model/step.h"

namespace kv::logs {

/// Returns the lines among `candidates` that are about the operation's entry at the given slot or
/// index. `own` holds the lines with the operation's ID. `candidates` holds lines without an ID
/// that name that slot or index, or a range that includes it. Both lists must be sorted by time.
std::vector<Step> steps_of_entry(std::uint64_t index, const std::vector<Step>& own,
                                 const std::vector<Step>& candidates);

}  // namespace kv::logs
