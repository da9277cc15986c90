// The round for a program without a leader, such as CASPaxos or one Paxos for each key.
//
// In such a program, each request begins a ballot of its own. The judge holds all messages, gives
// requests for one key to two nodes, and lets each phase of a ballot reach only chosen nodes. The
// comments use the terms of Paxos, but the judge does not parse the messages: it treats each round
// trip as one phase.
#pragma once

#include "tools/judge/schedules/stage_parts.h"

namespace kv::judge {

/// `order` must have at least three nodes. `step` is enough time for a node to get a message, and
/// for its answer to arrive. The round begins and ends without faults.
Stages duels(const Nodes& order, Duration step);

}  // namespace kv::judge
