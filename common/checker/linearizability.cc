#include "common/checker/linearizability.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <span>
#include <string_view>

#include "common/checker/key_events.h"
#include "common/checker/proof.h"
#include "common/core/utf8.h"

namespace kv::checker {
namespace {

bool changes_nothing(const Operation& operation) {
  return operation.verb == Verb::get || operation.result == Status::not_found ||
         operation.result == Status::conflict;
}

void forget_outcome(Operation& operation) {
  operation.result = Status::unknown;
  operation.returned = never_returned;
}

/// What the operations of a counterexample may show about unknown ones.
struct Noticed {
  explicit Noticed(const std::vector<Operation>& counterexample) {
    for (const Operation& operation : counterexample) {
      const bool compares = operation.verb == Verb::compare_and_set;
      if (compares && operation.result != Status::not_found) {
        values.push_back(operation.expected);
      }
      if (operation.verb == Verb::get && operation.result == Status::ok) {
        values.push_back(operation.value);
      }
      appends |= operation.appends;
      absence |= operation.result == Status::not_found || operation.or_absent;
      presence |= operation.result == Status::conflict ||
                  (operation.verb == Verb::erase && operation.result == Status::ok);
    }
    std::ranges::sort(values);
  }

  /// Rule 2 in key_search.h: an unknown operation is used only right before one that needs its
  /// value, or in a chain to such a one.
  bool can_have_noticed(const Operation& unknown) const {
    if (unknown.verb == Verb::erase) {
      return absence || appends;
    }
    if (appends) {  // its value stays a part of the key's, until that is replaced
      return presence || std::ranges::any_of(values, [&unknown](std::string_view value) {
               return value.contains(unknown.value);
             });
    }
    return presence || std::ranges::binary_search(values, std::string_view{unknown.value});
  }

