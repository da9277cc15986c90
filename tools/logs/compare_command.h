// `quintet compare`: compares runs by their logs, in a table and a report.
#pragma once

#include <string>
#include <vector>

#include "tools/logs/compare_group.h"

namespace kv::tools {

/// The runs in `folders`: see find_runs(). They are not read, but have their names and files.
std::vector<logs::Group> runs_in(const std::vector<std::string>& folders);

/// The runs in all of `folders`, read and judged. Only *.log and *.jsonl are read, however deep.
/// `notes` gets what concerns no single run. False, and a reason in `why`, if there is nothing to
/// read.
bool read_groups(const std::vector<std::string>& folders, std::vector<logs::Group>& groups,
                 std::vector<std::string>& notes, std::string& why);
inline bool read_groups(const std::vector<std::string>& folders, std::vector<logs::Group>& groups,
                        std::string& why) {
  std::vector<std::string> notes;
  return read_groups(folders, groups, notes, why);
}

/// Exit status: 0 if there was something to compare, 1 if not, 2 for a wrong flag.
int compare_command(int argc, const char* const* argv);

}  // namespace kv::tools
