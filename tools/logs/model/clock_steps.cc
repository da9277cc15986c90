#include "tools/logs/model/clock_steps.h"

#include <fmt/format.h>

#include "common/wire/logfmt_reader.h"
#include "tools/logs/model/intervals.h"

namespace kv::logs {
namespace {

/// Processes that share a log file buffer their lines, so a line can be this late.
constexpr Micros late_process_max = 200'000;
/// A server's threads have their own buffers, unless the server logs at level debug.
constexpr Micros late_thread_max = 1'000'000;

}  // namespace

std::string set_back_text(const Interval& when) {
  const Micros ms = (when.end - when.begin) / 1000;
  return ms < 1000
             ? fmt::format("the clock was set back by at least {} ms", ms)
             : fmt::format("the clock was set back by at least {}.{} s", ms / 1000, ms / 100 % 10);
}

void ClockSteps::add(Micros at, std::string_view text, const LineHead& head, std::uint64_t line) {
  const bool of_clients = head.author == Author::client;
  // Simulated clients have no name. The log's own thread writes `dropped_lines`, out of order.
  // A request in a gap is logged at its end, with the time of its arrival.
  if ((of_clients && head.name.empty()) || head.id == Event::dropped_lines ||
      (head.id == Event::request && text.ends_with(" late=yes"))) {
    return;
  }
  Writer& writer = writers_[{head.author, head.node}];
  writer.keeps_order = head.author == Author::cluster ||
                       (!of_clients && (text.substr(wire::timestamp_bytes).starts_with(" debug ") ||
                                        (writer.keeps_order && head.id != Event::started)));
  const Micros back = writer.at - at;
  const bool is_next_client = writer.event == Event::stop && head.id == Event::start;
  const Micros late_max = writer.keeps_order || is_next_client ? 1000
                          : of_clients                         ? late_process_max
                                                               : late_thread_max;
  if (back > late_max && steps_.size() < steps_max) {
    const bool repeats_client =
        is_next_client && head.name == writer.client && back > late_process_max;
    steps_.push_back({{at, writer.at}, line, of_clients, writer.keeps_order || repeats_client});
  } else if (!of_clients && !steps_.empty() && !steps_.back().of_clients &&
             !steps_.back().is_certain && at >= steps_.back().when.end &&
             Interval{0, late_process_max}.has(writer.at - steps_.back().when.begin)) {
    steps_.pop_back();  // the old time is back at once, so a stalled thread wrote its lines late
  }
  writer.at = at;
  writer.event = head.id;
  writer.client = head.name;
}

bool ClockSteps::confirm(Micros at) {
  if (steps_.empty() || !steps_.back().of_clients || !steps_.back().when.has(at)) {
    return false;
  }
  steps_.back().is_certain = true;
  return true;
}

std::vector<Interval> ClockSteps::times_of_servers() const {
  std::vector<Interval> times;
  for (const ClockStep& step : steps_) {
    if (!step.of_clients) {
      times.push_back(step.when);
    }
  }
  return merged(std::move(times));
}

}  // namespace kv::logs
