#include "tools/logs/compare/compare_row.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "common/core/quorum.h"

namespace kv::logs {
namespace {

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

/// Adds the parts of `whole` that lie outside `holes`, which are sorted.
void add_without(Interval whole, const std::vector<Interval>& holes, std::vector<Interval>& parts) {
  for (const Interval& hole : holes) {
    if (hole.begin < whole.end && hole.end > whole.begin) {
      if (hole.begin > whole.begin) {
        parts.push_back({whole.begin, hole.begin});
      }
      whole.begin = hole.end;
    }
  }
  if (whole.begin < whole.end) {
    parts.push_back(whole);
  }
}

/// A slow link stops no write of any phase, and a lost majority stops those of all. So neither
/// tests anything.
void count_outages(const Group& group, Row& row) {
  const std::vector<Trouble> troubles = troubles_of(group.marks(), INT64_MAX);
  const std::vector<Interval> hopeless = times_without_majority(troubles, group.nodes());
  std::vector<Interval> outages;
  for (const Trouble& trouble : troubles) {
    if (!trouble.what.starts_with("slow") && !trouble.what.starts_with("storm")) {
      add_without(trouble.when, hopeless, outages);
    }
  }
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
          .notes = group.notes()};
  count_outages(group, row);
  if (group.has_totals() && operations.writes_answered() > 0) {
    const Totals totals = group.totals();
    const auto per_write = [&operations](std::uint64_t count) {
      return static_cast<double>(count) / static_cast<double>(operations.writes_answered());
    };
    row.messages_per_write = per_write(totals.messages);
    row.bytes_per_write = per_write(totals.bytes);
    row.syncs_per_write =
        group.is_foreign() ? std::nullopt : std::optional{per_write(totals.syncs)};
  }
  row.has_replicas = group.has_replicas();
  if (group.has_replicas() && !group.is_foreign()) {
    row.elections = group.elections();
  }
  return row;
}

}  // namespace kv::logs
