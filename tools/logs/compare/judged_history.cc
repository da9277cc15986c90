#include "tools/logs/compare/judged_history.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <ranges>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "tools/logs/model/intervals.h"

namespace kv::logs {
namespace {

/// A step of the clock is larger than a log shows, so it may affect this much more time in others.
constexpr Micros step_margin = 1'000'000;

/// Returns the one of the sorted `times` that has `at`, or else only `at`.
Interval around(Micros at, const std::vector<Interval>& times) {
  const auto found = std::ranges::lower_bound(times, at, {}, &Interval::end);
  return found != times.end() && found->has(at) ? *found : Interval{at, at};
}

/// The earliest answers about a key, which show whether it had a value before its first write.
struct Earliest {
  checker::HistoryTime write = checker::never_returned;  // when the first write was requested
  // When the first answer arrived that shows that the key had a value.
  checker::HistoryTime had_value = checker::never_returned;
  const checker::Operation* reader = nullptr;  // the first operation that shows the value itself
};

void update_earliest(Earliest& earliest, const checker::Operation& operation) {
  const bool swaps = operation.verb == Verb::compare_and_set;
  const bool is_ok = operation.result == Status::ok;
  if (operation.verb == Verb::put || swaps) {
    earliest.write = std::min(earliest.write, operation.call);
  }
  const bool shows_value = is_ok && (operation.verb == Verb::get || swaps);
  if (shows_value || (is_ok && operation.verb == Verb::erase) ||
      (swaps && operation.result == Status::conflict)) {
    earliest.had_value = std::min(earliest.had_value, operation.returned);
  }
  if (shows_value &&
      (earliest.reader == nullptr || operation.returned < earliest.reader->returned)) {
    earliest.reader = &operation;
  }
}

}  // namespace

void JudgedHistory::begin_file(const std::string& path, std::uint64_t lines_before) {
  files_.push_back({path == "/dev/stdin" ? "standard input" : path, lines_before});
}

void JudgedHistory::add(const checker::Operation& operation, std::uint64_t line,
                        std::string_view client, std::uint64_t request_line) {
  while (held_.size() >= held_max_) {
    one_key_in_ *= 2;
    drop_if([this](const checker::Operation& held) { return !is_judged(held); });
  }
  if (is_judged(operation)) {
    checker::Operation& held = held_.emplace_back(operation);
    held.call -= grain_;
    if (held.returned != checker::never_returned) {
      held.returned += grain_;
    }
    lines_.push_back({request_line, line});
  }
  if (!client.empty()) {
    clients_.try_emplace(operation.client, client);
  }
}

void JudgedHistory::pass_over(const checker::Operation& operation, std::uint64_t line) {
  if (!changes_something(operation.verb) ||
      (operation.result != Status::ok && operation.result != Status::unknown) ||
      operation.call - grain_ >= doubtful_from_) {
    return;
  }
  const checker::Citation citation = cite(operation, line);
  doubtful_from_ = operation.call - grain_;
  why_doubtful_from_ = std::string{citation.file} + ": line " + std::to_string(citation.line) +
                       ": this " + std::string{name_of(operation.verb)} +
                       " may have written any key. Only operations on one register can be checked";
}

void JudgedHistory::drop_if(const std::function<bool(const checker::Operation&)>& is_dropped) {
  std::size_t kept = 0;
  for (std::size_t i = 0; i < held_.size(); ++i) {
    if (!is_dropped(held_[i])) {
      lines_[kept++] = lines_[i];
    }
  }
  lines_.resize(kept);
  std::erase_if(held_, is_dropped);
}

checker::Citation JudgedHistory::cite(const checker::Operation& operation,
                                      std::uint64_t line) const {
  checker::Citation citation{.call = operation.call, .returned = operation.returned};
  const auto next = std::ranges::lower_bound(files_, line, {}, &File::lines_before);
  if (next == files_.begin()) {
    return citation;
  }
  citation.file = std::prev(next)->name;
  citation.line = line - std::prev(next)->lines_before;
  if (const auto named = clients_.find(operation.client); named != clients_.end()) {
    citation.client = named->second;
  } else if (operation.client != 0) {
    citation.client = std::to_string(operation.client);
  }
  citation.call += grain_;  // the proof shows the logged times
  citation.returned -= grain_;
  return citation;
}

bool JudgedHistory::is_judged(const checker::Operation& operation) const {
  return one_key_in_ == 1 || std::hash<std::string_view>{}(operation.key) % one_key_in_ == 0;
}

void JudgedHistory::doubt(Doubt doubt) {
  hidden_ = doubt.hides && hidden_.empty() ? doubt.why : hidden_;
  doubtful_keys_.insert(std::move(doubt.key));
  if (doubts_.size() < doubts_max && !std::ranges::contains(doubts_, doubt.why)) {
    doubts_.push_back(std::move(doubt.why));
  }
}

/// Checks the values recorded by may_be_cut(). If another operation has a longer value with the
/// same beginning, the value was probably truncated, so its key can't be judged with certainty.
void JudgedHistory::check_cuts() {
  for (const auto& [cut, if_cut] : cuts_) {
    const auto longer = [&](const std::string& value) {
      return value.size() > cut.size() && value.starts_with(cut);
    };
    if (std::ranges::any_of(held_, [&](const checker::Operation& each) {
          return each.key == if_cut.key && (longer(each.value) || longer(each.expected));
        })) {
      doubt(if_cut);
    }
  }
}

/// A client's log may begin when the store already has data, but the checker assumes an empty
/// store. So for each key that had a value before the first logged write, this function adds a
/// made-up put of that value. Returns one such key, if there is any.
std::optional<std::string> JudgedHistory::assume_values_from_before() {
  std::unordered_map<std::string_view, Earliest> keys;
  checker::HistoryTime begin = checker::never_returned;
  for (const checker::Operation& operation : held_) {
    update_earliest(keys[operation.key], operation);
    begin = std::min(begin, operation.call);
  }
  std::vector<checker::Operation> before;
  for (const auto& [key, earliest] : keys) {
    if (earliest.had_value >= earliest.write) {
      continue;
    }
    checker::Operation put{.verb = Verb::put, .key = std::string{key}, .result = Status::ok};
    put.call = put.returned = begin - std::chrono::microseconds{1};
    put.value = "(a value from before)";
    if (const auto* reader = earliest.reader;
        reader != nullptr && reader->returned < earliest.write) {
      put.value = reader->verb == Verb::get ? reader->value : reader->expected;
    }
    before.push_back(std::move(put));
  }
  held_.append_range(before);
  lines_.resize(held_.size());
  return before.empty() ? std::nullopt : std::optional{before.front().key};
}

/// Cuts the history off at the time `end`. Later operations are dropped, and a write that was still
/// running gets an unknown outcome.
void JudgedHistory::end_at(checker::HistoryTime end) {
  drop_if([end](const checker::Operation& operation) {
    return (operation.verb == Verb::get ? operation.returned : operation.call) >= end;
  });
  for (checker::Operation& operation : held_) {
    if (operation.returned >= end) {
      operation.returned = checker::never_returned;
      operation.result = Status::unknown;
    }
  }
}

/// A missing or unreadable line can make a right answer look wrong. So this function drops the keys
/// and answers that such lines may affect. Returns one of the reasons for dropping, if there is
/// one.
std::optional<std::string> JudgedHistory::leave_out_doubtful() {
  std::optional<std::string> why = doubts_.empty() ? why_doubtful_from_ : doubts_.front();
  if (doubtful_from_ != checker::never_returned) {
    end_at(doubtful_from_);
  }
  drop_if([this](const checker::Operation& operation) {
    return doubtful_keys_.contains("") || doubtful_keys_.contains(operation.key);
  });
  const auto older = before_ == Before::unknown ? assume_values_from_before() : std::nullopt;
  if (older && !why) {
    why = "\"" + *older + "\" had a value before the first operation in these files: " +
          "add the older log files, and the logs of all other clients";
  }
  return why;
}

/// Discards the answers that a write of another client, or an expiry, can explain. Returns the
/// explanation of one such answer, preferably an answer in `counterexample` (the operations that
/// failed the check). Returns nothing if no answer was discarded.
std::optional<std::string> JudgedHistory::leave_out_explained(
    const std::vector<checker::Operation>& counterexample) {
  std::optional<std::string> why;
  if (foreign_writes_.empty()) {
    return why;
  }
  const std::vector<const ForeignWrite*> explanations = explanations_of(held_, foreign_writes_);
  for (auto [operation, explanation] : std::views::zip(held_, explanations)) {
    if (explanation == nullptr) {
      continue;
    }
    if (!why || (operation.key == counterexample.front().key &&
                 std::ranges::binary_search(counterexample, operation.call, {},
                                            &checker::Operation::call))) {
      why = excuse_text(*explanation, operation.key);
    }
    const bool has_written = operation.verb != Verb::get && operation.result == Status::ok;
    operation.result = has_written ? Status::unknown : Status::aborted;
  }
  return why;
}

/// Changes the times so that they claim only an order that holds in spite of the clock's steps.
/// Returns true if the new times rely on the order of the lines.
bool JudgedHistory::undo(const std::vector<ClockStep>& steps) {
  const auto file_of = [this](std::uint64_t line) {
    return std::ranges::lower_bound(files_, line, {}, &File::lines_before);
  };
  const auto file = file_of(lines_.front().answer);
  const bool has_one_file = std::ranges::all_of(lines_, [&](const Lines& each) {
    return file_of(each.request) == file && file_of(each.answer) == file;
  });
  std::vector<Interval> times;
  std::map<std::uint64_t, Micros> lost{
      {0, 0}};  // how much the file's clock has lost, from a line on
  for (const ClockStep& step : steps) {
    times.push_back({step.when.begin - step_margin, step.when.end + step_margin});
    if (has_one_file && step.of_clients && file_of(step.line) == file) {
      const Micros length = step.when.end - step.when.begin + 3 * grain_.count();
      lost.emplace(step.line, lost.rbegin()->second + length);
    }
  }
  times = merged(std::move(times));
  const auto lost_at = [&lost](std::uint64_t line) {
    return std::chrono::microseconds{std::prev(lost.upper_bound(line))->second};
  };
  // One file shows which operations came after a step, so these get the lost time back. Between
  // files that order is unknown, so all operations near a step count as concurrent.
  for (auto [operation, lines] : std::views::zip(held_, lines_)) {
    operation.call = has_one_file ? operation.call + lost_at(lines.request)
                                  : history_time(around(micros_of(operation.call), times).begin);
    if (operation.returned != checker::never_returned) {
      operation.returned = has_one_file
                               ? operation.returned + lost_at(std::max(lines.request, lines.answer))
                               : history_time(around(micros_of(operation.returned), times).end);
    }
  }
  const Micros all_lost = lost.rbegin()->second;
  for (ForeignWrite& write : foreign_writes_) {
    write.visible_from = around(write.visible_from, times).begin;
    write.done_at = std::min(around(write.done_at, times).end, INT64_MAX - all_lost) + all_lost;
  }
  if (doubtful_from_ != checker::never_returned) {
    doubtful_from_ = history_time(around(micros_of(doubtful_from_), times).begin);
  }
  return has_one_file;
}

Judgement JudgedHistory::judge(const checker::CheckLimits& limits, std::vector<ClockStep> steps) {
  Interval span{INT64_MAX, INT64_MIN};
  for (const checker::Operation& each : held_) {
    const auto end = checker::is_unknown(each) ? each.call : each.returned;
    span = {std::min(span.begin, micros_of(each.call)), std::max(span.end, micros_of(end))};
  }
  std::erase_if(steps, [&span](const ClockStep& step) { return !overlap(step.when, span); });
  if (steps.empty()) {
    return judge_by_times(limits);
  }
  JudgedHistory undone = *this;
  const bool trusts_lines = undone.undo(steps);
  const auto certain = std::ranges::find(steps, true, &ClockStep::is_certain);
  const bool is_certain = certain != steps.end();
  Judgement as_logged = judge_by_times(limits);
  if (!is_certain && as_logged.verdict == Verdict::yes) {
    return as_logged;
  }
  // A violation must remain whether the clock was set back, or the lines are only out of order.
  Judgement judgement = undone.judge_by_times(limits);
  const bool stays_as_logged =
      !is_certain &&
      (judgement.verdict == Verdict::no ? trusts_lines : judgement.verdict == as_logged.verdict);
  if (stays_as_logged && as_logged.verdict != Verdict::no) {
    return as_logged;
  }
  const ClockStep& step = is_certain ? *certain : steps.front();
  const checker::Citation place = cite({}, step.line);
  doubt(
      {.why = std::string{place.file} + ": line " + std::to_string(place.line) + ": " +
              set_back_text(step.when) +
              (is_certain ? "" : ", unless logs were joined: then give each log as its own file")});
  if (stays_as_logged) {
    return as_logged;  // the note warns that the proof's times may be the clock's fault
  }
  if (judgement.verdict == Verdict::no && (as_logged.verdict == Verdict::no || !trusts_lines)) {
    return judgement;
  }
  return {
      .verdict = Verdict::cannot_tell,
      .why = is_certain
                 ? order_is_unknown
                 : "the clock may have been set back, so the order of the operations is not known",
      .result = {}};
}

Judgement JudgedHistory::judge_by_times(const checker::CheckLimits& limits) {
  check_cuts();
  Judgement judgement{.verdict = Verdict::cannot_tell,
                      .one_key_in = one_key_in_,
                      .result = checker::check_history(held_, limits)};
  const bool answered = !std::ranges::all_of(held_, checker::is_unknown);
  std::optional<std::string> excuse;
  if (judgement.result.verdict == checker::Verdict::not_linearizable) {
    const auto foreign = leave_out_explained(judgement.result.counterexample);
    const auto doubtful = leave_out_doubtful();
    excuse = foreign ? foreign : doubtful;
    judgement.result = excuse ? checker::check_history(held_, limits) : judgement.result;
  }
  const checker::CheckResult& result = judgement.result;
  if (result.verdict == checker::Verdict::not_linearizable) {
    judgement.verdict = Verdict::no;
    checker::Proof proof = checker::prove(
        held_, result.counterexample,
        [this](std::size_t index) { return cite(held_[index], lines_[index].answer); },
        before_ == Before::unknown ? checker::ProofTimes::from_first_call
                                   : checker::ProofTimes::as_written);
    judgement.why = std::move(proof.text);
    judgement.wrong = proof.wrong;
    judgement.result.counterexample = std::move(proof.operations);
  } else if (result.verdict == checker::Verdict::cannot_tell) {
    judgement.why = result.why;
  } else if (excuse || !hidden_.empty()) {
    judgement.why = excuse.value_or(hidden_);
    if (excuse && doubtful_from_ != checker::never_returned) {
      doubt({.why = *why_doubtful_from_});
    }
  } else if (held_.empty() && one_key_in_ > 1) {
    judgement.why = "a single key has more than " + std::to_string(held_max_) +
                    " operations, which is the most that this command can check, so no key was "
                    "checked. Run `quintet check` on the files: it has no such limit";
  } else if (held_.empty()) {
    judgement.verdict = Verdict::nothing_to_judge;
  } else if (!answered || result.operations == 0) {
    judgement.why =
        R"(no operation has an outcome: a client's log needs answer lines, and a history )"
        R"(needs the fields "return" and "result")";
  } else {
    judgement.verdict = Verdict::yes;
  }
  held_ = {};
  lines_ = {};
  return judgement;
}

}  // namespace kv::logs
