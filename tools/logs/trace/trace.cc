#include "tools/logs/trace/trace.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "common/core/utf8.h"
#include "tools/logs/model/message.h"
#include "tools/logs/trace/trace_arrows.h"

namespace kv::logs {
namespace {

/// A trace shows the faults from this long before the operation's first line.
constexpr Micros trace_lead = 50'000;

/// Sorts the steps by time. Steps with the same time are put in the order of cause and effect.
void sort_steps(std::vector<Step>& steps) {
  std::ranges::stable_sort(steps, {}, [](const Step& step) {
    const Duty duty = step.duty;
    const int rank = duty == Duty::request                              ? 0
                     : duty == Duty::applies || step.id == Event::apply ? 2
                     : duty == Duty::answer                             ? 3
                                                                        : 1;
    return std::tuple{step.at, rank, (step.author == Author::client) == (duty == Duty::answer)};
  });
}

/// Keeps only the first step in which each node applies an entry, because a restarted replica may
/// apply the entry again.
void drop_replays(std::vector<Step>& steps) {
  std::set<std::pair<std::uint32_t, std::uint64_t>> applied;
  std::erase_if(steps, [&applied](const Step& step) {
    const std::uint64_t index = indexes_in(step).last;
    return step.duty == Duty::applies && index != 0 && !applied.emplace(step.node, index).second;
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
  sort_steps(meanwhile_);
  std::ranges::for_each(meanwhile_, [this](const Step& step) { finder_.follow(step); });
  for (auto& [op, way] : ways_) {
    sort_steps(way.own);
    drop_replays(way.own);
    std::ranges::for_each(way.own, [this](const Step& step) { finder_.follow(step); });
  }
  return read_timed_lines(files, std::bind_front(&Traces::other_line, this));
}

/// Keeps the lines with an operation's ID, and the lines that concern all operations. Duplicate
/// lines are skipped, because some users keep copies beside their logs.
void Traces::own_line(Micros at, std::string_view text) {
  const std::string_view fields = fields_of(text);
  const auto op = find_field(fields, "op");
  const auto found = op ? ways_.find(unquoted(*op)) : ways_.end();
  const LineHead head = op && found == ways_.end() ? LineHead{} : head_of(fields);
  if (head.event.empty() || (phase_ != 0 && head.phase != 0 && head.phase != phase_)) {
    return;
  }
  const EventType* const type = declared_event(head.author, head.phase, head.id);
  if (op && !seen_.again(text)) {
    keep(step_of(at, fields), found->second.own);
  } else if (!op && type != nullptr && concerns_all(type->duty) &&
             meanwhile_.size() < meanwhile_max && !seen_.again(text)) {
    meanwhile_.push_back(step_of(at, fields));
  }
}

void Traces::other_line(Micros at, std::string_view text) {
  const std::string_view fields = fields_of(text);
  const LineHead head = find_field(fields, "op") ? LineHead{} : head_of(fields);
  const EventType* const type = declared_event(head.author, head.phase, head.id);
  if ((type == nullptr || type->index_field.empty()) &&
      (head.phase != 3 || !find_field(fields, "txn"))) {
    return;
  }
  Step step = step_of(at, fields);
  std::set<std::string_view> ops;  // one line can be about two entries of a retried operation
  for (const auto* const attempt : finder_.attempts_of(step)) {
    const Step& named = attempt->named;
    // A leader's own acceptor can log that it stores a value before the proposer logs its proposal.
    const bool is_own_copy =
        step.duty == Duty::stores && step.node == named.node && is_proposal(named);
    step.at = is_own_copy ? std::max(at, named.at) : at;
    if ((!ops.empty() || !seen_.again(text)) && ops.insert(named.op).second) {
      keep(step, ways_[unquoted(named.op)].of_attempts);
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
  const auto answer = std::find_if(way.own.rbegin(), way.own.rend(),
                                   [](const Step& step) { return step.duty == Duty::answer; });
  const std::uint32_t phase = std::ranges::max_element(way.own, {}, &Step::phase)->phase;
  const Interval faults{way.own.front().at - trace_lead, way.own.back().at};
  const Interval elections{way.own.front().at, answer == way.own.rend() ? faults.end : answer->at};
  for (const Step& step : part_of(meanwhile_, faults)) {
    if (steps.size() < way_steps_max && (phase == 0 || step.phase == 0 || step.phase == phase) &&
        (step.duty == Duty::fault || elections.has(step.at))) {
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
                       [](const Step& step) { return step.duty != Duty::names; });
  steps.append_range(way.of_attempts);
  sort_steps(steps);
  fold_resends(steps);
  return steps;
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
  const auto own =
      std::ranges::find_if(steps, [](const Step& step) { return step.duty != Duty::fault; });
  const Micros zero = own == steps.end() ? 0 : own->at;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const Step& step = steps[i];
    const std::string marks =
        step.author == Author::cluster ? "----" : marker_columns(step, senders[i], nodes) + " ";
    text += fmt::format("{:>12.3f}  {} {} {}\n", static_cast<double>(step.at - zero) * 1e-3, marks,
                        escaped(step.event), escaped(step.rest));
  }
  const auto first = std::ranges::find_if(steps, [](const Step& step) {
    return step.author == Author::client &&
           (step.duty == Duty::request || step.duty == Duty::answer);
  });
  const bool is_set_back = first != steps.end() && first->duty == Duty::answer &&
                           std::any_of(first, steps.end(), [](const Step& step) {
                             return step.author == Author::client && step.duty == Duty::request;
                           });
  return text +
         (is_set_back
              ? "the answer precedes its request: a clock was set back, so the order may be wrong\n"
              : "");
}

}  // namespace kv::logs
