#include "tools/logs/compare/experiment.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/checker/operation.h"
#include "common/core/hash.h"
#include "common/core/text/capitals.h"
#include "common/core/utf8.h"
#include "tools/logs/model/intervals.h"
#include "tools/logs/steps/operation_scene.h"

namespace kv::logs {
namespace {

/// A summary of one key's writes so far. It is used to decide whether a later read shows that a
/// write was lost.
struct KeyState {
  const Outcome* put = nullptr;  // the last acknowledged write, if it stored a value
  // The latest times at which a write other than `put` may have stored a value, or erased the key.
  Micros stored_until = INT64_MIN;
  Micros erased_until = INT64_MIN;

  void add(const Outcome& write) {
    const bool erases = write.verb == Verb::erase || write.expires;
    if (write.status == Status::unknown) {
      (erases ? erased_until : stored_until) = INT64_MAX;
    } else if (write.status == Status::ok ||
               (write.status == Status::not_found && write.verb == Verb::erase)) {
      stored_until = std::max(stored_until, put == nullptr ? INT64_MIN : put->when.end);
      erased_until = std::max(erased_until, erases ? write.when.end : INT64_MIN);
      put = erases ? nullptr : &write;
    }
  }
};

std::vector<Trouble> down_times_of(const Group& run) {
  std::vector<Trouble> times = run.log().timeline().faults();
  std::erase_if(times, [](const Trouble& each) { return !each.fault.crashes(each.node); });
  for (const Interval& off : run.share().switched_off) {
    times.push_back({.when = off, .restarts_at = off.end});
  }
  return times;
}

std::string_view failure_of(const Outcome& operation) {
  const bool is_unknown = operation.status == Status::unknown;
  return is_unknown && changes_something(operation.verb) ? "unknown"
         : operation.is_answered                         ? "refused"
         : is_unknown || operation.node != 0             ? "no answer"
                                                         : "no server";
}

/// Whether the operation failed because its client asked a replica that was `down`.
bool has_asked_dead_replica(const Group& run, const Trouble& down, const Outcome& operation) {
  if (!run.has_replicas() || down.node == 0 || operation.is_answered ||
      !overlap(down.when, operation.when)) {
    return false;
  }
  // A running replica logs each request that it gets, if its log level and budget allow that.
  const bool would_be_logged =
      run.operations_at_servers().asked() > 0 && run.log().gaps(Level::info).empty();
  return operation.node == down.node ||
         (operation.node == 0 && (operation.status != Status::unknown || would_be_logged));
}

/// Returns the word for the operation's outcome while a server was down (the time `down`). Returns
/// an empty string if the operation shows nothing about that time.
std::string_view outcome_during(const Trouble& down, const Outcome& operation) {
  const Interval& when = operation.when;
  if (!is_good(operation.status)) {
    return overlap(when, down.when) ? failure_of(operation) : "";
  }
  const Micros back_at = std::min(down.when.end, down.restarts_at);
  if (when.begin < down.when.begin || when.end >= back_at) {
    const Micros waited = back_at - std::max(when.begin, down.when.begin);
    return when.end >= back_at && waited >= OperationStats::outage_min ? "waited" : "";
  }
  // A write that changed nothing is not called "done". A 2PC replica can answer such a write alone,
  // so the answer does not show that the cluster could write.
  return !changes_something(operation.verb) ? "answered"
         : operation.status == Status::ok   ? "done"
                                            : "no change";
}

/// Whether the read's answer can be explained by a change that is missing from the run's list of
/// operations: a write of a Redis client, a batch, or an expiry.
bool is_explained_by_others(const Group& run, const Outcome& put, const Outcome& read) {
  const auto explains = [&](const auto& of_store) {
    const ForeignWrite& write = of_store.first;
    return (write.key.empty() || hash_of(write.key) == read.key) &&
           write.verb != (read.status == Status::ok ? Verb::erase : Verb::put) &&
           write.visible_from <= read.when.end && write.done_at >= put.when.begin;
  };
  const bool is_forgotten = run.phase() <= 2 && read.status == Status::not_found;
  return (!is_forgotten && run.log().has_gap(0, {put.when.begin, read.when.end})) ||
         std::ranges::any_of(run.share().written_by_others, explains);
}

/// Says whether the key's last put was kept or lost, judging by a read after a restart. Returns an
/// empty string if another write, or a step of the clock, can explain the read's answer.
std::string_view fate_of_put(const Group& run, const KeyState& key, const Outcome& read) {
  const Outcome& put = *key.put;
  const auto is_unordered = [&](const ClockStep& step) {
    return overlap(step.when, put.when) || overlap(step.when, read.when);
  };
  const bool has_found = read.status == Status::ok;
  if (has_found && (!put.value || !read.value || put.value == read.value)) {
    return "kept";
  }
  if ((has_found ? key.stored_until : key.erased_until) >= put.when.begin ||
      is_explained_by_others(run, put, read) ||
      std::ranges::any_of(run.clock_steps().all(), is_unordered)) {
    return {};
  }
  if (run.phase() == 1 || run.phase() == 2) {
    return Experiment::lost_as_expected;
  }
  const auto is_between = [&](Micros at) { return Interval{put.when.end, read.when.end}.has(at); };
  const bool has_other_data = std::ranges::any_of(run.share().store_starts, is_between);
  return has_other_data ? "" : "lost";
}

// --- scripts -------------------------------------------------------------------------------------

/// Returns the value that a GET has found. Quotes tell it from the other results.
std::string found_value(const Step& answer) {
  constexpr std::array<std::string_view, 7> results{"OK",   "NOT_FOUND", "CONFLICT", "unknown",
                                                    "lost", "refused",   "failed"};
  if (const std::uint64_t bytes = number_in(answer, "value_bytes"); bytes > 0) {
    return fmt::format("<{} bytes>", bytes);  // the client logs no long value
  }
  const std::string value = text_in(answer.rest, "value");
  return std::ranges::contains(results, value) ? '"' + value + '"' : escaped_word(value);
}

/// `played` is the cluster's line about an operation. The other two steps are its client's.
void add_operation(const Step& played, const Step& request, const Step& end, PlayedLine& line) {
  const std::string title = title_of(request);
  const std::string_view verb = field_of(request, "verb");
  const std::string_view result = field_of(end, "result");
  line.text += title.substr(std::min(title.find(' '), title.size()));
  if (result == "ok" || result == "not_found" || result == "conflict") {
    line.result = result == "ok" && verb == "get" ? found_value(end) : in_capitals(result);
    line.reason.clear();
  } else if (number_in(played, "up") == 0) {
    line.result = "no server";
    line.reason.clear();
  } else {
    // A server's own reason names replicas, so it would differ from line to line.
    if (line.reason.empty() || result == "bad_request" || end.id == Event::not_sent) {
      line.reason = escaped(text_in(end.rest, "why"));
    }
    const bool is_open = result == "unknown" && is_write_verb(verb);
    line.result = is_open ? "unknown" : end.id == Event::answer ? "refused" : "failed";
    line.reason.insert(0, is_open ? "the write may or may not have been done: " : "");
  }
}

PlayedLine played_line_of(const Step& played, const Step& request, const Step& end) {
  PlayedLine line{.number = number_in(played, "line"),
                  .text = escaped(text_in(played.rest, "text")),
                  .reason = escaped(text_in(played.rest, "note")),
                  .ended_at = end.at != 0 ? end.at : played.at};
  if (const std::string_view kind = field_of(played, "kind"); kind == "transport") {
    line.kind = PlayedLine::Kind::transport;
    line.result = in_capitals(escaped(field_of(played, "transport")));
  } else if (kind == "fault") {
    line.kind = PlayedLine::Kind::fault;
    line.result = !line.reason.empty() ? "-"
                                       : fmt::format("{} of {} up", number_in(played, "up"),
                                                     number_in(played, "replicas"));
  } else {
    add_operation(played, request, end, line);
  }
  return line;
}

void mark_as_lost(const Outcome& read, bool is_expected, PlayedScript& script) {
  const auto line = std::ranges::find(script.lines, read.when.end, &PlayedLine::ended_at);
  if (line != script.lines.end() && read.status == Status::not_found) {
    line->result = "lost";
    line->reason = std::string{"NOT_FOUND, although a write was acknowledged"} +
                   (is_expected ? ": phases 1 and 2 have no disk" : "");
  }
}

/// Returns the lines with these events from the run's file `name`. They keep the file's order,
/// which is right even if the clock was set back. The run has a note about a file that can't be
/// read.
std::vector<Step> steps_in(const Group& run, std::string_view name, bool (*is_wanted)(Event)) {
  std::vector<std::string> files = run.files().readable;
  std::erase_if(files, [name](const std::string& path) { return !path.ends_with(name); });
  std::vector<Step> steps;
  SeenLines seen;
  static_cast<void>(read_timed_lines(files, [&](Micros at, std::string_view line) {
    if (is_wanted(head_of(fields_of(line)).id) && !seen.again(line)) {
      steps.push_back(step_of(at, fields_of(line)));
    }
  }));
  return steps;
}

}  // namespace

PlayedScript script_in(const Group& run) {
  PlayedScript script{.folder = escaped(run.folder())};
  const std::vector<Step> played =
      steps_in(run, "/cluster.log", [](Event event) { return event == Event::script_line; });
  if (played.empty()) {
    return script;  // the client's log of a load can be large
  }
  const std::vector<Step> of_client = steps_in(run, "/client.log", [](Event event) {
    return event == Event::request || ends_an_operation(event);
  });
  if (of_client.empty()) {
    return script;  // only the client logs the results, and other users can't read its log
  }
  const bool has_clock_step = !run.clock_steps().all().empty();
  auto next = of_client.begin();
  for (const Step& line : played) {
    Step request;
    Step end;
    // A line follows its operation at once. Earlier operations are those of other clients, or of
    // an interrupted script. After a step of the clock, later operations have earlier times too.
    while (next != of_client.end() && field_of(line, "kind") == "operation" &&
           (end.at == 0 ? has_clock_step || next->at <= line.at
                        : Interval{end.at, line.at}.has(next->at))) {
      (next->id == Event::request ? request : end) = *next;
      ++next;
    }
    if (line.phase == run.phase()) {
      if (!script.lines.empty() && number_in(line, "line") <= script.lines.back().number) {
        script.lines.clear();  // another script has begun in the same folder
      }
      script.length = number_in(line, "lines");
      script.lines.push_back(played_line_of(line, request, end));
    }
  }
  return script;
}

Experiment experiment_in(const Group& run, PlayedScript script) {
  std::vector<Outcome> operations = run.outcomes().all();
  std::erase_if(operations, [](const Outcome& each) {
    return !checker::is_about_one_key(each.verb) || each.status == Status::bad_request;
  });
  // Sort writes by their begin and reads by their end: a read may see any write that began before
  // its answer.
  std::ranges::stable_sort(operations, {}, [](const Outcome& each) {
    return changes_something(each.verb) ? each.when.begin : each.when.end;
  });
  const std::vector<Trouble> down_times = down_times_of(run);
  std::map<std::uint64_t, KeyState> keys;
  Experiment experiment;
  for (const Outcome& operation : operations) {
    KeyState& key = keys[operation.key];
    const bool writes = changes_something(operation.verb);
    const bool reads = !writes || operation.status == Status::not_found;
    std::string_view outcome;
    bool reads_after_restart = false;
    for (const Trouble& down : down_times) {
      outcome = has_asked_dead_replica(run, down, operation) ? Experiment::dead_replica
                : outcome.empty()                            ? outcome_during(down, operation)
                                                             : outcome;
      reads_after_restart |= reads && key.put != nullptr &&
                             Interval{key.put->when.end, operation.when.end}.has(down.restarts_at);
    }
    const bool has_failed = !is_good(operation.status);
    if (!outcome.empty()) {
      ++(writes ? experiment.writes : experiment.reads)[outcome];
    } else if (has_failed) {
      ++(reads_after_restart ? experiment.earlier_writes[failure_of(operation)]
                             : experiment.other_failures);
    }
    if (reads_after_restart && !has_failed) {
      const std::string_view fate = fate_of_put(run, key, operation);
      ++experiment.earlier_writes[fate];
      if (fate.starts_with("lost")) {
        mark_as_lost(operation, fate == Experiment::lost_as_expected, script);
      }
    }
    if (writes) {
      key.add(operation);
    }
  }
  experiment.script = std::move(script);
  experiment.has_control = std::ranges::none_of(run.share().unwatched, [&run](const Step& step) {
    return step.at >= run.share().store_starts.back();
  });
  experiment.earlier_writes.erase("");
  return experiment;
}

std::vector<std::string> words_of(const Experiment::Cell& cell) {
  std::vector<std::string> words;
  for (const auto& [outcome, count] : cell) {
    words.push_back((cell.size() == 1 ? "" : std::to_string(count) + " ").append(outcome));
  }
  return cell.empty() ? std::vector<std::string>{"not tried"} : words;
}

}  // namespace kv::logs
