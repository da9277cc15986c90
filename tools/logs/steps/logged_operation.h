// One operation in the logs: what is known about it beforehand, and its steps.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/logs/model/run_log.h"

namespace kv::logs {

struct LoggedOperation {
  std::string id;
  Interval when;  // from its first request to its end, at a server or its client
  RunFacts run{};
  std::uint32_t target = 0;  // the node that its client asks; 0: not known
  Micros lines_until = 0;    // later than its end, for late answers

  // What is known from lines before `when`:
  std::string title{};        // empty: that of its request
  bool is_alone = false;      // no other write of its key can be on its way
  bool is_reused = false;     // its client has used the ID before, by mistake
  bool was_answered = false;  // by a server
  bool is_abandoned = false;  // its client has ended it
};

/// What the logs have about one operation. All steps point into `window`.
struct OperationSteps {
  const LoggedOperation& operation;
  const RunLog& log;
  StepWindow window;
  std::vector<const Step*> requests{};  // at servers
  std::vector<const Step*> answers{};   // of servers
  std::vector<const Step*> own{};       // the others that name it
  Interval at_server{};                 // from its first request to its last answer
  bool has_id = true;
  bool is_read = false;  // a GET
};

}  // namespace kv::logs
