// The table that shows each line of a script with its result in each phase.
#pragma once

#include <string>
#include <vector>

#include "tools/logs/compare/compare_row.h"

namespace kv::logs {

/// The lines of a script against the phases that have played it.
struct ScriptTable {
  std::vector<std::string> folders;
  /// The heading, the script's lines, and the verdicts. A row of one cell stands for folded lines.
  std::vector<std::vector<std::string>> rows;
  std::vector<std::string> notes;  // each reason once, behind the mark that its cells have
};

/// Returns a table for each script among `rows`. A second run of a phase begins another table.
std::vector<ScriptTable> script_tables_of(const std::vector<Row>& rows);

/// Formats the tables in at most `comparison_columns` columns. Marks each cut in a key or value.
std::string scripts_text(const std::vector<ScriptTable>& tables);

}  // namespace kv::logs
