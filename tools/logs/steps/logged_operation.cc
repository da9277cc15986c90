#include "tools/logs/steps/logged_operation.h"

#include <algorithm>
#include <set>

#include "common/kv/names.h"
#include "tools/logs/model/operation_finder.h"

namespace kv::logs {
namespace {

void sort_named_steps(OperationSteps& steps) {
  bool is_asked_anew = false;  // set by a request after the end, which belongs to another scene
  for (const Step& step : steps.window) {
    const bool is_over = step.at > steps.operation.when.end;
    if (step.op != steps.operation.id) {
      continue;
    }
    if (step.author == Author::client) {
      steps.call = step.duty == Duty::request ? &step : steps.call;
      steps.end = step.duty == Duty::answer && !is_over ? &step : steps.end;
    } else if (step.duty == Duty::request && is_over) {
      is_asked_anew = true;
    } else if (step.duty == Duty::request) {
      steps.requests.push_back(&step);
    } else if (step.duty == Duty::answer && !is_over && !steps.requests.empty()) {
      steps.answers.push_back(&step);
    } else if (step.duty != Duty::answer && !is_asked_anew) {
      steps.own.push_back(&step);
    }
  }
}

/// Finds the steps of a request that its client sent without an ID. Only its `request` and `answer`
/// lines identify such a request; its other steps name only the key, and could belong to another
/// request for that key. So these steps are used only if no other write of the key was in flight,
/// or if the request succeeded and each event occurs only once.
void find_steps_without_id(OperationSteps& steps) {
  const std::string_view key = field_of(*steps.requests.front(), "key");
  const bool writes = is_write_verb(field_of(*steps.requests.front(), "verb"));
  std::set<std::string_view> events;
  bool is_clear = !steps.answers.empty() && is_stores_answer(*steps.answers.back());
  for (const Step& step : part_of(steps.window, steps.at_server)) {
    const bool is_of_read = step.id == Event::read_query || step.id == Event::read_grant;
    const bool is_of_write =
        step.id == Event::forwarded || step.id == Event::forward_reply || is_proposal(step);
    if ((writes ? is_of_write : is_of_read) && step.op.empty() && !key.empty() &&
        field_of(step, "key") == key) {
      steps.own.push_back(&step);
      is_clear = is_clear && events.insert(step.event).second;
    }
  }
  steps.has_id = !is_clear && !(writes && steps.operation.is_alone);
  steps.own.resize(steps.has_id ? 0 : steps.own.size());
}

void find_steps_of_attempts(OperationSteps& steps) {
  OperationFinder finder;
  std::set<std::pair<std::uint64_t, std::string_view>> known;  // a group can have an ID twice
  for (const Step& step : steps.window) {
    const bool is_own = std::ranges::binary_search(steps.own, &step);
    if (is_own || step.duty == Duty::leads) {
      finder.follow(step);
    }
    if (is_own && is_proposal(step) && step.at <= steps.at_server.end &&
        known.emplace(indexes_in(step).last, step.round).second) {
      steps.attempts.push_back({&step, indexes_in(step).last});
    }
  }
  for (const Step& step : steps.window) {
    for (const auto* const found : finder.attempts_of(step)) {
      const auto own = std::ranges::find_if(steps.attempts, [found](const LoggedAttempt& each) {
        return each.index == found->index && each.begin->round == found->named.round;
      });
      own == steps.attempts.end() ? void() : own->lines.push_back(&step);
    }
  }
}

}  // namespace

bool is_write_verb(std::string_view verb) {
  const Verb known = named<Verb>(verb).value_or(Verb::ping);
  return changes_something(known) && (spec_of(known).method.id != 0 || known == Verb::update);
}

bool is_stores_answer(const Step& answer) {
  const std::string_view result = field_of(answer, "result");
  return result == "ok" || result == "not_found" || result == "conflict";
}

const Step* LoggedAttempt::first(Duty duty, std::string_view round, std::uint32_t node) const {
  const auto found = std::ranges::find_if(lines, [&](const Step* each) {
    const std::uint32_t actor = duty == Duty::agrees ? each->from : each->node;
    return each->duty == duty && each->round == round && (node == 0 || node == actor);
  });
  return found == lines.end() ? nullptr : *found;
}

OperationSteps steps_of(const LoggedOperation& operation, const RunLog& log) {
  OperationSteps steps{operation, log, log.between({operation.when.begin, operation.lines_until})};
  sort_named_steps(steps);
  if (steps.requests.empty()) {
    return steps;
  }
  const bool is_answered = !steps.answers.empty() && steps.answers.back() > steps.requests.back();
  steps.at_server = {steps.requests.front()->at,
                     is_answered ? steps.answers.back()->at : operation.when.end};
  if (operation.run.phase > 2 && operation.is_reused) {
    steps.own.clear();
    steps.has_id = false;
  } else if (operation.run.phase > 2) {
    steps.own.empty() ? find_steps_without_id(steps) : void();
    find_steps_of_attempts(steps);
  }
  return steps;
}

}  // namespace kv::logs
