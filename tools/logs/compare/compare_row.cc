#include "tools/logs/compare/compare_row.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "common/core/quorum.h"
#include "tools/logs/intervals.h"

namespace kv::logs {
namespace {

/// With fewer writes for each second in which servers ran, heartbeats are much of their traffic.
constexpr double busy_writes_per_second = 100;
/// Writes that no log shows may raise the cost of a write by one part in so many.
constexpr std::uint64_t unlogged_one_in = 10;

/// How much of the time with requests had at least one problem.
double troubled_seconds(const Group& group) {
  const std::vector<Interval> spans = group.operations().served_spans();
  if (spans.empty()) {
    return 0;
  }
  std::vector<Trouble> troubles = troubles_of(group.marks(), spans.back().end);
  std::ranges::sort(troubles, {}, [](const Trouble& trouble) { return trouble.when.begin; });
  Micros sum = 0;
  for (const Interval& span : spans) {
    Micros until = span.begin;
    for (const Trouble& trouble : troubles) {
      const Micros begin = std::max(until, trouble.when.begin);
      const Micros end = std::min(span.end, trouble.when.end);
      sum += std::max<Micros>(0, end - begin);
      until = std::max(until, end);
    }
  }
  return static_cast<double>(sum) * 1e-6;
}

/// When so many of `nodes` replicas were down or paused that the others were no majority. Sorted.
std::vector<Interval> times_without_majority(const std::vector<Trouble>& troubles,
                                             std::size_t nodes) {
  std::vector<std::tuple<Micros, int, std::uint32_t>> changes;
  for (const Trouble& trouble : troubles) {
    if (trouble.what == "down" || trouble.what.starts_with("pause")) {
      changes.emplace_back(trouble.when.begin, 1, trouble.node);
      changes.emplace_back(trouble.when.end, -1, trouble.node);
    }
  }
  std::ranges::sort(changes);
  std::vector<Interval> times;
  std::map<std::uint32_t, int> troubles_by_node;
  bool lacks = false;
  for (const auto& [at, change, node] : changes) {
    troubles_by_node[node] += change;
    const auto missing = static_cast<std::size_t>(
        std::ranges::count_if(troubles_by_node, [](const auto& each) { return each.second > 0; }));
    const bool lacked = std::exchange(lacks, nodes > 1 && missing + majority(nodes) > nodes);
    if (lacks && !lacked) {
      times.push_back({at, INT64_MAX});
    } else if (lacked && !lacks) {
      times.back().end = at;
    }
  }
  return times;
}

/// A slow link stops no write of any phase, and a lost majority stops those of all. So neither
/// tests anything.
void count_outages(const Group& group, Row& row) {
  const std::vector<Trouble> troubles = troubles_of(group.marks(), INT64_MAX);
  const std::vector<Interval> hopeless = times_without_majority(troubles, group.nodes());
  std::vector<Interval> faults;
  for (const Trouble& trouble : troubles) {
    if (!trouble.what.starts_with("slow") && !trouble.what.starts_with("storm")) {
      faults.push_back(trouble.when);
    }
  }
  const std::vector<Interval> outages = without(faults, hopeless);
  for (const WritesMeanwhile writes : group.operations().writes_during(hopeless)) {
    row.lacked_majority |= writes == WritesMeanwhile::failed;
  }
  for (const WritesMeanwhile writes : group.operations().writes_during(outages)) {
    row.outages_with_writes += writes != WritesMeanwhile::none_tried ? 1 : 0;
    row.outages_survived += writes == WritesMeanwhile::acknowledged ? 1 : 0;
  }
  for (const Mark& mark : group.marks()) {
    row.went_down |= mark.kind == Mark::Kind::down;
    row.acceptors_failed += mark.kind == Mark::Kind::role_died && mark.what == "acceptor" ? 1 : 0;
  }
}

double quantile_in_us(const load::Histogram& latency, double share) {
  return static_cast<double>(latency.quantile(share).count()) * 1e-3;
}

Speed speed_of(const OperationStats& operations, const load::Histogram& latency) {
  return {.answered = latency.count(),
          .per_second = operations.per_second(latency.count()),
          .p50_us = quantile_in_us(latency, 0.5),
          .p99_us = quantile_in_us(latency, 0.99)};
}

/// The servers count the writes of all clients, also of those without a log. Nothing if they have
/// taken many writes that no log has, as those of Redis's clients.
std::optional<double> writes_behind_totals(const Group& group) {
  const OperationStats& known = group.operations();
  const OperationStats& logged = group.operations_at_servers();
  const std::uint64_t writes = std::max(known.writes_answered(), logged.writes_answered());
  const std::uint64_t explained = std::max(known.writes_asked(), logged.writes_asked());
  if (group.totals().write_requests > explained + writes / unlogged_one_in) {
    return std::nullopt;
  }
  return static_cast<double>(writes);
}

void count_costs(const Group& group, Row& row) {
  const ServerTotals& counts = group.server_totals();
  const Totals totals = counts.sum();
  const double counted_s = static_cast<double>(counts.counted_time()) * 1e-6;
  if (counts.counts_writes_apart() && counted_s > 0) {
    row.other_messages_per_second =
        (static_cast<double>(totals.messages) - static_cast<double>(totals.write_messages)) /
        counted_s;
  }
  if (group.operations().writes_answered() == 0) {
    return;
  }
  const std::optional<double> writes = writes_behind_totals(group);
  if (!writes || row.is_sample) {
    row.notes.emplace_back("no cost of a write: the servers had writes that no log shows");
    return;
  }
  std::optional<WriteCosts> costs;
  if (counts.counts_writes_apart()) {
    costs = counts.write_costs(group.operations(), troubles_of(group.marks(), INT64_MAX));
  } else if (group.is_foreign() ||  // the judge keeps its nodes busy
             (counted_s > 0 && *writes >= busy_writes_per_second * counted_s)) {
    row.costs_are_bounds = true;
    costs = WriteCosts{static_cast<double>(totals.messages), static_cast<double>(totals.bytes),
                       static_cast<double>(totals.syncs)};
  }
  if (!costs) {
    row.notes.emplace_back(
        counts.counts_writes_apart()
            ? "no cost of a write: a killed or running replica has not logged its last counts"
            : "no cost of a write: these logs don't count idle traffic apart");
    return;
  }
  row.messages_per_write = costs->messages / *writes;
  row.bytes_per_write = costs->bytes / *writes;
  row.syncs_per_write = group.is_foreign() ? std::nullopt : std::optional{costs->syncs / *writes};
}

void weigh_skipped_lines(const Group& group, Row& row) {
  if (group.skipped_lines().without_requests().empty()) {
    return;
  }
  row.is_sample = !group.seen_by_clients();
  if (!row.is_sample) {
    row.notes.emplace_back(
        "its servers logged only a sample of the requests; the clients logged all");
    return;
  }
  row.notes.emplace_back(
      "its servers logged only a sample, so counts, rates and outages are unknown");
  row.per_second = row.writes.per_second = row.reads.per_second = row.longest_stall_s = 0;
  row.without_writes_s = row.without_reads_s = std::nullopt;
}

}  // namespace

Row row_of(const Group& group) {
  const OperationStats& operations = group.operations();
  const load::Histogram latency = operations.latency();
  const auto seconds = [](const std::optional<Micros>& time) {
    return time ? std::optional{static_cast<double>(*time) * 1e-6} : std::nullopt;
  };
  Row row{.name = group.name(),
          .seen_by_clients = group.seen_by_clients(),
          .operations = operations.asked(),
          .per_second = operations.per_second(),
          .p50_us = quantile_in_us(latency, 0.5),
          .p99_us = quantile_in_us(latency, 0.99),
          .p999_us = quantile_in_us(latency, 0.999),
          .reads = speed_of(operations, operations.read_latency()),
          .writes = speed_of(operations, operations.write_latency()),
          .aborted = operations.of(Status::aborted),
          .retried = group.hidden_aborts(),
          .unavailable = operations.of(Status::unavailable),
          .unknown = operations.of(Status::unknown),
          .refused = operations.of(Status::bad_request),
          .longest_stall_s = static_cast<double>(operations.longest_stall()) * 1e-6,
          .without_writes_s = seconds(operations.without_writes()),
          .without_reads_s = seconds(operations.without_reads()),
          .troubled_s = troubled_seconds(group),
          .linearizable = group.judgement(),
          .not_understood = group.lines_not_understood(),
          .notes = group.notes(),
          .phase = group.phase()};
  count_outages(group, row);
  weigh_skipped_lines(group, row);
  if (group.has_totals()) {
    count_costs(group, row);
  }
  row.has_replicas = group.has_replicas();
  if (group.has_replicas() && !group.is_foreign()) {
    row.elections = group.elections();
  }
  return row;
}

}  // namespace kv::logs
