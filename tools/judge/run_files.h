// The texts of the files that a judged run leaves in its folder.
#pragma once

#include <cstddef>
#include <string>

#include "tools/judge/programs.h"
#include "tools/judge/record.h"
#include "tools/judge/verdict.h"
#include "tools/logs/compare/report.h"

namespace kv::judge {

/// Returns the history for `quintet check` and `compare`, with a line for each request.
std::string history_text(const Record& record);

/// Returns a text for people, with a line for each message and for each change of the faults.
std::string messages_text(const Record& record);

/// Returns a line for cluster.log, from which `quintet compare` learns that the verdict is "cannot
/// tell".
std::string doubt_line(const Verdict& verdict);

/// Returns the report's title and details, which repeat the terminal's text about the run.
logs::ReportSubject subject_of(const Record& record, const Verdict& verdict,
                               const Programs::Options& programs);

/// The report's diagram shows the messages of the operations that prove a wrong answer, and at most
/// this many other messages.
inline constexpr std::size_t context_messages_max = 30;

/// Returns the steps of the report's diagram (logs::proof_steps_file): the requests and answers of
/// the proof, the messages between nodes that carry them, and the faults. After each fault, the
/// steps also include the first message of each type on each link, which shows elections and
/// losses.
std::string proof_steps_text(const Record& record, const Verdict& verdict);

}  // namespace kv::judge
