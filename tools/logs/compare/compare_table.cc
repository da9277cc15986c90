#include "tools/logs/compare/compare_table.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/core/joined.h"
#include "common/core/text/wrapping.h"
#include "common/core/transformed.h"
#include "tools/logs/compare/run_words.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/steps/usual_operations.h"

namespace kv::logs {
namespace {

constexpr std::string_view nothing = "-";
/// If a run's name is wider than this, the name gets a line of its own above the run's cells.
constexpr std::size_t name_columns_max = 16;
constexpr std::size_t gap_columns_max = 4;
/// If a cell's outcomes, such as "2 done" and "1 refused", need more columns than this, each
/// outcome gets its own line.
constexpr std::size_t outcomes_columns_max = 17;

/// The cells of one line, or the lines of one column.
using Cells = std::vector<std::string>;

/// A column of a table. Adjacent columns with the same heading are grouped below that heading.
struct Column {
  std::string_view heading;
  std::string_view title;
  bool is_optional = false;  // the column is left out if no run has a value for it
};

enum class Side : std::uint8_t { left, right };

std::string optional_number(const std::optional<double>& number, int decimals) {
  return number ? fmt::format("{:.{}f}", *number, decimals) : std::string{nothing};
}

std::string median_text(const Speed& speed) {
  const int decimals = speed.p50_us < 9'995 ? 2 : speed.p50_us < 99'950 ? 1 : 0;
  return speed.answered == 0 ? std::string{nothing}
                             : fmt::format("{:.{}f}", speed.p50_us * 1e-3, decimals);
}

std::string name_text(const Row& row) {
  return row.name + (row.seen_by_clients ? "" : " *");
}

/// Formats the columns under each heading as one block of text lines with equal widths. A block has
/// a line for the heading, a line for the column titles, and then a line for each run.
std::vector<Cells> blocks_of(const std::vector<Column>& columns, const std::vector<Cells>& lines,
                             Side side) {
  const auto align = [side](Cells& cells) {
    const std::size_t width = std::ranges::max(cells, {}, &std::string::size).size();
    for (std::string& cell : cells) {
      cell.insert(side == Side::right ? 0 : cell.size(), width - cell.size(), ' ');
    }
  };
  std::vector<Cells> blocks;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    Cells cells = transformed(lines, [i](const Cells& line) { return line[i + 1]; });
    if (columns[i].is_optional && std::ranges::count(cells, nothing) == std::ssize(cells)) {
      continue;
    }
    cells.emplace(cells.begin(), columns[i].title);
    align(cells);
    if (blocks.empty() || blocks.back().front() != columns[i].heading) {
      blocks.emplace_back(cells.size() + 1).front() = columns[i].heading;
    }
    for (std::size_t line = 0; line < cells.size(); ++line) {
      std::string& text = blocks.back()[line + 1];
      text += (text.empty() ? "" : side == Side::right ? " " : "   ") + cells[line];
    }
  }
  std::ranges::for_each(blocks, align);
  return blocks;
}

/// Returns the start of a table line: the run's name, padded to exactly `columns`. If the name is
/// too wide, appends it to `text` as a line of its own, and returns only blanks.
std::string line_begun_with(const std::string& name, std::size_t columns, std::string& text) {
  const bool fits = columns_of(name) <= columns;
  text += fits ? "" : paragraph(name);
  std::string line = fits ? name : "";
  return line.append(columns - columns_of(line), ' ');
}

/// Formats a table. Each of `lines` holds the name of a run, and then a cell for each column.
std::string table_text(const std::string& kind, const std::vector<Column>& columns,
                       const std::vector<Cells>& lines, Side side) {
  const std::vector<Cells> blocks = blocks_of(columns, lines, side);
  std::size_t spare = comparison_columns - blocks.size();
  for (const Cells& block : blocks) {
    spare -= std::min(spare, block.front().size());
  }
  Cells names = transformed(lines, [](const Cells& line) { return line.front(); });
  names.insert(names.begin(), {kind, "run"});
  const std::size_t name_columns =
      std::min(spare, columns_of(std::ranges::max(names, {}, columns_of)));
  const std::size_t gap = std::min(gap_columns_max, 1 + (spare - name_columns) / blocks.size());
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    std::string line = line_begun_with(names[i], name_columns, text);
    for (const Cells& block : blocks) {
      line.append(gap, ' ').append(block[i]);
    }
    text += line.erase(line.find_last_not_of(' ') + 1) + "\n";
  }
  return text;
}

// --- runs by hand --------------------------------------------------------------------------------

