// The texts of the files that a judged run leaves in its folder.
#pragma once

#include <cstddef>
#include <string>

#include "tools/judge/programs.h"
#include "tools/judge/record.h"
#include "tools/judge/verdict.h"
#include "tools/logs/compare/report.h"

namespace kv::judge {

/// For `quintet check` and `compare`: a line for each request.
std::string history_text(const Record& record);

/// For people: a line for each message, and for each change of the faults.
std::string messages_text(const Record& record);

/// For the cluster's log, so that `quintet compare` can't tell either.
std::string doubt_line(const Verdict& verdict);

/// For the report: what the terminal says of the run.
logs::ReportSubject subject_of(const Record& record, const Verdict& verdict,
                               const Programs::Options& programs);

/// Of other messages than those of the proof's operations.
inline constexpr std::size_t context_messages_max = 30;

/// For the report's diagram (logs::proof_steps_file). It has the requests and answers of the
/// proof, the messages between nodes that carry them, and the faults. After each fault it has the
/// first message of each type on each link, which shows elections and losses.
std::string proof_steps_text(const Record& record, const Verdict& verdict);

}  // namespace kv::judge
