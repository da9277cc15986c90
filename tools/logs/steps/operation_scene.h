// Makes the scene of one operation from the logs. Traces finds its steps, as for `quintet trace`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tools/logs/steps/log_window.h"
#include "tools/logs/steps/run_facts.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Lines so long before an operation's request can belong to it: its client's, and its connection.
inline constexpr Micros operation_lead = 1'000'000;

bool is_write_verb(std::string_view verb);

struct LoggedOperation {
  std::string id;
  Interval when;  // from its first request to its end, at a server or its client
  RunFacts run{};
  std::uint32_t target = 0;  // the node that its client asks; 0: not known
};

/// `lines` should reach beyond the operation's end, for late answers. Values come from the
/// clients' lines, since servers log none.
Scene scene_of(const LoggedOperation& operation, LogWindow lines);

}  // namespace kv::logs
