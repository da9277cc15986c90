#include "tools/lessons/replica_states.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/checker/linearizability.h"
#include "common/core/joined.h"
#include "common/core/text/capitals.h"
#include "common/core/text/wrapping.h"
#include "common/core/transformed.h"
#include "tools/logs/files/log_lines.h"

namespace kv::lessons {
namespace {

using Row = std::vector<std::string>;

std::string index_name(std::uint32_t phase, std::uint64_t index) {
  return fmt::format("{} {}", phase == 4 ? "slot" : "index", index);
}

const char* final_word(std::uint32_t phase) {
  return phase == 4 ? "chosen" : "committed";
}

std::string text_of(const LogEntry& entry) {
  const bool is_empty = entry.text == "new leader" || entry.text == "nothing";
  return (is_empty ? "empty" : entry.text) +
         (entry.term == 0 ? "" : fmt::format(" ({})", entry.term));
}

std::string text_with_ballot(const LogEntry& entry) {
  return text_of(entry) + (entry.ballot.empty() ? "" : " (" + entry.ballot + ")");
}

std::string store_text(const ReplicaState& state) {
  const auto text_of_item = [](const auto& item) { return item.first + " = " + item.second; };
  return state.store.empty() ? "nothing" : joined(transformed(state.store, text_of_item), ", ");
}

// --- pictures ------------------------------------------------------------------------------------

/// The entries in which a new cluster agrees on its members are no part of any lesson.
std::set<std::uint64_t> indexes_in(const States& states) {
  std::set<std::uint64_t> indexes;
  for (const auto& [node, state] : states) {
    for (const auto& [index, entry] : state.log) {
      if (entry.text != "members") {
        indexes.insert(index);
      }
    }
  }
  return indexes;
}

/// If all operations have the same key, the entries show only their values.
void shorten_entries(const LessonRun& run, States& states) {
  const std::string key = run.history.empty() ? "" : run.history.front().key;
  if (std::cmp_less(std::ranges::count(run.history, key, &checker::Operation::key),
                    run.history.size())) {
    return;
  }
  const std::string beginning = key + " = ";
  for (auto& [node, state] : states) {
    for (auto& [index, entry] : state.log) {
      entry.text.erase(0, entry.text.starts_with(beginning) ? beginning.size() : 0);
    }
  }
}

Row row_of(const ReplicaState& state, std::uint32_t phase, const std::set<std::uint64_t>& indexes) {
  Row row{!state.is_up ? " (down)" : state.leads && phase == 5 ? " (leads)" : ""};
  for (const std::uint64_t index : indexes) {
    const auto entry = state.log.find(index);
    row.push_back(entry == state.log.end()
                      ? "-"
                      : text_with_ballot(entry->second) + (entry->second.is_final ? " *" : ""));
  }
  if (phase == 3) {
    row.push_back(state.locked.empty() ? "-" : joined(state.locked, ", "));
  }
  row.push_back(store_text(state));
  return row;
}

std::string table_of(const std::vector<Row>& rows) {
  std::vector<std::string> lines(rows.size(), "  │");
  for (std::size_t column = 0; column < rows.front().size(); ++column) {
    const std::size_t begin =
        std::ranges::max(transformed(lines, columns_of)) + (column == 0 ? 1 : 2);
    for (std::size_t row = 0; row < rows.size(); ++row) {
      pad_to(begin, lines[row]);
      lines[row] += rows[row][column];
    }
  }
  return joined(lines, "\n") + "\n";
}

// --- damage --------------------------------------------------------------------------------------

std::string two_final_entries(const LessonRun& run, std::uint32_t phase) {
  std::map<std::uint64_t, std::pair<std::uint32_t, LogEntry>> finals;
  for (const StateChange& change : run.changes) {
    for (const auto& [index, entry] : change.state.log) {
      if (!entry.is_final) {
        continue;
      }
      const auto& [node, first] = finals.try_emplace(index, change.node, entry).first->second;
      if (first != entry) {
        return fmt::format("In {}, node {} has `{}` as {}, and later node {} has `{}` as {}.",
                           index_name(phase, index), node, text_of(first), final_word(phase),
                           change.node, text_of(entry), final_word(phase));
      }
    }
  }
  return {};
}

/// A replica may lag, so only those count that are up, and have no lock and the same log.
std::string two_stores(const LessonRun& run) {
  const States states = states_before(run, INT64_MAX);
  for (const auto& [node, state] : states) {
    for (const auto& [other_node, other] : states) {
      if (state.is_up && other.is_up && state.locked.empty() && other.locked.empty() &&
          state.log == other.log && state.store != other.store) {
        return fmt::format("In the end node {} stores {}, but node {} stores {}.", node,
                           store_text(state), other_node, store_text(other));
      }
    }
  }
  return {};
}

std::string answered_text(const checker::Operation& operation) {
  return fmt::format("{} {}{} got {}", in_capitals(name_of(operation.verb)), operation.key,
                     operation.verb == Verb::put ? " " + operation.value : "",
                     result_text(operation));
}

/// The checker's counterexample leaves out answers that its proof does not need, so the history has
/// the words.
std::string impossible_answers(const LessonRun& run) {
  const checker::CheckResult result = checker::check_history(run.history);
  const auto text_of_own = [&run](const checker::Operation& operation) {
    const auto own = std::ranges::find(run.history, operation.client, &checker::Operation::client);
    return answered_text(own == run.history.end() ? operation : *own);
  };
  return result.verdict != checker::Verdict::not_linearizable
             ? ""
             : "No single store could give these answers: " +
                   joined(transformed(result.counterexample, text_of_own), "; ") + ".";
}

/// Counts the terms in which several candidates ran, since the last election that one has won.
std::string endless_election(const LessonRun& run) {
  constexpr std::ptrdiff_t split_terms_min = 3;
  std::map<std::string, std::size_t> candidates;  // by term
  for (const logs::TimedLine& line : run.lines) {
    const std::string_view fields = logs::fields_of(line.text);
    const logs::Event event = logs::head_of(fields).id;
    if (event == logs::Event::leader) {
      candidates.clear();
    } else if (event == logs::Event::candidate) {
      ++candidates[std::string{logs::find_field(fields, "term").value_or("")}];
    }
  }
  const std::ptrdiff_t split_terms =
      std::ranges::count_if(candidates, [](const auto& each) { return each.second > 1; });
  return split_terms < split_terms_min
             ? ""
             : fmt::format("The votes were split in {} terms, and the run ends without a leader.",
                           split_terms);
}

}  // namespace

States states_before(const LessonRun& run, logs::Micros before) {
  States states;
  for (const StateChange& change : run.changes) {
    if (change.at < before) {
      states[change.node] = change.state;
    }
  }
  return states;
}

std::string result_text(const checker::Operation& operation) {
  if (is_unknown(operation)) {
    return "no result";
  }
  const bool has_value = operation.verb == Verb::get && operation.result == Status::ok;
  return has_value ? operation.value : in_capitals(name_of(operation.result));
}

std::string picture_of(const LessonRun& run, std::uint32_t phase, logs::Micros before) {
  States states = states_before(run, before);
  shorten_entries(run, states);
  const std::set<std::uint64_t> indexes = indexes_in(states);
  std::vector<Row> rows;
  std::vector<std::vector<std::uint32_t>> nodes;  // of each row
  for (const auto& [node, state] : states) {
    const Row row = row_of(state, phase, indexes);
    const auto index = static_cast<std::size_t>(std::ranges::find(rows, row) - rows.begin());
    if (index == rows.size()) {
      rows.push_back(row);
      nodes.emplace_back();
    }
    nodes[index].push_back(node);
  }
  for (std::size_t row = 0; row < rows.size(); ++row) {
    rows[row].front().insert(0, joined(nodes[row], " "));
  }
  Row head{"node"};
  for (const std::uint64_t index : indexes) {
    head.push_back(index_name(phase, index));
  }
  if (phase == 3) {
    head.emplace_back("locked");
  }
  head.emplace_back("store");
  rows.insert(rows.begin(), std::move(head));
  return table_of(rows);
}

std::string entries_text(const LessonRun& run, std::uint32_t node, logs::Micros before,
                         std::uint64_t first, std::uint64_t last) {
  States states = states_before(run, before);
  shorten_entries(run, states);
  std::vector<std::string> texts;
  for (std::uint64_t index = first; index <= last; ++index) {
    const auto entry = states[node].log.find(index);
    if (entry == states[node].log.end()) {
      return {};
    }
    texts.push_back(text_of(entry->second));
  }
  return joined(texts, ", ");
}

std::string open_entries_text(const LessonRun& run, std::uint32_t node, logs::Micros before) {
  States states = states_before(run, before);
  std::vector<std::string> texts;
  for (const auto& [index, entry] : states[node].log) {
    if (!entry.is_final) {
      texts.push_back(text_with_ballot(entry));
    }
  }
  return joined(texts, ", ");
}

std::vector<std::string> damage_in(const LessonRun& run, std::uint32_t phase) {
  std::vector<std::string> found{two_final_entries(run, phase), two_stores(run),
                                 impossible_answers(run), endless_election(run)};
  std::erase(found, "");
  if (run.broken_invariant) {
    found.push_back("The simulator's check `" + *run.broken_invariant + "` has failed.");
  }
  return found;
}

}  // namespace kv::lessons
