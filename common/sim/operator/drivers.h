// Chooses the operator of a run.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/sim/operator/operator_driver.h"

namespace kv::sim {

/// The first three must outlive it.
std::unique_ptr<OperatorDriver> make_operator_driver(
    World& world, OperatedProtocol& protocol, const std::vector<std::unique_ptr<Node>>& nodes,
    std::uint64_t seed, OperatorDriver::Callbacks callbacks);

}  // namespace kv::sim
