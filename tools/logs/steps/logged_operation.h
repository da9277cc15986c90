// One operation in the logs: what is known about it beforehand, and its steps.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/logs/model/run_log.h"

namespace kv::logs {

struct LoggedOperation {
  std::string id;
  Interval when;  // from the first request to the operation's end, at a server or at its client
  RunFacts run{};
  std::uint32_t target = 0;  // the node that its client asks; 0: not known
  /// Lines up to this time count; it is after the end, to include late answers.
  Micros lines_until = 0;

  // The next fields come from lines before `when`.
  std::string title{};        // empty: the title is made from the request
  bool is_alone = false;      // no other write of the same key can be in flight
  bool is_reused = false;     // the client has used this ID before, by mistake
  bool was_answered = false;  // a server has answered this ID before
  bool is_abandoned = false;  // the client has stopped waiting for the operation
};

/// The log lines about one operation. All steps point into `window`.
struct OperationSteps {
  const LoggedOperation& operation;
  const RunLog& log;
  StepWindow window;
  std::vector<const Step*> requests{};  // the servers' `request` lines
  std::vector<const Step*> answers{};   // the servers' `answer` lines
  std::vector<const Step*> own{};       // the other lines that name the operation
  Interval at_server{};                 // from the first request to the last answer
  bool has_id = true;
  bool is_read = false;  // a GET
};

}  // namespace kv::logs
