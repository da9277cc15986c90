// Tests connections instead of requests: many idle ones, or many that open and close.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/core/result.h"
#include "common/core/time.h"
#include "tools/load/load_target.h"

namespace kv::load {

struct ConnectionPlan {
  Target target;  // TCP
  std::uint64_t connections = 0;
  std::uint32_t at_once = 50;  // how many connections may be opening at a time
  /// Idle: how long to keep them; opening and closing: the duration, at a steady rate.
  double seconds = 0;
  Duration timeout = std::chrono::seconds{5};  // for each connection's answer
};

struct ConnectionOutcome {
  std::uint64_t served = 0;  // connected and got the right answer to one request
  std::uint64_t errors = 0;  // did not
  std::uint64_t lost = 0;    // idle: had been served, but the server closed it before the end
  double seconds = 0;
  std::optional<std::string> first_error;
};

/// Opens the connections, sends one request on each, then keeps them idle. Calls `held` when all
/// are open. Fails if the target's name can't be resolved, or this process may not open enough
/// files.
Result<ConnectionOutcome> hold_connections(const ConnectionPlan& plan,
                                           const std::function<void()>& held);

/// Opens each connection, sends one request, and closes it.
Result<ConnectionOutcome> churn_connections(const ConnectionPlan& plan);

}  // namespace kv::load
