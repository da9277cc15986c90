// The rows of an operation between its request and its answer, in phases 3 to 5: which messages and
// syncs it has caused, and who did not answer.
#pragma once

#include <string>
#include <vector>

#include "tools/logs/steps/log_window.h"
#include "tools/logs/steps/run_facts.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// What the logs have about one operation.
struct OperationLines {
  std::string id;
  std::vector<Step> steps;  // from Traces
  HostLines host;
  Interval at_server;  // from its first request to its last answer
  RunFacts run;
};

/// Needs the scene's `phase`, `asked` and `writes`, and `is_usual` if it has succeeded. It adds
/// rows in no order, and sets `lead`, `syncs` and `has_cost`. It clears `is_usual` if a replica was
/// silent.
void add_protocol_rows(const OperationLines& lines, Scene& scene);

}  // namespace kv::logs
