#include "tools/logs/trace/trace.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "common/core/utf8.h"
#include "tools/logs/trace/trace_arrows.h"
#include "tools/logs/trace/trace_entry.h"

namespace kv::logs {
namespace {

/// Lines without an ID can belong to an operation from `trace_lead` before its first line until
/// `trace_trail` after its last line. Outside that time, a cluster that restarted with empty disks
/// may have used the same slots, indexes or transaction IDs.
constexpr Micros trace_lead = 50'000;
constexpr Micros trace_trail = 1'000'000;

/// Sorts the steps by time. Steps with the same time are put in the order of cause and effect.
void sort_steps(std::vector<Step>& steps) {
  std::ranges::stable_sort(steps, {}, [](const Step& step) {
    const Duty duty = type_of(step).duty;
    const int rank = duty == Duty::request   ? 0
                     : duty == Duty::applies ? 2
                     : duty == Duty::answer  ? 3
                                             : 1;
    return std::tuple{step.at, rank, (step.author == Author::client) == (duty == Duty::answer)};
  });
}

/// Keeps only the first step in which each node applies an entry, because a restarted replica may
/// apply the entry again.
void drop_replays(std::vector<Step>& steps) {
  std::set<std::pair<std::uint32_t, std::uint64_t>> applied;
  std::erase_if(steps, [&applied](const Step& step) {
    const EventType& type = type_of(step);
    const auto index = place_in(type, step.rest);
    return type.duty == Duty::applies && index && !applied.emplace(step.node, *index).second;
  });
}

/// Folds three or more copies of a message in a row into two steps. The first step stands for all
/// copies but the last, and gets their count as a field: "times=5".
void fold_resends(std::vector<Step>& steps) {
  std::vector<Step> folded;
  for (auto first = steps.begin(); first != steps.end();) {
    const auto end = std::find_if(first + 1, steps.end(), [&first](const Step& step) {
      return type_of(step).receiver != OtherEnd::to || step.node != first->node ||
             step.event != first->event || step.rest != first->rest;
    });
    const auto copies = end - first;
    folded.push_back(std::move(*first));
    if (copies > 2) {
      folded.back().rest += fmt::format(" times={}", copies - 1);
    }
    first = copies > 2 ? end - 1 : first + 1;
  }
  steps = std::move(folded);
}

/// Makes sure that the deciding node's apply step is not earlier than its decision. In logs of
/// release 0.3.0, Raft's apply line can come just before the commit line that caused it.
void apply_after(const Step& decision, std::uint64_t index, std::vector<Step>& steps) {
  for (Step& step : steps) {
    const EventType& type = type_of(step);
    if (type.duty == Duty::applies && step.node == decision.node &&
        place_in(type, step.rest) == index) {
      step.at = std::max(step.at, decision.at);
    }
  }
}

std::string marker_columns(const Step& step, const std::set<std::uint32_t>& senders,
                           std::uint32_t nodes) {
  std::string marks = step.node == 0 ? " o " : "   ";
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    marks += node == step.node ? " o" : senders.contains(node) ? " ." : "  ";
  }
  return marks;
}

}  // namespace

Traces::Traces(const std::vector<std::string>& ops, std::uint32_t phase) : phase_(phase) {
  for (const std::string& op : ops) {
    ways_[op];
  }
}

Result<> Traces::read(const std::vector<std::string>& files) {
  if (Result<> read = read_timed_lines(files, std::bind_front(&Traces::own_line, this)); !read) {
    return read;
  }
  for (auto& [op, way] : ways_) {
    find_ties(way);
  }
  return read_timed_lines(files, std::bind_front(&Traces::other_line, this));
}

bool Traces::counts(const LineHead& head) const {
  return phase_ == 0 || head.phase == 0 || head.phase == phase_;
}

void Traces::own_line(Micros at, std::string_view text) {
  const std::string_view fields = fields_of(text);
  const auto op = find_field(fields, "op");
  const auto found = op ? ways_.find(unquoted(*op)) : ways_.end();
  // Duplicate lines are skipped, because some users keep copies beside their logs.
  if (found != ways_.end() && counts(head_of(fields)) && !seen_.again(text)) {
    keep(step_of(at, fields), found->second.own);
  }
}

void Traces::find_ties(Way& way) {
  if (way.own.empty()) {
    return;
  }
  sort_steps(way.own);
  drop_replays(way.own);
  way.when = {way.own.front().at - trace_lead, way.own.back().at + trace_trail};
  std::set<std::string_view> transactions;
  for (const Step& step : way.own) {
    way.phase = way.phase == 0 ? step.phase : way.phase;
    const auto txn = find_field(step.rest, "txn");
    if (txn && transactions.size() < ties_max && transactions.insert(*txn).second) {
      transactions_.emplace(*txn, &way);
    }
    const auto index = place_in(type_of(step), step.rest);
    if (index && way.entries.size() < ties_max) {
      way.entries[*index];
    }
  }
  if (!way.entries.empty()) {
    with_entries_.push_back(&way);
  }
}

