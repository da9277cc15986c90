#include "tools/logs/compare/experiment.h"

#include <algorithm>

#include "common/checker/operation.h"
#include "common/core/hash.h"
#include "tools/logs/model/intervals.h"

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
    } else if (write.status == Status::ok) {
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
  return run.log().has_gap(0, {put.when.begin, read.when.end}) ||
         std::ranges::any_of(run.share().written_by_others, explains);
}

/// Says whether the key's last put was kept or lost, judging by a read after a restart. Returns an
/// empty string if another write can explain the read's answer.
std::string_view fate_of_put(const Group& run, const KeyState& key, const Outcome& read) {
  const Outcome& put = *key.put;
  const bool has_found = read.status == Status::ok;
  if (has_found && (!put.value || !read.value || put.value == read.value)) {
    return "kept";
  }
  if ((has_found ? key.stored_until : key.erased_until) >= put.when.begin ||
      is_explained_by_others(run, put, read)) {
    return {};
  }
  if (run.phase() == 1 || run.phase() == 2) {
    return Experiment::lost_as_expected;
  }
  const auto is_between = [&](Micros at) { return Interval{put.when.end, read.when.end}.has(at); };
  const bool has_other_data = std::ranges::any_of(run.share().store_starts, is_between);
  return has_other_data ? "" : "lost";
}

}  // namespace

Experiment experiment_in(const Group& run) {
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
  Micros last_end = INT64_MIN;
  for (const Outcome& operation : operations) {
    KeyState& key = keys[operation.key];
    const bool writes = changes_something(operation.verb);
    std::string_view outcome;
    bool reads_after_restart = false;
    for (const Trouble& down : down_times) {
      outcome = has_asked_dead_replica(run, down, operation) ? Experiment::dead_replica
                : outcome.empty()                            ? outcome_during(down, operation)
                                                             : outcome;
      reads_after_restart |= !writes && key.put != nullptr &&
                             Interval{key.put->when.end, operation.when.end}.has(down.restarts_at);
    }
    if (outcome == Experiment::dead_replica) {
      experiment.unasked.push_back(
          {last_end, &operation == &operations.back() ? INT64_MAX : (&operation)[1].when.begin});
    }
    last_end = std::max(last_end, operation.when.end);
    const bool has_failed = !is_good(operation.status);
    if (!outcome.empty()) {
      ++(writes ? experiment.writes : experiment.reads)[outcome];
    } else if (has_failed) {
      ++(reads_after_restart ? experiment.earlier_writes[failure_of(operation)]
                             : experiment.other_failures);
    }
    if (writes) {
      key.add(operation);
    } else if (reads_after_restart && !has_failed) {
      ++experiment.earlier_writes[fate_of_put(run, key, operation)];
    }
  }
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