std::string experiment_table(const std::vector<Row>& rows) {
  std::vector<Cells> lines;
  for (const Row& row : rows) {
    const std::size_t first = lines.size();
    lines.push_back(
        {name_text(row), std::to_string(row.operations), "", "", "", verdict_word(row)});
    std::size_t column = 2;
    for (const auto& cell :
         {row.experiment.writes, row.experiment.reads, row.experiment.earlier_writes}) {
      Cells words = words_of(cell);
      words =
          joined(words, ", ").size() > outcomes_columns_max ? words : Cells{joined(words, ", ")};
      lines.resize(std::max(lines.size(), first + words.size()), Cells(lines.front().size()));
      for (std::size_t i = 0; i < words.size(); ++i) {
        lines[first + i][column] = words[i];
      }
      ++column;
    }
  }
  return table_text("by hand",
                    {{"", "ops"},
                     {"while a server was down", "a write"},
                     {"while a server was down", "a read"},
                     {"after its restart", "the earlier write"},
                     {"", "linear"}},
                    lines, Side::left);
}

/// Returns the commands that the user should type to fill the table's "not tried" cells. Covers the
/// runs whose `has_replicas` is `of_clusters`, and whose `has_control` is `by_ctl`.
std::string missing_steps_text(std::vector<Row> rows, bool of_clusters, bool by_ctl) {
  std::erase_if(rows, [of_clusters, by_ctl](const Row& it) {
    return it.experiment.is_complete() || it.has_replicas != of_clusters ||
           it.experiment.has_control != by_ctl;
  });
  const auto unless_tried = [&rows](Experiment::Cell Experiment::* cell, const std::string& steps) {
    const auto lacks = [cell](const Row& row) {
      return !Experiment::is_tried(row.experiment.*cell);
    };
    return std::ranges::any_of(rows, lacks) ? steps : "";
  };
  // In a cluster, kill node 2, because the user's client talks to node 1.
  const std::string node = of_clusters ? " 2`" : " 1`";
  const std::string kill = by_ctl        ? "`quintet ctl kill" + node
                           : of_clusters ? "kill replica 2"
                                         : "stop the server";
  const std::string restart =
      by_ctl ? "`quintet ctl restart" + node : "start it again in the same way";
  const std::string steps =
      unless_tried(&Experiment::earlier_writes, "`PUT a 1`, then ") + kill +
      unless_tried(&Experiment::reads, ", then `GET a`") +
      unless_tried(&Experiment::writes, ", then `PUT b 2`") +
      unless_tried(&Experiment::earlier_writes, ",\n    then " + restart + ", then `GET a`");
  const std::string head =
      "not tried: type these in " + joined(transformed(rows, &Row::name), ", ") +
      (by_ctl ? "; ctl commands in a shell, the rest in a client:" : ", in a client:");
  return rows.empty() ? "" : wrapped("  ", head, 4, comparison_columns) + "    " + steps + "\n";
}

bool has_forgotten_by_hand(const Row& row) {
  return row.experiment.earlier_writes.contains(Experiment::lost_as_expected);
}

std::string by_hand_text(const std::vector<Row>& rows) {
  const std::string table = experiment_table(rows);
  const auto legend = [&table](std::string_view word, std::string_view meaning) {
    return table.find(word) == table.npos ? "" : fmt::format("  {}: {}.\n", word, meaning);
  };
  return table +
         legend("linear", "linearizable, so one order of the operations explains all answers") +
         legend("as expected", "phases 1 and 2 have no disk, so they forget in a crash") +
         legend(Experiment::dead_replica,
                "the client asked the one that was down; others may serve") +
         legend("unknown", "the client cannot tell whether that write was done") +
         legend("waited", "the answer came only after the server's restart") +
         missing_steps_text(rows, false, true) + missing_steps_text(rows, true, true) +
         missing_steps_text(rows, false, false) + missing_steps_text(rows, true, false);
}

// --- runs under load -----------------------------------------------------------------------------

Cells figures_in(const Row& row) {
  const auto rate = [&row](const Speed& speed) {
    return row.is_sample ? std::string{nothing} : rate_text(speed);
  };
  const auto cost = [&row](const std::optional<double>& number, int decimals) {
    return (number && row.costs_are_bounds ? "<" : "") + optional_number(number, decimals);
  };
  return {name_text(row),
          (row.is_sample ? ">" : "") + std::to_string(row.operations),
          rate(row.writes),
          median_text(row.writes),
          rate(row.reads),
          median_text(row.reads),
          cost(row.messages_per_write, 1),
          cost(row.syncs_per_write, 2),
          optional_number(row.without_writes_s, 2),
          optional_number(row.without_reads_s, 2),
          verdict_word(row)};
}

std::string load_table(const std::vector<Row>& rows) {
  const std::vector<Column> columns{{"", "ops"},
                                    {"writes", "per s", true},
                                    {"writes", "ms"},
                                    {"reads", "per s", true},
                                    {"reads", "ms"},
                                    {"per write", "msgs", true},
                                    {"per write", "syncs", true},
                                    {"stood still", "writes"},
                                    {"stood still", "reads"},
                                    {"", "linear"}};
  return table_text("under load", columns, transformed(rows, figures_in), Side::right);
}

std::string legend_text(const std::vector<Row>& rows) {
  std::string text =
      "  ms: the median latency. stood still: seconds with requests but no success.\n"
      "  linear: linearizable.";
  text +=
      std::ranges::any_of(rows, [](const Row& row) { return row.messages_per_write.has_value(); })
          ? " per write: sum of all replicas; batches share the cost.\n"
          : "\n";
  if (std::ranges::any_of(rows, &Row::costs_are_bounds)) {
    text += "  <: an upper bound, which includes reads and idle traffic.\n";
  }
  return text;
}

