// The input from which the scene of one operation is made: the facts about the operation, and its
// log lines.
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
  std::uint32_t target = 0;  // the node to which the client sends the request; 0: not known
  /// Log lines up to this time can belong to the operation. The time is after the operation's end,
  /// so that late answers are included.
  Micros lines_until = 0;

  // The next fields are known from log lines before the operation began.
  std::string title{};        // empty: the title is made from the request
  bool is_alone = false;      // no other write of the same key can be in flight
  bool is_reused = false;     // the client has used this ID before, by mistake
  bool was_answered = false;  // a server has answered this ID before
  bool is_abandoned = false;  // the client has stopped waiting for the operation
};

/// One attempt to commit a write, with the lines that OperationFinder finds for it.
struct LoggedAttempt {
  const Step* begin = nullptr;
  std::uint64_t index = 0;
  std::vector<const Step*> lines{};

  /// Returns the first line with this duty in `round`, or null. If `node` is given, the line must
  /// be that node's, or be about that node's agreement.
  const Step* first(Duty duty, std::string_view round, std::uint32_t node = 0) const;
};

/// The log lines about one operation. All steps point into `window`.
struct OperationSteps {
  const LoggedOperation& operation;
  const RunLog& log;
  StepWindow window;
  const Step* call = nullptr;           // the client's `request` line
  const Step* end = nullptr;            // the client's line that ends the operation
  std::vector<const Step*> requests{};  // the servers' `request` lines
  std::vector<const Step*> answers{};   // the servers' `answer` lines
  std::vector<const Step*> own{};       // the other lines that name the operation
  Interval at_server{};                 // from the first request to the last answer
  bool has_id = true;
  std::vector<LoggedAttempt> attempts{};  // those that began before the last answer
};

bool is_write_verb(std::string_view verb);
/// Whether this `answer` line shows that the store has executed the operation.
bool is_stores_answer(const Step& answer);
OperationSteps steps_of(const LoggedOperation& operation, const RunLog& log);

}  // namespace kv::logs
