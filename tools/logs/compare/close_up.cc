#include "tools/logs/compare/close_up.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <string_view>
#include <utility>

#include "common/core/transformed.h"
#include "common/kv/names.h"
#include "tools/logs/files/log_files.h"
#include "tools/logs/steps/server_text.h"
#include "tools/logs/trace/causes.h"

namespace kv::logs {
namespace {

constexpr std::size_t slowest_shown = 4;
constexpr std::size_t failed_shown = 2;
/// A log line can change the lines of server.txt that are up to this much older.
constexpr Micros later_lines_us = 2'000'000;

/// Picks the slowest operations, followed by some that failed.
std::vector<Notable> unusual_among(const SlowOperations& operations) {
  std::vector<Notable> chosen;
  for (const bool good : {true, false}) {
    const std::size_t most = chosen.size() + (good ? slowest_shown : failed_shown);
    for (Notable& each : good ? operations.slowest_first(SIZE_MAX) : operations.all()) {
      if (is_good(each.status) == good && !each.op.empty() && chosen.size() < most) {
        chosen.push_back(std::move(each));
      }
    }
  }
  return chosen;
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
  std::vector<std::string> ops = transformed(operations, &Notable::op);
  std::erase(ops, "");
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
                       .gaps = run.log().gaps(Level::info),
                       .zero = zero.value_or(run.load_span().begin)}};
  std::vector<CloseUp> close_ups;
  for (const Notable& each : operations) {
    std::vector<Step> steps = traces.steps_of(each.op);
    Notable known = each.what.empty() ? seen_by_servers(each.op, steps) : each;
    close_ups.push_back({.operation = known,
                         .words = causes.explain(known, steps),
                         .command = each.op.empty() ? "" : trace_command_for(run.folder(), each.op),
                         .nodes = run.nodes(),
                         .steps = std::move(steps),
                         .folder = run.folder()});
  }
  return close_ups;
}

Result<std::vector<std::string>> read_server_text(const Group& run, const UsualOperations& usual) {
  Micros end =
      std::max(usual.write ? usual.write->when.end : 0, usual.read ? usual.read->when.end : 0);
  for (const auto& [title, put] : usual.puts) {
    end = std::max(end, put.when.end);
  }
  const auto lines = lines_in(logs_among(run.files().readable), end + later_lines_us);
  if (!lines) {
    return lines.error();
  }
  std::vector<std::string> text;
  make_server_text(*lines, [&text](const std::string& line) { text.push_back(line); });
  return text;
}

Result<std::vector<CloseUp>> read_close_ups(const std::string& folder) {
  Group group{folder, folder};
  if (const Result<> read = group.read_files(); !read) {
    return read.error();
  }
  auto close_ups = look_closely(group, unusual_among(group.slow()));
  if (close_ups) {
    std::erase_if(*close_ups, std::not_fn(has_protocol_steps));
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
