#include "tools/logs/compare/script/script_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ranges>

#include "common/core/joined.h"
#include "common/core/text/wrapping.h"
#include "tools/logs/compare/compare_table.h"
#include "tools/logs/compare/run_words.h"
#include "tools/logs/steps/usual_operations.h"

namespace kv::logs {
namespace {

/// A script's table is folded only if the script has more lines than this.
constexpr std::size_t unfolded_lines_max = 30;
/// A stretch of at least this many lines is folded. Its first and its last line stay.
constexpr std::size_t folded_lines_min = 5;
/// A script's results have this many columns or more, so that "refused (a)" is never cut.
constexpr std::size_t result_columns_min = 11;
/// Longer values get more columns only if the script's lines keep this many.
constexpr std::size_t script_line_columns_wanted = 30;
constexpr std::array<std::string_view, 5> phase_titles{"1 sockets", "2 RPC", "3 2PC", "4 Paxos",
                                                       "5 Raft"};

using Runs = std::vector<const Row*>;

const std::vector<PlayedLine>& lines_of(const Row* run) {
  return run->experiment.script.lines;
}

/// An interrupted run has only the first lines of its script.
bool may_share_table(const Row* one, const Row* other) {
  const auto is_same = [](const auto& a, const auto& b) { return a.text == b.text; };
  return one->phase != other->phase &&
         one->experiment.script.length == other->experiment.script.length &&
         std::ranges::all_of(std::views::zip_transform(is_same, lines_of(one), lines_of(other)),
                             std::identity{});
}

/// A fault is never folded, because it explains the lines after it. Neither is a new reason.
bool may_fold(const Runs& runs, std::size_t index) {
  return std::ranges::all_of(runs, [&](const Row* run) {
    if (index >= lines_of(run).size()) {
      return false;
    }
    const PlayedLine& line = lines_of(run)[index];
    return line.kind == PlayedLine::Kind::transport ||
           (line.kind == PlayedLine::Kind::operation &&
            line.result == lines_of(runs.front())[index].result &&
            (line.reason.empty() || (index > 0 && line.reason == lines_of(run)[index - 1].reason)));
  });
}

/// Returns the line's result with the mark of its reason. Adds a new reason to `notes`.
std::string marked_result(const PlayedLine& line, std::vector<std::string>& notes) {
  if (line.reason.empty()) {
    return line.result;
  }
  const auto number =
      std::ranges::find(notes, line.reason,
                        [](std::string_view note) { return note.substr(note.find(' ') + 1); }) -
      notes.begin();
  const std::string mark =
      number <= 'z' - 'a' ? fmt::format("({:c})", 'a' + number) : fmt::format("({})", number + 1);
  if (number == std::ssize(notes)) {
    notes.push_back(mark + " " + line.reason);
  }
  return line.result + " " + mark;
}

ScriptTable script_table_of(const Runs& runs) {
  ScriptTable table;
  const auto add_row = [&](const std::string& first, const auto& cell_of) {
    table.rows.push_back({first});
    table.rows.back().append_range(transformed(runs, cell_of));
  };
  const std::vector<PlayedLine>& lines =
      lines_of(std::ranges::max(runs, {}, [](const Row* run) { return lines_of(run).size(); }));
  add_row("", [](const Row* run) { return std::string{phase_titles.at(run->phase - 1)}; });
  for (std::size_t i = 0; i < lines.size(); ++i) {
    add_row(lines[i].text, [&](const Row* run) {
      return i < lines_of(run).size() ? marked_result(lines_of(run)[i], table.notes) : "not played";
    });
    std::size_t end = i;
    while (lines.size() > unfolded_lines_max && may_fold(runs, end)) {
      ++end;
    }
    if (end - i >= folded_lines_min) {
      table.rows.push_back({fmt::format("… lines {} to {}: the phases agree", lines[i + 1].number,
                                        lines[end - 2].number)});
      i = end - 2;
    }
  }
  add_row("linearizable", [](const Row* run) { return verdict_word(*run); });
  table.folders = transformed(runs, [](const Row* run) { return run->experiment.script.folder; });
  return table;
}

/// Pads `text` to `columns`, or cuts it there and marks the cut.
std::string fitted(std::string_view text, std::size_t columns) {
  std::string kept{text};
  if (columns_of(text) > columns) {
    kept = "…";
    for (std::string_view next = take_character(text);
         columns_of(kept) + columns_of(next) <= columns; next = take_character(text)) {
      kept.insert(kept.rfind("…"), next);
    }
  }
  return kept.append(columns - columns_of(kept), ' ');
}

std::string script_text(const ScriptTable& table) {
  constexpr std::size_t gap = 2;
  const std::size_t runs = table.folders.size();
  std::vector<std::size_t> widths(runs + 1);
  for (const auto& row : table.rows) {
    for (std::size_t i = 0; row.size() > 1 && i < row.size(); ++i) {
      widths[i] = std::max(widths[i], columns_of(row[i]));
    }
  }
  const std::size_t share =
      (comparison_columns - std::min(widths[0], script_line_columns_wanted)) / runs - gap;
  std::size_t spare = comparison_columns;
  for (std::size_t& width : widths | std::views::drop(1)) {
    width = std::min(width, std::max(share, result_columns_min));
    spare -= gap + width;
  }
  widths[0] = std::min(widths[0], spare);
  std::string text;
  for (const auto& row : table.rows) {
    std::string line = row.size() > 1 ? fitted(row[0], widths[0]) : row[0];
    for (std::size_t i = 1; i < row.size(); ++i) {
      line.append(gap, ' ').append(fitted(row[i], widths[i]));
    }
    text += line.erase(line.find_last_not_of(' ') + 1) + "\n";
  }
  text += table.notes.empty() ? "" : "\n";
  for (const std::string& note : table.notes) {
    text += wrapped("", note, note.find(' ') + 1, comparison_columns);
  }
  return text;
}

}  // namespace

std::vector<ScriptTable> script_tables_of(const std::vector<Row>& rows) {
  std::vector<Runs> tables;
  for (const Row& row : rows) {
    if (!lines_of(&row).empty() && row.phase >= 1 && row.phase <= phase_titles.size()) {
      const auto own = std::ranges::find_if(tables, [&row](const Runs& runs) {
        return std::ranges::all_of(runs, std::bind_front(may_share_table, &row));
      });
      (own == tables.end() ? tables.emplace_back() : *own).push_back(&row);
    }
  }
  return transformed(tables, script_table_of);
}

std::string scripts_text(const std::vector<ScriptTable>& tables) {
  if (tables.size() == 1) {
    return script_text(tables.front());
  }
  std::string text;
  for (const ScriptTable& table : tables) {
    text += paragraph(joined(table.folders, ", ") + ":") + script_text(table) + "\n";
  }
  return text.empty() ? ""
                      : text + "Runs of different scripts, or of one phase, get no common table.\n";
}

}  // namespace kv::logs