  std::vector<std::string_view> values;
  bool appends = false;
  bool absence = false;
  bool presence = false;
};

void leave_out_unnoticed(std::vector<Operation>& counterexample) {
  std::size_t before = 0;
  do {
    before = counterexample.size();
    std::vector<bool> noticed;
    const Noticed who{counterexample};
    noticed.reserve(counterexample.size());
    for (const Operation& operation : counterexample) {
      noticed.push_back(!is_unknown(operation) ||
                        (operation.verb != Verb::get && who.can_have_noticed(operation)));
    }
    std::size_t at = 0;
    std::erase_if(counterexample, [&](const Operation&) { return !noticed[at++]; });
  } while (counterexample.size() < before);
}

/// What was known up to the return at `at`, which can't be explained. Operations that were running
/// then may have happened; later ones don't matter.
std::vector<Operation> up_to(const std::vector<Operation>& operations, HistoryTime at) {
  std::vector<Operation> counterexample;
  for (const Operation& operation : operations) {
    const bool returned = !is_unknown(operation) && operation.returned <= at;
    if (operation.call <= at && (returned || !changes_nothing(operation))) {
      counterexample.push_back(operation);
      if (!returned) {
        forget_outcome(counterexample.back());
      }
    }
  }
  std::ranges::stable_sort(counterexample, {}, &Operation::call);
  leave_out_unnoticed(counterexample);
  return counterexample;
}

enum class Ease : std::uint8_t { reads, conditional_writes, puts };

bool can_be_eased(const Operation& operation, Ease what) {
  if (changes_nothing(operation) || is_unknown(operation)) {
    return what == Ease::reads && changes_nothing(operation);
  }
  return what == (operation.verb == Verb::put ? Ease::puts : Ease::conditional_writes);
}

/// The counterexample without operations [begin, end), as far as this can only make it easier to
/// explain: operations that change nothing are removed, and writes become unknown.
std::vector<Operation> eased(const std::vector<Operation>& counterexample, std::size_t begin,
                             std::size_t end, Ease what) {
  std::vector<Operation> easier;
  for (std::size_t at = 0; at < counterexample.size(); ++at) {
    const bool ease = at >= begin && at < end && can_be_eased(counterexample[at], what);
    if (ease && changes_nothing(counterexample[at])) {
      continue;
    }
    easier.push_back(counterexample[at]);
    if (ease) {
      forget_outcome(easier.back());
    }
  }
  leave_out_unnoticed(easier);
  return easier;
}

/// For each value that `rest` shows and does not write, the last put of it that ended before
/// `time`. It shows the reader where the value came from.
std::vector<Operation> sources_of(const std::vector<Operation>& rest,
                                  const std::vector<Operation>& counterexample, HistoryTime time) {
  std::map<std::string_view, const Operation*> last;
  for (const std::string_view value : Noticed{rest}.values) {
    last.emplace(value, nullptr);
  }
  for (const Operation& operation : rest) {
    if (overwrites(operation)) {
      last.erase(operation.value);
    }
  }
  for (const Operation& operation : counterexample) {
    const auto found = last.find(operation.value);
    if (overwrites(operation) && operation.returned < time && found != last.end() &&
        (found->second == nullptr || found->second->returned < operation.returned)) {
      found->second = &operation;
    }
  }
  std::vector<Operation> sources;
  for (const auto& [value, operation] : last) {
    if (operation != nullptr) {
      sources.push_back(*operation);
    }
  }
  return sources;
}

/// The counterexample from `put` on, whose result is known. This can only make it easier to
/// explain. Operations that may have found something older, and are not certainly after `put`, are
/// removed or become unknown. Then no explanation depends on anything before `put`, so operations
/// that had returned by then can be removed. Unknown operations stay, because they may happen
/// later.
std::vector<Operation> since(const std::vector<Operation>& counterexample, const Operation& put) {
  std::vector<Operation> rest;
  for (const Operation& operation : counterexample) {
    const bool known = !is_unknown(operation);
    const bool over = known && operation.returned < put.call;
    const bool surely_after = operation.call > put.returned;
    if (over || (known && !surely_after && changes_nothing(operation))) {
      continue;
    }
    rest.push_back(operation);
    if (known && !surely_after && operation.verb != Verb::put) {
      forget_outcome(rest.back());
    }
  }
  std::ranges::move(sources_of(rest, counterexample, put.call), std::back_inserter(rest));
  std::ranges::stable_sort(rest, {}, &Operation::call);
  leave_out_unnoticed(rest);
  return rest;
}

/// Reduces a counterexample until its budget is used up.
class Cutter {
 public:
  Cutter(std::vector<Operation> counterexample, const CheckLimits& limits)
      : counterexample_(std::move(counterexample)),
        left_{limits.steps_max / 10, limits.configurations_max},
        trial_steps_max_(left_.steps) {
    const std::uint64_t before = left_.steps;
    offends_ = still_offends(counterexample_);
    trial_steps_max_ = 4 * (before - left_.steps) + 10'000;
  }

  /// Whether the counterexample proves a failure. Otherwise there is nothing to reduce.
  bool offends() const { return offends_; }

  std::vector<Operation> cut_down() {
    cut_beginning();
    // An unknown write must stay as long as another operation may show it. So those are removed
    // first.
    constexpr Ease order[] = {Ease::reads, Ease::conditional_writes, Ease::puts};
    for (const Ease what : order) {
      for (std::size_t size = counterexample_.size(); size > 1; size /= 2) {
        cut_runs(size, what);
      }
    }
    while (cut_runs(1, Ease::reads) || cut_runs(1, Ease::conditional_writes) ||
           cut_runs(1, Ease::puts)) {
    }
    return std::move(counterexample_);
  }

 private:
  /// One attempt may take a few times as long as the first check of the counterexample. Many
  /// unknown writes have too many explanations.
  bool still_offends(const std::vector<Operation>& trial) {
    const std::uint64_t granted = std::min(left_.steps, trial_steps_max_);
    SearchBudget budget{granted, left_.configurations_max};
    const bool offends = search_key(trial, budget).verdict == Verdict::not_linearizable;
    left_.steps -= std::min(left_.steps, granted - budget.steps + trial.size());
    return offends;
  }