/// Handles the lines without an operation ID, in the second pass over the files. The first pass has
/// already handled the lines with an ID.
void Traces::other_line(Micros at, std::string_view text) {
  const std::string_view fields = fields_of(text);
  const LineHead head = head_of(fields);
  if (head.author == Author::client || !counts(head) || find_field(fields, "op")) {
    return;
  }
  const EventType* const type = declared_event(head.author, head.phase, head.event, fields);
  if (type != nullptr && concerns_all(type->duty)) {
    if (meanwhile_.size() < meanwhile_max && !seen_.again(text)) {
      meanwhile_.push_back(step_of(at, fields));
    }
  } else if (type != nullptr && !type->place.empty()) {
    entry_line(at, fields, *type);
  } else if (const auto txn = transactions_.empty() ? std::nullopt : find_field(fields, "txn")) {
    const auto [begin, end] = transactions_.equal_range(*txn);
    const bool fresh = begin != end && !seen_.again(text);
    for (auto tied = begin; fresh && tied != end; ++tied) {
      if (Way& way = *tied->second; at >= way.when.begin && at <= way.when.end) {
        keep(step_of(at, fields), way.of_transactions);
      }
    }
  }
}

void Traces::entry_line(Micros at, std::string_view fields, const EventType& type) {
  const auto index = place_in(type, fields);
  if (with_entries_.empty() || !index || type.duty == Duty::names) {
    return;
  }
  Step step = step_of(at, fields);
  if (type.duty == Duty::begins) {
    rounds_[step.node] = step.round;
  } else if (step.round.empty()) {
    // The line names no ballot. A Paxos proposer only takes answers to its latest ballot.
    step.round = rounds_[step.node];
  }
  const std::string sort = fmt::format("{} {} {} {}", step.node, step.event, step.from, step.round);
  for (Way* const way : with_entries_) {
    if (at < way->when.begin || at > way->when.end || step.phase != way->phase) {
      continue;
    }
    for (auto& [own_index, entry] : way->entries) {
      if ((type.covers ? own_index <= *index : own_index == *index) &&
          entry.counts[sort]++ < candidates_max) {
        keep(step, entry.candidates);
      }
    }
  }
}

void Traces::keep(Step step, std::vector<Step>& steps) {
  if (steps.size() < way_steps_max && steps_ < steps_max) {
    steps.push_back(std::move(step));
    ++steps_;
  }
}

/// Adds the faults and elections during the operation. Elections after the last answer are left
/// out, because they did not delay the operation.
void Traces::add_meanwhile(const Way& way, std::vector<Step>& steps) const {
  const auto answer = std::find_if(way.own.rbegin(), way.own.rend(), [](const Step& step) {
    return type_of(step).duty == Duty::answer;
  });
  const Interval faults{way.when.begin, way.own.back().at};
  const Interval elections{way.own.front().at, answer == way.own.rend() ? faults.end : answer->at};
  for (const Step& step : meanwhile_) {
    if (step.at < faults.begin || step.at > faults.end || steps.size() >= way_steps_max ||
        (way.phase != 0 && step.phase != 0 && step.phase != way.phase)) {
      continue;
    }
    if (type_of(step).duty == Duty::fault ||
        (step.at >= elections.begin && step.at <= elections.end)) {
      steps.push_back(step);
    }
  }
}

std::vector<Step> Traces::steps_of(std::string_view op) const {
  const auto found = ways_.find(op);
  if (found == ways_.end() || found->second.own.empty()) {
    return {};
  }
  const Way& way = found->second;
  std::vector<Step> steps;
  add_meanwhile(way, steps);
  std::ranges::copy_if(way.own, std::back_inserter(steps),
                       [](const Step& step) { return type_of(step).duty != Duty::names; });
  steps.insert(steps.end(), way.of_transactions.begin(), way.of_transactions.end());
  std::set<std::tuple<Micros, std::uint32_t, std::string, std::string>> picked;
  for (const auto& [index, entry] : way.entries) {
    std::vector<Step> candidates = entry.candidates;
    sort_steps(candidates);
    for (Step& step : steps_of_entry(index, way.own, candidates)) {
      if (type_of(step).duty == Duty::decides) {
        apply_after(step, index, steps);
      }
      // One line can be about two entries of a retried operation, but is added only once.
      if (picked.emplace(step.at, step.node, step.event, step.rest).second) {
        steps.push_back(std::move(step));
      }
    }
  }
  sort_steps(steps);
  fold_resends(steps);
  return steps;
}

std::string wrong_clock(const std::vector<Step>& steps) {
  const auto of_client = [](Duty duty) {
    return [duty](const Step& step) {
      return step.author == Author::client && type_of(step).duty == duty;
    };
  };
  const auto request = std::ranges::find_if(steps, of_client(Duty::request));
  const auto answer = std::ranges::find_if(steps, of_client(Duty::answer));
  return request != steps.end() && answer < request
             ? "the answer precedes its request: a clock was set back, so the order may be wrong\n"
             : "";
}

std::string to_text(const std::vector<Step>& steps, std::uint32_t nodes) {
  std::string text = fmt::format("{:>12}  cl ", "ms");
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    text += " " + std::to_string(node);
  }
  text += "\n";
  std::vector<std::set<std::uint32_t>> senders(steps.size());
  for (const Arrow& arrow : arrows_of(steps)) {
    if (arrow.arrived) {
      senders[*arrow.arrived].insert(arrow.from);
    }
  }
  const auto own = std::ranges::find_if(
      steps, [](const Step& step) { return type_of(step).duty != Duty::fault; });
  const Micros zero = own == steps.end() ? 0 : own->at;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const Step& step = steps[i];
    const std::string marks =
        step.author == Author::cluster ? "----" : marker_columns(step, senders[i], nodes) + " ";
    text += fmt::format("{:>12.3f}  {} {} {}\n", static_cast<double>(step.at - zero) * 1e-3, marks,
                        escaped(step.event), escaped(step.rest));
  }
  return text + wrong_clock(steps);
}

}  // namespace kv::logs
