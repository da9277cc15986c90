#include "tools/logs/compare/close_up.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>

#include "common/core/transformed.h"
#include "common/kv/names.h"
#include "tools/logs/files/log_files.h"
#include "tools/logs/model/intervals.h"
#include "tools/logs/trace/causes.h"

namespace kv::logs {
namespace {

constexpr std::size_t slowest_shown = 4;
constexpr std::size_t failed_shown = 2;

/// Picks the slowest operations, followed by some that failed.
std::vector<Notable> unusual_among(std::vector<Notable> all) {
  std::vector<Notable> failed;
  std::erase_if(all, [&failed](const Notable& each) {
    const bool good = is_good(each.status);
    if (!good && !each.op.empty() && failed.size() < failed_shown) {
      failed.push_back(each);
    }
    return !good || each.op.empty();
  });
  std::ranges::stable_sort(all, std::ranges::greater{}, &Notable::latency_ns);
  std::vector<Notable> chosen(
      all.begin(), all.begin() + static_cast<std::ptrdiff_t>(std::min(slowest_shown, all.size())));
  chosen.insert(chosen.end(), failed.begin(), failed.end());
  return chosen;
}

/// Returns the times in which a fault was active, or in which a server left lines out of its log.
/// An operation in such a time is unsuitable as an example of the usual case.
std::vector<Interval> unusual_times(const Group& group) {
  std::vector<Interval> times = transformed(group.log().timeline().troubles(), &Trouble::when);
  for (const Level level : {Level::debug, Level::info}) {
    std::ranges::copy(group.log().gaps(level), std::back_inserter(times));
  }
  return united(std::move(times));
}

/// Returns the operations with this verb that overlap none of the `unusual` times, sorted by
/// latency. If there are more than `sample_max`, returns an evenly spaced sample.
std::vector<Notable> fault_free_among(const std::vector<Notable>& all, std::string_view verb,
                                      const std::vector<Interval>& unusual) {
  constexpr std::size_t sample_max = 63;
  std::vector<const Notable*> fault_free;
  for (const Notable& each : all) {
    const auto next = std::ranges::lower_bound(unusual, each.call, {}, &Interval::end);
    if (each.what.starts_with(verb) && is_good(each.status) && !each.op.empty() &&
        (next == unusual.end() || next->begin > each.end)) {
      fault_free.push_back(&each);
    }
  }
  std::ranges::stable_sort(fault_free, {}, &Notable::latency_ns);
  std::vector<Notable> sample(std::min(fault_free.size(), sample_max));
  for (std::size_t i = 0; i < sample.size(); ++i) {
    sample[i] = *fault_free[(2 * i + 1) * fault_free.size() / (2 * sample.size())];
  }
  return sample;
}

bool is_forwarded(const CloseUp& close_up) {
  return std::ranges::any_of(close_up.steps, [](const Step& step) {
    return step.id == Event::forwarded || step.id == Event::read_query;
  });
}

/// Picks a typical operation: the operation with the median latency. Forwarding adds messages,
/// which would make the comparison of phases unfair. So only operations that a client sent straight
/// to the leader or coordinator are considered, unless there are none.
CloseUp usual_among(std::vector<CloseUp> fault_free) {
  const bool has_direct = !std::ranges::all_of(fault_free, is_forwarded);
  if (has_direct) {
    std::erase_if(fault_free, is_forwarded);
  }
  CloseUp usual = std::move(fault_free[(fault_free.size() - 1) / 2]);
  usual.is_usual = true;
  usual.words += has_direct ? ""
                            : " It was forwarded, which costs more: no such operation went "
                              "straight to the leader or coordinator.";
  return usual;
}

/// Whether the logs show protocol steps of the operation, beyond its request, its answer, and the
/// faults and elections of that time.
bool has_protocol_steps(const CloseUp& close_up) {
  return std::ranges::any_of(close_up.steps, [](const Step& step) {
    const Duty duty = type_of(step).duty;
    return step.node > 0 && duty != Duty::request && duty != Duty::answer && !concerns_all(duty);
  });
}

/// Describes an operation from the servers' lines, because no client's log or history has it.
Notable seen_by_servers(const std::string& op, const std::vector<Step>& steps) {
  Notable seen{.what = "an operation", .op = op};
  for (const Step& step : steps) {
    const Duty duty = step.node == 0 ? Duty::none : type_of(step).duty;
    if (duty == Duty::request && seen.call == 0) {
      seen.what = text_in(step.rest, "verb") + " " + text_in(step.rest, "key");
      seen.call = seen.end = step.at;
    } else if (duty == Duty::answer) {
      seen.end = step.at;
      seen.status = named<Status>(text_in(step.rest, "result")).value_or(Status::unknown);
    }
  }
  seen.latency_ns = static_cast<std::uint64_t>(std::max<Micros>(0, seen.end - seen.call)) * 1000;
  return seen;
}

}  // namespace

Result<std::vector<CloseUp>> look_closely(const Group& run, const std::vector<Notable>& operations,
                                          std::optional<Micros> zero) {
  std::vector<std::string> ops;
  for (const Notable& each : operations) {
    each.op.empty() ? void() : ops.push_back(each.op);
  }
  Traces traces{ops, run.phase()};
  if (!ops.empty()) {
    if (const Result<> read = traces.read(logs_among(run.files().readable)); !read) {
      return read.error();
    }
  }
  const Causes causes{{.phase = run.phase(),
                       .nodes = std::max<std::uint32_t>(1, run.nodes()),
                       .timeline = run.log().timeline(),
                       .doubts = run.doubts(),
                       .waits = run.waits(),
                       .zero = zero.value_or(run.load_span().begin)}};
  std::vector<CloseUp> close_ups;
  for (const Notable& each : operations) {
    std::vector<Step> steps = traces.steps_of(each.op);
    Notable known = each.what.empty() ? seen_by_servers(each.op, steps) : each;
    const std::vector<Part> parts = causes.divide(known, steps);
    close_ups.push_back({.operation = known,
                         .cause = parts.empty() ? Part{} : parts.front(),
                         .words = causes.explain(known, steps),
                         .command = each.op.empty() ? "" : trace_command_for(run.folder(), each.op),
                         .nodes = run.nodes(),
                         .steps = std::move(steps)});
  }
  return close_ups;
}

Result<std::vector<CloseUp>> read_close_ups(const std::string& folder) {
  Group group{folder, folder};
  group.keep_all_operations();
  if (const Result<> read = group.read_files(); !read) {
    return read.error();
  }
  const std::vector<Notable> all = group.slow().all();
  std::vector<Notable> chosen = unusual_among(all);
  const std::size_t unusual = chosen.size();
  for (const std::string_view verb : {"put ", "get "}) {
    std::ranges::move(fault_free_among(all, verb, unusual_times(group)),
                      std::back_inserter(chosen));
  }
  auto looked = look_closely(group, chosen);
  if (!looked) {
    return looked;
  }
  std::vector<CloseUp> close_ups;
  // The close-ups of operations without a fault: reads under `true`, and writes under `false`.
  std::map<bool, std::vector<CloseUp>> fault_free;
  for (std::size_t i = 0; i < looked->size(); ++i) {
    if (CloseUp& each = (*looked)[i]; has_protocol_steps(each)) {
      (i < unusual ? close_ups : fault_free[each.operation.what.starts_with("get ")])
          .push_back(std::move(each));
    }
  }
  for (auto& [reads, some] : fault_free) {
    close_ups.push_back(usual_among(std::move(some)));
  }
  return close_ups;
}

Result<std::vector<Step>> read_steps_around_proof(const Group& run) {
  const std::filesystem::path path = std::filesystem::path{run.folder()} / proof_steps_file;
  std::vector<Step> steps;
  if (std::error_code unknown;
      run.judgement().verdict != Verdict::no || !std::filesystem::exists(path, unknown)) {
    return steps;
  }
  const auto take = [&steps](Micros at, std::string_view line) {
    if (steps.size() < Traces::way_steps_max) {
      steps.push_back(step_of(at, fields_of(line)));
    }
  };
  if (const Result<> read = read_timed_lines({path}, take); !read) {
    return read.error();
  }
  return steps;
}

}  // namespace kv::logs
