// Makes the scene of one operation from the logs.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tools/logs/model/run_log.h"
#include "tools/logs/steps/logged_operation.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Lines so long before an operation's request can belong to it: its client's, and its connection.
inline constexpr Micros operation_lead = 1'000'000;

bool is_write_verb(std::string_view verb);
/// Whether the store has executed the operation of this `answer`.
bool is_stores_answer(const Step& answer);
/// "PUT colour blue", from the request of a client or a server. Servers log no values.
std::string title_of(const Step& request);

Scene scene_of(const LoggedOperation& operation, const RunLog& log);

}  // namespace kv::logs
