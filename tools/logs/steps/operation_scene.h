// Makes the scene of one operation from the logs.
#pragma once

#include <string>

#include "tools/logs/steps/logged_operation.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Lines up to this long before an operation's request can belong to it: the client's own line, and
/// the line of its connection.
inline constexpr Micros operation_lead = 1'000'000;

/// Returns a title such as "PUT colour blue", from the request line of a client or a server.
/// Servers log no values, so their titles have "…" instead.
std::string title_of(const Step& request);

Scene scene_of(const LoggedOperation& operation, const RunLog& log);

}  // namespace kv::logs
