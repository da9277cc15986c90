#include "tools/lessons/facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <tuple>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "tools/lessons/replica_states.h"
#include "tools/lessons/timeline.h"

namespace kv::lessons {
namespace {

using Words = std::vector<std::string>;

bool writes(const LogEntry& entry, std::string_view value) {
  return (entry.text + ',').contains(fmt::format(" = {},", value));
}

bool holds(const ReplicaState& state, std::string_view value) {
  return std::ranges::any_of(state.log,
                             [&](const auto& each) { return writes(each.second, value); });
}

bool stores(const ReplicaState& state, std::string_view value) {
  return std::ranges::any_of(state.store, [&](const auto& item) { return item.second == value; });
}

bool knows_as_final(const ReplicaState& state, std::string_view value) {
  return stores(state, value) || std::ranges::any_of(state.log, [&](const auto& each) {
           return each.second.is_final && writes(each.second, value);
         });
}

/// Answers questions about a run, as it is just before `end`.
class FactFinder {
 public:
  FactFinder(const LessonRun& run, logs::Micros begin, logs::Micros end)
      : run_(run), begin_(begin), end_(end), states_(states_before(run, end)) {}
  FactFinder(LessonRun&&, logs::Micros, logs::Micros) = delete;

  /// Empty if there is no such question.
  std::optional<Words> answer(std::string_view question) const;

 private:
  using ValueTest = bool (FactFinder::*)(std::string_view) const;
  using StateTest = bool (*)(const ReplicaState&, std::string_view);

  bool is_chosen(std::string_view value) const;
  bool is_committed(std::string_view value) const { return any_node_ever(knows_as_final, value); }
  bool is_lost(std::string_view value) const;
  bool any_node_ever(StateTest test, std::string_view value) const;

  std::vector<checker::Operation> operations() const;
  Words values(ValueTest test) const;
  Words nodes(const std::function<bool(const ReplicaState&)>& test) const;
  Words count_lines(std::string_view fields) const;

  const LessonRun& run_;
  logs::Micros begin_;
  logs::Micros end_;
  States states_;
};

std::optional<Words> FactFinder::answer(std::string_view question) const {
  if (question == "chosen") {
    return values(&FactFinder::is_chosen);
  }
  if (question == "committed") {
    return values(&FactFinder::is_committed);
  }
  if (question == "lost") {
    return values(&FactFinder::is_lost);
  }
  if (question == "locked") {
    return nodes([](const ReplicaState& state) { return state.is_up && !state.locked.empty(); });
  }
  if (question == "leads") {
    return nodes([](const ReplicaState& state) { return state.is_up && state.leads; });
  }
  if (question == "down") {
    return nodes([](const ReplicaState& state) { return !state.is_up; });
  }
  if (question == "answers") {
    return transformed(operations(), result_text);
  }
  std::string_view rest = question;
  const std::string_view verb = logs::take_item(rest, ' ');
  if (verb == "holds" && !rest.empty()) {
    return nodes([rest](const ReplicaState& state) { return holds(state, rest); });
  }
  if (verb == "stores" && !rest.empty()) {
    return nodes([rest](const ReplicaState& state) { return stores(state, rest); });
  }
  return verb == "lines" ? std::optional{count_lines(rest)} : std::nullopt;
}

/// Paxos Made Simple, 2.2: a value is chosen when a majority has accepted one proposal with it.
/// That can be long before any node knows it, and the acceptors need not have it at the same time.
bool FactFinder::is_chosen(std::string_view value) const {
  std::map<std::tuple<std::uint64_t, std::string>, std::set<std::uint32_t>> acceptors;
  for (const StateChange& change : run_.changes) {
    for (const auto& [slot, entry] : change.state.log) {
      if (change.at < end_ && !entry.ballot.empty() && writes(entry, value)) {
        acceptors[{slot, entry.ballot}].insert(change.node);
      }
    }
  }
  return std::ranges::any_of(
      acceptors, [this](const auto& each) { return 2 * each.second.size() > states_.size(); });
}

bool FactFinder::is_lost(std::string_view value) const {
  return any_node_ever(holds, value) && std::ranges::none_of(states_, [value](const auto& each) {
           return each.second.is_up && holds(each.second, value);
         });
}

bool FactFinder::any_node_ever(StateTest test, std::string_view value) const {
  return std::ranges::any_of(run_.changes, [&](const StateChange& change) {
    return change.at < end_ && test(change.state, value);
  });
}

std::vector<checker::Operation> FactFinder::operations() const {
  std::vector<checker::Operation> history = run_.history;
  std::ranges::stable_sort(history, {}, &checker::Operation::call);
  return history;
}

Words FactFinder::values(ValueTest test) const {
  Words found;
  for (const checker::Operation& operation : operations()) {
    if (operation.verb == Verb::put && (this->*test)(operation.value)) {
      found.push_back(operation.value);
    }
  }
  return found;
}

Words FactFinder::nodes(const std::function<bool(const ReplicaState&)>& test) const {
  Words found;
  for (const auto& [node, state] : states_) {
    if (test(state)) {
      found.push_back(std::to_string(node));
    }
  }
  return found;
}

Words FactFinder::count_lines(std::string_view fields) const {
  return {std::to_string(std::ranges::count_if(run_.lines, [&](const logs::TimedLine& line) {
    return line.at >= begin_ && line.at < end_ && has_fields(line.text, fields);
  }))};
}

}  // namespace

std::vector<std::string> mismatches_of(const Lesson& lesson, const LessonRun& run, Rule rule) {
  const std::vector<logs::Micros> bounds = section_bounds(lesson, run);
  std::vector<std::string> sentences;
  for (const StatedFact& fact : lesson.facts) {
    if (fact.sections_above >= bounds.size() || fact.only_if.value_or(rule) != rule) {
      continue;
    }
    const logs::Micros begin = fact.sections_above == 0 ? 0 : bounds[fact.sections_above - 1];
    const std::optional<Words> words =
        FactFinder{run, begin, bounds[fact.sections_above]}.answer(fact.question);
    const std::string location = fmt::format("{}:{}", lesson.path, fact.line);
    if (!words) {
      sentences.push_back(
          fmt::format("{} asks `{}`, which is not a known question.", location, fact.question));
    } else if (const std::string found = words->empty() ? "none" : joined(*words, ", ");
               found != fact.answer) {
      sentences.push_back(fmt::format("{0} says `{1}: {2}`, but the run has `{1}: {3}`.", location,
                                      fact.question, fact.answer, found));
    }
  }
  if (const std::size_t begun = bounds.size() - 1; begun < lesson.sections.size()) {
    sentences.push_back(fmt::format("The run has ended before the lesson's next step came: `{}`.",
                                    lesson.sections[begun].cue));
  }
  return sentences;
}

}  // namespace kv::lessons
