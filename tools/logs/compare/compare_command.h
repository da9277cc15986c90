// `quintet compare`: compares runs by their logs, in a table and a report.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/compare/compare_group.h"
#include "tools/logs/compare/report.h"

namespace kv::tools {

/// The runs in `folders`: see find_runs(). They are not read, but have their names and files.
std::vector<logs::Group> runs_in(const std::vector<std::string>& folders);

struct JudgedRuns {
  std::vector<logs::Group> groups;
  std::vector<std::string> notes;  // what concerns no single run
};

/// The runs in all of `folders`, read and judged. Only *.log and *.jsonl are read, however deep.
/// Fails if there is nothing to read.
Result<JudgedRuns> read_groups(const std::vector<std::string>& folders);

/// The page of `--html`, without the runs of lessons.
Result<> write_report(const std::string& path, const JudgedRuns& runs,
                      std::optional<logs::ReportSubject> subject = {});

/// Exit status: 0 if there was something to compare, 1 if not, 2 for a wrong flag.
int compare_command(int argc, const char* const* argv);

}  // namespace kv::tools
