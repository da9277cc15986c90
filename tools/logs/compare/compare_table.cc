#include "tools/logs/compare/compare_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "tools/logs/compare/run_words.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/steps/usual_operations.h"
#include "tools/logs/steps/wrapping.h"

namespace kv::logs {
namespace {

constexpr std::string_view nothing = "-";
/// A longer name of a run has a line of its own.
constexpr std::size_t name_columns_max = 16;
constexpr std::size_t gap_columns_max = 4;

/// Lines of the same width: a heading, the titles of the columns, and one line for each run.
using TextBlock = std::vector<std::string>;

struct Column {
  std::string_view title;
  std::function<std::string(const Row&)> cell;
  bool is_optional = false;  // it is left out if no run has a figure
};

std::string optional_number(const std::optional<double>& number, int decimals) {
  return number ? fmt::format("{:.{}f}", *number, decimals) : std::string{nothing};
}

std::string median_text(const Speed& speed) {
  const int decimals = speed.p50_us < 9'995 ? 2 : speed.p50_us < 99'950 ? 1 : 0;
  return speed.answered == 0 ? std::string{nothing}
                             : fmt::format("{:.{}f}", speed.p50_us * 1e-3, decimals);
}

std::string word_of(const Judgement& judgement) {
  switch (judgement.verdict) {
    case Verdict::yes:
      return judgement.one_key_in == 1 ? "yes" : "yes 1/" + std::to_string(judgement.one_key_in);
    case Verdict::no:
      return "NO";
    case Verdict::cannot_tell:
      return "?";
    case Verdict::nothing_to_judge:
      break;
  }
  return std::string{nothing};
}

/// Empty if all its columns are left out.
TextBlock block_of(std::string_view heading, const std::vector<Column>& columns,
                   const std::vector<Row>& rows) {
  const auto align = [](TextBlock& lines) {
    const std::size_t width = std::ranges::max(lines, {}, &std::string::size).size();
    for (std::string& line : lines) {
      line.insert(0, width - line.size(), ' ');
    }
  };
  TextBlock block;
  for (const Column& column : columns) {
    TextBlock cells{std::string{column.title}};
    for (const Row& row : rows) {
      cells.push_back(column.cell(row));
    }
    if (column.is_optional && std::ranges::count(cells, nothing) == std::ssize(rows)) {
      continue;
    }
    align(cells);
    block.resize(cells.size());
    for (std::size_t i = 0; i < cells.size(); ++i) {
      block[i] += (block[i].empty() ? "" : " ") + cells[i];
    }
  }
  if (!block.empty()) {
    block.emplace(block.begin(), heading);
    align(block);
  }
  return block;
}

std::vector<Column> speed_columns(Speed Row::*speed) {
  const auto rate = [speed](const Row& row) {
    return row.is_sample || row.is_by_hand ? std::string{nothing} : rate_text(row.*speed);
  };
  return {{"per s", rate, true},
          {"ms", [speed](const Row& row) { return median_text(row.*speed); }}};
}

Column cost_column(std::string_view title, std::optional<double> Row::*cost, int decimals) {
  const auto cell = [=](const Row& row) {
    return (row.*cost && row.costs_are_bounds ? "<" : "") + optional_number(row.*cost, decimals);
  };
  return {title, cell, true};
}

Column seconds_column(std::string_view title, std::optional<double> Row::*seconds) {
  return {title, [seconds](const Row& row) { return optional_number(row.*seconds, 2); }};
}

std::vector<TextBlock> blocks_of(const std::vector<Row>& rows) {
  const auto operations = [](const Row& row) {
    return (row.is_sample ? ">" : "") + std::to_string(row.operations);
  };
  const auto verdict = [](const Row& row) { return word_of(row.linearizable); };
  std::vector<TextBlock> blocks{block_of("", {{"ops", operations}}, rows),
                                block_of("writes", speed_columns(&Row::writes), rows),
                                block_of("reads", speed_columns(&Row::reads), rows),
                                block_of("per write",
                                         {cost_column("msgs", &Row::messages_per_write, 1),
                                          cost_column("syncs", &Row::syncs_per_write, 2)},
                                         rows),
                                block_of("stood still",
                                         {seconds_column("writes", &Row::without_writes_s),
                                          seconds_column("reads", &Row::without_reads_s)},
                                         rows),
                                block_of("", {{"linear", verdict}}, rows)};
  std::erase(blocks, TextBlock{});
  return blocks;
}

/// Begins a line with the name, in exactly `columns`. A wider name goes to `text` instead.
std::string line_begun_with(const std::string& name, std::size_t columns, std::string& text) {
  const bool fits = columns_of(name) <= columns;
  text += fits ? "" : paragraph(name);
  std::string line = fits ? name : "";
  return line.append(columns - columns_of(line), ' ');
}

std::string table_text(const std::vector<Row>& rows) {
  const std::vector<TextBlock> blocks = blocks_of(rows);
  std::size_t spare = comparison_columns - blocks.size();
  for (const TextBlock& block : blocks) {
    spare -= std::min(spare, block.front().size());
  }
  std::vector<std::string> names{"", "run"};
  for (const Row& row : rows) {
    names.push_back(row.name + (row.seen_by_clients ? "" : " *"));
  }
  const std::size_t name_columns =
      std::min(spare, columns_of(std::ranges::max(names, {}, columns_of)));
  const std::size_t gap = std::min(gap_columns_max, 1 + (spare - name_columns) / blocks.size());
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    std::string line = line_begun_with(names[i], name_columns, text);
    for (const TextBlock& block : blocks) {
      line.append(gap, ' ').append(block[i]);
    }
    text += line.erase(line.find_last_not_of(' ') + 1) + "\n";
  }
  return text;
}

std::string legend_text(const std::vector<Row>& rows) {
  std::string text =
      "  ms: the median latency. stood still: the seconds that clients waited in vain.\n"
      "  linear: linearizable.";
  text +=
      std::ranges::any_of(rows, [](const Row& row) { return row.messages_per_write.has_value(); })
          ? " per write: at all replicas; a load's writes share them.\n"
          : "\n";
  if (std::ranges::any_of(rows, &Row::costs_are_bounds)) {
    text += "  <: with reads and idle traffic, which these logs don't count apart.\n";
  }
  if (!std::ranges::all_of(rows, &Row::seen_by_clients)) {
    text += "  *: without logs of clients; these are the servers' own counts.\n";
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

/// A proof has a line for each operation, and then sentences. In such a line, two blanks come
/// before the file, which gets a line of its own here.
std::string proof_text(const Judgement& judgement) {
  constexpr std::string_view wrong = "  <- wrong";
  constexpr std::size_t indent = 6;
  std::string text;
  std::string_view rest = judgement.why;
  std::vector<std::string_view> lines(judgement.result.piece.size());
  std::size_t begin = SIZE_MAX;  // of the widest time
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
  const auto note = [&](const std::string& words) { text += paragraph(row.name + ": " + words); };
  if (row.not_understood > 0) {
    note(fmt::format("{} lines were not understood", row.not_understood));
  }
  std::ranges::for_each(row.notes, note);
  if (row.linearizable.one_key_in > 1) {
    note(fmt::format("too many operations to hold, so one key in {} was judged",
                     row.linearizable.one_key_in));
  }
  if (row.linearizable.verdict == Verdict::no &&
      (details == Details::here || !forgot_as_expected(row))) {
    text += paragraph(row.name + " is not linearizable; nothing explains these:") +
            proof_text(row.linearizable);
  } else if (row.linearizable.verdict == Verdict::cannot_tell) {
    note("cannot tell whether it is linearizable: " + row.linearizable.why);
  }
  return text;
}

}  // namespace

std::string to_text(const std::vector<Row>& rows, Details details) {
  std::string text =
      table_text(rows) + legend_text(rows) + "\n" + advice_text(rows, details) + "\n";
  if (std::ranges::any_of(rows, forgot_as_expected)) {
    text += "Phases 1 and 2 have no disk, so they are expected to forget in a crash.\n";
  }
  for (const Row& row : rows) {
    text += notes_text(row, details);
  }
  return text;
}

std::string lesson_text(const Row& row, Details details) {
  const std::string words = details == Details::here ? lesson_of(row) : short_lesson_of(row) + ".";
  return paragraph("close_up/" + row.name + ", a run of its own: " + words) +
         (row.linearizable.verdict == Verdict::no ? proof_text(row.linearizable) : "");
}

std::string paragraph(std::string_view words) {
  return wrapped("", words, 2, comparison_columns);
}

}  // namespace kv::logs