  /// The failure is usually near the end, so try longer and longer endings.
  void cut_beginning() {
    std::vector<Operation> puts;
    std::ranges::copy_if(counterexample_, std::back_inserter(puts), [](const Operation& operation) {
      return overwrites(operation) && !is_unknown(operation);
    });
    std::ranges::sort(puts, std::ranges::greater{}, &Operation::returned);
    for (std::size_t back = 1; back <= puts.size(); back *= 2) {
      std::vector<Operation> trial = since(counterexample_, puts[back - 1]);
      if (still_offends(trial)) {
        counterexample_ = std::move(trial);
        return;
      }
    }
  }

  /// Removes sequences of `size` operations wherever the rest still fails. True if it removed any.
  bool cut_runs(std::size_t size, Ease what) {
    bool any = false;
    for (std::size_t begin = 0; begin < counterexample_.size() && left_.steps > 0;) {
      const std::size_t end = std::min(begin + size, counterexample_.size());
      const auto run = std::span{counterexample_}.subspan(begin, end - begin);
      if (std::ranges::any_of(run, [what](const auto& one) { return can_be_eased(one, what); })) {
        std::vector<Operation> trial = eased(counterexample_, begin, end, what);
        if (still_offends(trial)) {
          counterexample_ = std::move(trial);
          any = true;
          continue;  // the next ones have moved up, or can't be removed again
        }
      }
      begin = end;
    }
    return any;
  }

  std::vector<Operation> counterexample_;
  SearchBudget left_;
  std::uint64_t trial_steps_max_;
  bool offends_ = false;
};

/// The first return after `at` that can't be explained. It is mostly close, so the search tries
/// longer and longer steps before it halves them.
HistoryTime first_failure_after(const std::vector<Operation>& operations, HistoryTime at,
                                const CheckLimits& limits) {
  std::vector<HistoryTime> times{HistoryTime::max()};
  for (const Operation& operation : operations) {
    if (!is_unknown(operation) && operation.returned > at) {
      times.push_back(operation.returned);
    }
  }
  std::ranges::sort(times);
  SearchBudget budget{limits.steps_max, limits.configurations_max};
  const auto is_explained = [&](HistoryTime time) {
    return search_key(up_to(operations, time), budget).verdict != Verdict::not_linearizable;
  };
  std::size_t count = 1;
  while (count < times.size() && is_explained(times[count - 1])) {
    count *= 2;
  }
  const auto open = std::span{times}.first(std::min(count, times.size()) - 1);
  return times[static_cast<std::size_t>(std::ranges::partition_point(open, is_explained) -
                                        open.begin())];
}

std::vector<Operation> smallest_counterexample(const std::vector<Operation>& operations,
                                               HistoryTime at, const CheckLimits& limits) {
  Cutter early{up_to(operations, at), limits};
  if (early.offends()) {
    return early.cut_down();
  }
  // Later operations were used to detect it: rule 5 in key_search.h.
  return Cutter{up_to(operations, first_failure_after(operations, at, limits)), limits}.cut_down();
}

}  // namespace

CheckResult check_history(const std::vector<Operation>& history, const CheckLimits& limits) {
  std::map<std::string_view, std::vector<Operation>> by_key;
  CheckResult result;
  for (const Operation& operation : history) {
    if (says_something(operation)) {
      by_key[operation.key].push_back(operation);
      ++result.operations;
    }
  }
  result.keys = by_key.size();
  SearchBudget budget{limits.steps_max, limits.configurations_max};
  for (const auto& [key, operations] : by_key) {
    const KeyVerdict found = search_key(operations, budget);
    if (found.verdict == Verdict::not_linearizable) {
      result.verdict = found.verdict;
      result.why.clear();
      result.counterexample = smallest_counterexample(operations, found.at, limits);
      return result;
    }
    // Report the first key, unless a later one has met a limit that more steps don't remove.
    if (found.verdict == Verdict::cannot_tell &&
        (result.verdict == Verdict::linearizable || (result.lacks_steps && !found.lacks_steps))) {
      result.verdict = found.verdict;
      result.lacks_steps = found.lacks_steps;
      result.why = "key ";
      result.why += escaped_word(key);
      result.why.append(": ").append(found.why);
    }
  }
  return result;
}

}  // namespace kv::checker
