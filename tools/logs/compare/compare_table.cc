#include "tools/logs/compare/compare_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>

#include "tools/logs/compare/run_words.h"

namespace kv::logs {
namespace {

constexpr std::string_view nothing = "-";

struct Column {
  std::string_view group;  // above the first column of a group
  std::string_view title;
  std::size_t width;
};

constexpr std::array columns{Column{"", "phase", 0},
                             Column{"", "operations", 8},
                             Column{"writes", "per s", 7},
                             Column{"", "p50 ms", 7},
                             Column{"", "p99 ms", 7},
                             Column{"reads", "per s", 7},
                             Column{"", "p50 ms", 7},
                             Column{"", "p99 ms", 7},
                             Column{"per write", "msgs", 6},
                             Column{"", "syncs", 6},
                             Column{"stood still, s", "writes", 7},
                             Column{"", "reads", 6},
                             Column{"", "linear", 8}};

std::string optional_number(const std::optional<double>& number, int decimals) {
  return number ? fmt::format("{:.{}f}", *number, decimals) : std::string{nothing};
}

std::string milliseconds(const Speed& speed, double micros) {
  return speed.answered == 0 ? std::string{nothing}
                             : fmt::format("{:.{}f}", micros * 1e-3, micros < 100'000 ? 2 : 0);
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

std::array<std::string, columns.size()> cells_of(const Row& row) {
  const auto rate = [&row](const Speed& speed) {
    return row.is_sample ? std::string{nothing} : rate_text(speed);
  };
  const auto cost = [&row](const std::optional<double>& number, int decimals) {
    return (number && row.costs_are_bounds ? "<" : "") + optional_number(number, decimals);
  };
  return {row.name + (row.seen_by_clients ? "" : " *"),
          (row.is_sample ? ">" : "") + std::to_string(row.operations),
          rate(row.writes),
          milliseconds(row.writes, row.writes.p50_us),
          milliseconds(row.writes, row.writes.p99_us),
          rate(row.reads),
          milliseconds(row.reads, row.reads.p50_us),
          milliseconds(row.reads, row.reads.p99_us),
          cost(row.messages_per_write, 1),
          cost(row.syncs_per_write, 2),
          optional_number(row.without_writes_s, 2),
          optional_number(row.without_reads_s, 2),
          word_of(row.linearizable)};
}

/// A title that is wider than its column begins above the column before.
std::string heads_text(std::size_t first_width) {
  std::string groups;
  std::string titles{columns[0].title};
  std::size_t end = first_width;
  for (const Column& column : std::span{columns}.subspan(1)) {
    end += column.width;
    titles.resize(end - column.title.size(), ' ');
    if (!column.group.empty()) {
      groups.resize(titles.size(), ' ');
      groups += column.group;
    }
    titles += column.title;
  }
  return groups + "\n" + titles + "\n";
}

std::string legend_text(const std::vector<Row>& rows) {
  std::string text =
      "per write: what writes caused at all replicas; under load they share it. linear: "
      "linearizable\n"
      "stood still: the sum of all times of 0.25 s or more in which clients waited in vain\n";
  if (std::ranges::any_of(rows, &Row::costs_are_bounds)) {
    text += "<: with reads and idle traffic, which these logs don't count apart\n";
  }
  if (!std::ranges::all_of(rows, &Row::seen_by_clients)) {
    text += "*: without logs of clients; these are the servers' own counts\n";
  }
  return text;
}

std::string advice_text(const std::vector<Row>& rows, std::size_t first_width, Details details) {
  std::string text = "what to trust it with, from this run alone:\n";
  for (const Row& row : rows) {
    const Advice advice = advice_of(row);
    text += fmt::format("{:<{}}{}", row.name, first_width, advice.trust);
    if (details == Details::here) {
      text += fmt::format("\n{:<{}}  {}", "", first_width, advice.because);
    } else if (!advice.briefly.empty()) {
      text += ": " + advice.briefly;
    }
    text += "\n";
  }
  if (std::ranges::any_of(rows, forgot_as_expected)) {
    text += "Phases 1 and 2 have no disk, so they are expected to forget in a crash.";
    text += details == Details::in_report ? " The report has the proofs.\n" : "\n";
  }
  return text;
}

std::string notes_text(const Row& row, Details details) {
  std::string text;
  if (row.not_understood > 0) {
    text += fmt::format("{}: {} lines were not understood\n", row.name, row.not_understood);
  }
  for (const std::string& note : row.notes) {
    text += row.name + ": " + note + "\n";
  }
  if (row.linearizable.one_key_in > 1) {
    text += fmt::format(
        "{}: too many operations to hold; one key in {} was judged, with all of its own\n",
        row.name, row.linearizable.one_key_in);
  }
  if (row.linearizable.verdict == Verdict::no &&
      (details == Details::here || !forgot_as_expected(row))) {
    text += row.name + " is not linearizable; nothing explains these:\n" + row.linearizable.why;
  } else if (row.linearizable.verdict == Verdict::cannot_tell) {
    text += row.name + ": can't decide whether it is linearizable: " + row.linearizable.why + "\n";
  }
  return text;
}

}  // namespace

std::string to_text(const std::vector<Row>& rows, Details details) {
  std::size_t first_width = 16;
  for (const Row& row : rows) {
    first_width = std::max(first_width, row.name.size() + 2);
  }
  std::string text = heads_text(first_width);
  for (const Row& row : rows) {
    const auto cells = cells_of(row);
    text += fmt::format("{:<{}}", cells[0], first_width);
    for (std::size_t i = 1; i < columns.size(); ++i) {
      text += fmt::format(" {:>{}}", cells[i], columns[i].width - 1);
    }
    text += "\n";
  }
  text += legend_text(rows) + advice_text(rows, first_width, details);
  for (const Row& row : rows) {
    text += notes_text(row, details);
  }
  return text;
}

}  // namespace kv::logs
