// One thread that simulates many clients, and costs less than any server.
//
// Everything possible is prepared in advance (see Workload). A batch needs one send, usually one
// receive, and one look at the clock. epoll is edge-triggered. Each run reports how busy the
// generator was: near 1, the result is the generator's limit, not the server's.
#pragma once

#include <memory>

#include "common/core/result.h"
#include "tools/load/load_plan.h"

namespace kv::load {

/// Resolves the target's name and connects all clients. Fails if one can't connect.
Result<std::unique_ptr<Load>> connect_load(const Plan& plan);

}  // namespace kv::load
