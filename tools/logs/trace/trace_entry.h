// Picks the lines that are about one entry of a replicated log.
//
// Most lines of Paxos and Raft name no operation, only a place: a slot or an index. That is not
// enough, since another ballot or term may put another entry there. And a line about all entries
// up to a place counts only if it is the first to reach ours.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/logs/model/step.h"

namespace kv::logs {

/// `own` are the lines with the operation's ID. `candidates` have no ID, and name or cover `place`.
/// Both are sorted by time.
std::vector<Step> steps_of_entry(std::uint64_t place, const std::vector<Step>& own,
                                 const std::vector<Step>& candidates);

}  // namespace kv::logs
