#include "tools/logs/compare/server_totals.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "common/core/transformed.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/model/intervals.h"

namespace kv::logs {
namespace {

/// Writes after a process's last `totals` line are uncounted, so their cost is estimated from the
/// counted writes. The estimate is made only if there are at most this many uncounted writes for
/// each counted write.
constexpr std::uint64_t extrapolation_max = 4;
/// The uncounted writes are negligible if they make up at most one in this many writes.
constexpr std::uint64_t negligible_one_in = 20;

/// The fields of a `totals` line.
constexpr std::pair<std::string_view, std::uint64_t Totals::*> counts[] = {
    {"messages_sent", &Totals::messages},
    {"bytes_sent", &Totals::bytes},
    {"records", &Totals::records},
    {"syncs", &Totals::syncs},
    {"write_messages", &Totals::write_messages},
    {"write_bytes", &Totals::write_bytes},
    {"write_syncs", &Totals::write_syncs},
    {"write_requests", &Totals::write_requests}};

}  // namespace

void ServerTotals::started(Micros at, std::uint32_t node) {
  nodes_[node].push_back({.totals = {}, .counted = {at, at}, .start_logged = true});
}

void ServerTotals::line(Micros at, std::uint32_t node, std::string_view fields) {
  any_ = true;
  std::vector<Process>& processes = nodes_[node];
  if (!processes.empty() && at <= processes.back().counted.end) {
    return;  // the line is a duplicate, from a copy of the log file
  }
  Totals now;
  for (const auto& [name, count] : counts) {
    now.*count = number_in(fields, name);
  }
  // Counts that fall show a restart whose `started` line is missing.
  if (processes.empty() || now.messages < processes.back().totals.messages ||
      now.records < processes.back().totals.records || now.syncs < processes.back().totals.syncs) {
    processes.push_back({.totals = {}, .counted = {at, at}});
  }
  processes.back().totals = now;
  processes.back().counted.end = at;
}

Totals ServerTotals::sum() const {
  Totals sum;
  for (const Process& process : nodes_ | std::views::values | std::views::join) {
    for (const auto& [name, count] : counts) {
      sum.*count += process.totals.*count;
    }
  }
  return sum;
}

Micros ServerTotals::counted_time() const {
  return total_length(
      united(transformed(nodes_ | std::views::values | std::views::join, &Process::counted)));
}

/// Returns the time from a process's last `totals` line to the end of the process. A replica with
/// peers is taken to have ended soon after that line. A replica without peers logs no totals while
/// it is idle, so only a logged crash or restart shows its end.
Interval ServerTotals::uncounted_time(std::uint32_t node, std::size_t process,
                                      const std::vector<Trouble>& troubles) const {
  const std::vector<Process>& processes = nodes_.at(node);
  const Interval counted = processes[process].counted;
  Micros end = nodes_.size() > 1 ? counted.end + totals_silence_max : INT64_MAX;
  if (process + 1 < processes.size()) {
    end = std::min(end, processes[process + 1].counted.begin);
  }
  for (const Trouble& trouble : troubles) {
    if (trouble.node == node && trouble.fault.kind == Fault::Kind::crash &&
        trouble.when.begin >= counted.begin) {
      end = std::min(end, trouble.when.begin);
    }
  }
  return {counted.end, end};
}

std::optional<WriteCosts> ServerTotals::write_costs(const OperationStats& operations,
                                                    const std::vector<Trouble>& troubles) const {
  const std::uint64_t all = operations.sampled_acknowledgements({INT64_MIN, INT64_MAX});
  WriteCosts costs;
  for (const auto& [node, processes] : nodes_) {
    for (std::size_t i = 0; i < processes.size(); ++i) {
      const Process& process = processes[i];
      const Micros before = i > 0 ? processes[i - 1].counted.end : INT64_MIN;
      const std::uint64_t seen = operations.sampled_acknowledgements(
          {process.start_logged ? process.counted.begin : before, process.counted.end});
      const std::uint64_t missed =
          operations.sampled_acknowledgements(uncounted_time(node, i, troubles));
      double factor = 1;
      if (missed > 0 && missed <= seen * extrapolation_max) {
        factor += static_cast<double>(missed) / static_cast<double>(seen);
      } else if (missed * negligible_one_in > all) {
        return std::nullopt;
      }
      costs.messages += factor * static_cast<double>(process.totals.write_messages);
      costs.bytes += factor * static_cast<double>(process.totals.write_bytes);
      costs.syncs += factor * static_cast<double>(process.totals.write_syncs);
    }
  }
  return costs;
}

}  // namespace kv::logs
