#include "tools/logs/compare/compare_row.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "common/core/quorum.h"
#include "common/core/transformed.h"
#include "tools/logs/model/intervals.h"

namespace kv::logs {
namespace {

/// The servers' message and sync counts include writes that no log shows, which inflate the average
/// cost of a write. So that cost is shown only if there is at most one unlogged write for this many
/// logged writes.
constexpr std::uint64_t unlogged_one_in = 10;
/// In a run with fewer writes than this, the messages resent after faults or failed writes distort
/// the average cost of a write.
constexpr double writes_that_outweigh_faults = 300;
/// In a run with few writes, the average cost of a write is still shown if at most one write in
/// this many failed.
constexpr std::uint64_t failed_one_in = 20;
/// A run gets a note if the clients' logs lack too many of the operations that the servers logged.
/// The value 5 means more than one operation in five.
constexpr std::uint64_t missing_without_note_one_in = 5;
/// A run without a history file counts as "under load", not as "by hand", if it reaches all three
/// of these minimums.
constexpr std::uint64_t load_operations_min = 200;
constexpr double load_per_second_min = 10;
constexpr Micros load_us_min = 500'000;
/// The time allowed for an election. A shorter outage may end before the replicas have a new
/// leader. So if no write succeeds in such an outage, that alone does not show that the majority is
/// stuck.
constexpr Micros election_us_max = 2'000'000;
/// Nodes with higher numbers are ignored when checking which nodes reach a majority.
constexpr std::uint32_t reach_nodes_max = 64;

double seconds_of(Micros time) {
  return static_cast<double>(time) * 1e-6;
}

/// Returns for how many seconds at least one fault was active while clients sent requests.
double troubled_seconds(const Group& group) {
  const std::vector<Interval> spans = group.operations().served_spans();
  const std::vector<Interval> faults = transformed(group.log().timeline().faults(), &Trouble::when);
  return seconds_of(total_length(spans) - total_length(without(spans, faults)));
}

/// Whether this node can reach a majority of working members while the faults in `troubles` last.
bool reaches_majority(const NodeSet& members, std::uint32_t node,
                      const std::vector<const Trouble*>& troubles) {
  NodeSet lost;
  for (const Trouble* const trouble : troubles) {
    const Fault& fault = trouble->fault;
    if (fault.stops_node() || fault.kills(Role::acceptor) || fault.kills(Role::raft) ||
        fault.kills(Role::participant)) {
      lost.insert(fault.node);
    }
    for (const auto& [from, to] : fault.links) {
      if (fault.cuts() && (from == node || to == node)) {
        lost.insert(from == node ? to : from);
      }
    }
  }
  return members.contains(node) &&
         common_nodes(lost, members).size() + majority(members.size()) <= members.size();
}

/// The times in which no protocol could have written. All lists are sorted.
struct HopelessTimes {
  std::vector<Interval> everywhere;  // no replica reached a majority
  /// For each node: the times in which it had failed or could reach no majority, or a `storm` fault
  /// delayed all links. Index 0 is unused.
  std::vector<std::vector<Interval>> at_node;
};

HopelessTimes hopeless_times_of(const Group& group) {
  const Timeline& timeline = group.log().timeline();
  const std::vector<Trouble> troubles = timeline.troubles();
  std::set<Micros> changes;
  for (const Trouble& trouble : troubles) {
    changes.insert({trouble.when.begin, trouble.when.end});
  }
  changes.insert_range(std::views::keys(timeline.member_lists()));
  HopelessTimes times;
  times.at_node.resize(std::min(group.nodes(), reach_nodes_max) + 1);
  std::vector<const Trouble*> open;
  auto next = troubles.cbegin();
  Micros from = INT64_MIN;
  for (const Micros until : changes) {
    for (; next != troubles.cend() && next->when.begin <= from; ++next) {
      open.push_back(&*next);
    }
    std::erase_if(open, [from](const Trouble* each) { return each->when.end <= from; });
    bool anywhere = !group.has_replicas();
    for (std::uint32_t node = 1; group.has_replicas() && node < times.at_node.size(); ++node) {
      const bool reaches = reaches_majority(timeline.members_at(from, group.nodes()), node, open);
      const auto stops = [node](const Trouble* each) {
        return each->node == node && each->fault.stops_node();
      };
      const auto hinders = [node](const Trouble* each) {
        return each->fault.kind == Fault::Kind::storm ||
               (each->node == node && each->fault.kind == Fault::Kind::kill);
      };
      const bool can_write = reaches && std::ranges::none_of(open, stops);
      anywhere |= can_write;
      if (!can_write || std::ranges::any_of(open, hinders)) {
        times.at_node[node].push_back({from, until});
      }
    }
    if (!anywhere) {
      times.everywhere.push_back({from, until});
    }
    from = until;
  }
  return {merged(times.everywhere), transformed(times.at_node, merged)};
}

/// Whether the failed writes of this outage say nothing about the protocol. That is true if every
/// failed or slow write was sent to a replica that had failed or could reach no majority.
bool is_excused(const Group& group, const Interval& outage, const HopelessTimes& hopeless) {
  bool any = false;
  for (const Outcome& write : group.outcomes().all()) {
    const bool is_hindered = (!is_good(write.status) && write.status != Status::bad_request) ||
                             write.when.end - write.when.begin >= OperationStats::drawn_outage_min;
    if (!changes_something(write.verb) || !is_hindered || (!write.is_answered && write.node == 0) ||
        write.when.begin < outage.begin || write.when.begin >= outage.end) {
      continue;
    }
    const auto meanwhile = [&write](const Interval& time) { return overlap(time, write.when); };
    if (write.node >= hopeless.at_node.size() ||
        std::ranges::none_of(hopeless.at_node[write.node], meanwhile)) {
      return false;
    }
    any = true;
  }
  return any;
}

/// Returns the nodes that the cluster did not need for writing. Each such node was down or cut off
/// throughout one of `faults`, and a write still succeeded during that fault.
NodeSet dispensable_nodes(const Group& group, const std::vector<Interval>& faults,
                          const HopelessTimes& hopeless) {
  const std::vector<Interval> outages = without(faults, hopeless.everywhere);
  const auto writes = group.operations().writes_during(outages, hopeless.at_node);
  NodeSet dispensable;
  for (std::size_t i = 0; i < outages.size(); ++i) {
    for (std::uint32_t node = 1; node < hopeless.at_node.size(); ++node) {
      if (writes[i] == WritesMeanwhile::acknowledged &&
          covers(hopeless.at_node[node], outages[i])) {
        dispensable.insert(node);
      }
    }
  }
  return dispensable;
}

/// Counts the outages that test the protocol's fault tolerance, and those in which writes still
/// succeeded. Two kinds of faults test nothing, and are not counted: every protocol can write over
/// a slow link, and no protocol can write without a majority. Writes sent to a node that is cut off
/// are ignored, because they don't show whether the majority could write.
void count_outages(const Group& group, Row& row) {
  const HopelessTimes hopeless = hopeless_times_of(group);
  std::vector<Interval> faults;
  // The times of faults that hit a whole replica or a link. Failures of a single role, such as an
  // acceptor, are left out.
  std::vector<Interval> of_replicas;
  NodeSet crashed;  // the nodes that crashed between a write and a read
  const Timeline& timeline = group.log().timeline();
  for (const Trouble& trouble : timeline.faults()) {
    const bool is_crash = trouble.fault.kind == Fault::Kind::crash;
    row.went_down |= is_crash;
    if (is_crash && group.operations().reads_back_across(trouble.when.begin)) {
      crashed.insert(trouble.node);
    }
    if (!trouble.fault.only_delays()) {
      faults.push_back(trouble.when);
    }
    if (trouble.fault.stops_node() || trouble.fault.cuts()) {
      of_replicas.push_back(trouble.when);
    }
  }
  const std::vector<Interval> outages = without(faults, hopeless.everywhere);
  row.lacked_majority |= std::ranges::contains(
      group.operations().writes_during(hopeless.everywhere), WritesMeanwhile::failed);
  const std::vector<WritesMeanwhile> writes =
      group.operations().writes_during(outages, hopeless.at_node);
  for (std::size_t i = 0; i < outages.size(); ++i) {
    const bool survived = writes[i] == WritesMeanwhile::acknowledged;
    const bool failed =
        writes[i] == WritesMeanwhile::failed && !is_excused(group, outages[i], hopeless);
    row.outages_with_writes += survived || failed ? 1 : 0;
    row.outages_survived += survived ? 1 : 0;
    row.majority_stood_still |= failed && outages[i].end >= outages[i].begin + election_us_max;
  }
  row.is_opaque = group.is_foreign() && timeline.leaders().empty();
  const std::size_t needed = row.is_opaque ? group.nodes() : 1;
  row.wrote_without_replica = dispensable_nodes(group, of_replicas, hopeless).size() >= needed;
  row.read_after_crash = crashed.size() >= needed;
  row.acceptors_failed = timeline.dead_roles(Role::acceptor).size();
}

bool is_load(const OperationStats& operations) {
  return operations.asked() >= load_operations_min &&
         operations.per_second(operations.answered()) >= load_per_second_min &&
         total_length(operations.spans()) >= load_us_min;
}

Speed speed_of(const OperationStats& operations, const load::Histogram& latency) {
  const auto us = [&](double share) {
    return static_cast<double>(latency.quantile(share).count()) * 1e-3;
  };
  return {latency.count(), operations.per_second(latency.count()), us(0.5), us(0.99), us(0.999)};
}

/// Returns the number of writes by which to divide the servers' message and sync counts, to get the
/// cost of one write. Those counts cover all clients, including clients without a log. Returns
/// nothing if the servers took many writes that no log shows, such as writes of Redis clients.
std::optional<double> writes_behind_totals(const Group& group) {
  const OperationStats& known = group.operations();
  const OperationStats& logged = group.operations_at_servers();
  const std::uint64_t writes = std::max(known.writes_answered(), logged.writes_answered());
  const std::uint64_t explained = std::max(known.writes_asked(), logged.writes_asked());
  if (group.server_totals().sum().write_requests > explained + writes / unlogged_one_in) {
    return std::nullopt;
  }
  return static_cast<double>(writes);
}

/// Whether the run has so few writes that faults distort their average cost. The servers' counts
/// don't separate a write's own messages from those of failed writes, resends and repairs.
bool faults_outweigh(const Group& group, double writes) {
  if (!group.has_replicas() || writes >= writes_that_outweigh_faults) {
    return false;
  }
  const OperationStats& logged = group.operations_at_servers();
  const std::uint64_t harmless = logged.writes_answered() + logged.of(Status::bad_request);
  return logged.writes_asked() > harmless + logged.writes_answered() / failed_one_in ||
         !group.log().timeline().troubles(group.load_span()).empty();
}

/// Sets the average costs of a write. The Error says why they are unknown.
Result<> count_costs(const Group& group, Row& row) {
  const ServerTotals& counts = group.server_totals();
  const Totals totals = counts.sum();
  if (const Micros counted = counts.counted_time(); !group.is_foreign() && counted > 0) {
    row.other_messages_per_second =
        (static_cast<double>(totals.messages) - static_cast<double>(totals.write_messages)) /
        seconds_of(counted);
  }
  if (group.operations().writes_answered() == 0) {
    return {};
  }
  const std::optional<double> writes = writes_behind_totals(group);
  if (!writes || row.is_sample) {
    return Error{
        "the servers counted writes that no log shows, as happens with Redis clients or "
        "sampled logs"};
  }
  if (group.is_foreign()) {
    row.costs_are_bounds = true;
    row.messages_per_write = static_cast<double>(totals.messages) / *writes;
    row.bytes_per_write = static_cast<double>(totals.bytes) / *writes;
    return {};
  }
  if (faults_outweigh(group, *writes)) {
    return Error{"there were too few writes to separate their cost from the cost of faults"};
  }
  const auto costs = counts.write_costs(group.operations(), group.log().timeline().faults());
  if (!costs) {
    return Error{
        "a killed or running replica has not logged its last counts of messages and syncs"};
  }
  row.messages_per_write = costs->messages / *writes;
  row.bytes_per_write = costs->bytes / *writes;
  row.syncs_per_write = costs->syncs / *writes;
  return {};
}

/// Adds the notes on operations that only the servers logged, or only the clients.
void add_notes_on_missing_lines(const Group& group, Row& row) {
  const std::uint64_t all = group.operations_at_servers().answered();
  // The servers may have executed an operation whose outcome its client does not know.
  const std::uint64_t known = group.operations().answered() + row.unknown;
  const std::uint64_t others = all - std::min(all, known);
  const bool has_others = others * missing_without_note_one_in > all;
  const bool has_gaps = !group.log().gaps(Level::info).empty();
  if (has_gaps) {
    row.notes.push_back(std::string{"its servers logged only a sample"} +
                        (row.is_sample ? ", so counts, rates and outages are unknown"
                         : has_others  ? " of the requests"
                                       : " of the requests; the clients logged all"));
  }
  if (has_others) {
    row.notes.push_back(
        fmt::format("clients without a log, such as bench, made {}{} more operation{}{}",
                    has_gaps ? ">" : "", others, others == 1 ? "" : "s",
                    row.messages_per_write ? "; these count only in the cost per write" : ""));
  }
}

}  // namespace

Row row_of(const Group& group) {
  const OperationStats& operations = group.operations();
  load::Histogram latency = operations.read_latency();
  latency.merge(operations.write_latency());
  Row row{.name = group.name(),
          .seen_by_clients = group.seen_by_clients(),
          .operations = operations.asked(),
          .all = speed_of(operations, latency),
          .reads = speed_of(operations, operations.read_latency()),
          .writes = speed_of(operations, operations.write_latency()),
          .aborted = operations.of(Status::aborted),
          .retried = group.hidden_aborts(),
          .unavailable = operations.of(Status::unavailable),
          .unknown = operations.of(Status::unknown),
          .has_replicas = group.has_replicas(),
          .longest_stall_s = seconds_of(operations.longest_stall()),
          .without_writes_s = operations.without_writes().transform(seconds_of),
          .without_reads_s = operations.without_reads().transform(seconds_of),
          .troubled_s = troubled_seconds(group),
          .linearizable = group.judgement(),
          .not_understood = group.lines_not_understood(),
          .notes = group.notes(),
          .phase = group.phase()};
  count_outages(group, row);
  row.is_sample = !group.unseen_times().empty();
  if (row.is_sample) {
    row.without_writes_s = row.without_reads_s = std::nullopt;
  }
  if (!group.has_history() && !row.is_sample) {
    PlayedScript script = script_in(group);
    row.is_by_hand = !script.lines.empty() || !is_load(operations);
    row.experiment = row.is_by_hand ? experiment_in(group, std::move(script)) : Experiment{};
  }
  const bool has_costs = !row.is_by_hand && group.server_totals().any();
  if (const Result<> counted = has_costs ? count_costs(group, row) : Result<>{}; !counted) {
    row.notes.push_back("no average cost of a write: " + counted.error().message);
  }
  add_notes_on_missing_lines(group, row);
  if (group.has_replicas() && !group.is_foreign()) {
    row.elections = group.elections();
  }
  return row;
}

}  // namespace kv::logs