std::string advice_text(const std::vector<Row>& rows, Details details) {
  std::string text = "what to trust it with, from this run alone:\n";
  std::size_t name_columns = 0;
  for (const Row& row : rows) {
    name_columns = std::clamp(columns_of(row.name), name_columns, name_columns_max);
  }
  const std::size_t indent = name_columns + 4;
  for (const Row& row : rows) {
    const Advice advice = advice_of(row);
    const bool is_brief = details == Details::in_report && !advice.briefly.empty();
    const std::string line = line_begun_with(row.name, name_columns, text) + "  ";
    text += wrapped(line, advice.trust + (is_brief ? ": " + advice.briefly : ""), indent,
                    comparison_columns);
    if (details == Details::here) {
      text += wrapped(std::string(indent, ' '), advice.because, indent, comparison_columns);
    }
  }
  return text;
}

// --- proofs and notes, for both kinds of runs ----------------------------------------------------

/// Reformats the proof that a run is not linearizable, to fit the table's width. The proof has a
/// line for each operation, followed by an explanation. Each operation's line ends with two blanks
/// and a file name, and that name is moved to a line of its own.
std::string proof_text(const Judgement& judgement) {
  constexpr std::string_view wrong = "  <- wrong";
  constexpr std::size_t indent = 6;
  std::string text;
  std::string_view rest = judgement.why;
  std::vector<std::string_view> lines(judgement.result.counterexample.size());
  std::size_t begin = SIZE_MAX;  // the indentation that all lines share
  for (std::string_view& line : lines) {
    line = take_item(rest, '\n');
    begin = std::min(begin, line.find_first_not_of(' '));
  }
  for (const std::string_view line : lines) {
    const std::size_t file =
        line.rfind("  ", line.size() - (line.ends_with(wrong) ? wrong.size() + 1 : 0));
    text += wrapped("  ", line.substr(begin, line.find_last_not_of(' ', file) + 1 - begin), indent,
                    comparison_columns);
    text += wrapped(std::string(indent, ' '), line.substr(file + 2), indent, comparison_columns);
  }
  while (!rest.empty()) {
    text += paragraph(take_item(rest, '\n'));
  }
  return text;
}

std::string notes_text(const Row& row, Details details) {
  std::string text;
  const auto add_note = [&](const std::string& words) {
    text += paragraph(row.name + ": " + words);
  };
  if (row.not_understood > 0) {
    add_note(
        fmt::format("{} lines were not understood as log or history lines", row.not_understood));
  }
  std::ranges::for_each(row.notes, add_note);
  if (const std::uint64_t failures = row.experiment.other_failures; failures > 0) {
    add_note(fmt::format("{} operation{} failed while no server was down", failures,
                         failures == 1 ? "" : "s"));
  }
  if (row.linearizable.one_key_in > 1) {
    add_note(fmt::format(
        "only one key in {} was checked, because the run has too many operations to keep in memory",
        row.linearizable.one_key_in));
  }
  const bool is_no_news =
      forgot_as_expected(row) && (details == Details::in_report || has_forgotten_by_hand(row));
  if (row.linearizable.verdict == Verdict::no && !is_no_news) {
    text += paragraph(row.name + " is not linearizable; nothing explains these:") +
            proof_text(row.linearizable);
  } else if (row.linearizable.verdict == Verdict::cannot_tell) {
    add_note("cannot tell whether it is linearizable: " + row.linearizable.why);
  }
  return text;
}

}  // namespace

std::string to_text(const std::vector<Row>& rows, Details details) {
  std::vector<Row> by_hand;
  std::vector<Row> loads;
  for (const Row& row : rows) {
    if (row.experiment.script.lines.empty()) {
      (row.is_by_hand ? by_hand : loads).push_back(row);
    }
  }
  std::string text = by_hand.empty() ? "" : by_hand_text(by_hand);
  if (!loads.empty()) {
    text += (text.empty() ? "" : "\n") + load_table(loads) + legend_text(loads);
  }
  if (!std::ranges::all_of(rows, &Row::seen_by_clients)) {
    text += "  *: no client logs were found, so only requests that reached a server count.\n";
  }
  text += loads.empty() ? "\n" : "\n" + advice_text(loads, details) + "\n";
  if (std::ranges::any_of(loads, forgot_as_expected)) {
    text += "Phases 1 and 2 have no disk, so they are expected to forget in a crash.\n";
  }
  for (const Row& row : rows) {
    text += notes_text(row, details);
  }
  return text;
}

std::string lesson_text(const Row& row) {
  return paragraph("close_up/" + row.name + ", a separate run: " + lesson_of(row)) +
         (row.linearizable.verdict == Verdict::no ? proof_text(row.linearizable) : "");
}

std::string paragraph(std::string_view words) {
  return wrapped("", words, 2, comparison_columns);
}

}  // namespace kv::logs
