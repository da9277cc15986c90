// `quintet compare`: compares runs by their logs, in a table and a report.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/compare/compare_group.h"
#include "tools/logs/compare/report.h"

namespace kv::tools {

/// Returns the runs in `folders`, as find_runs() finds them. If they have no file, returns those of
/// the script or the demo. Each Group has its name and its list of files, but has not read them.
std::vector<logs::Group> runs_in(const std::vector<std::string>& folders);

struct JudgedRuns {
  std::vector<logs::Group> groups;
  std::vector<std::string> notes;  // notes that concern no single run
};

/// Finds, reads and judges the runs in all of `folders`. Only *.log and *.jsonl files are read, at
/// any depth. If no run has an operation, takes the runs of the script, or else those of the demo.
/// Fails if there is nothing to read.
Result<JudgedRuns> read_groups(const std::vector<std::string>& folders);

/// Writes the HTML report to `path`, as `quintet compare --html` does, but leaves out the demo's
/// extra runs in which acceptors fail at random.
Result<> write_report(const std::string& path, const JudgedRuns& runs,
                      std::optional<logs::ReportSubject> subject = {});

/// Exit status: 0 if there was something to compare, 1 if not, 2 for a wrong flag.
int compare_command(int argc, const char* const* argv);

}  // namespace kv::tools
