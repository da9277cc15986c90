// The figures of one run, for the table and the report.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/logs/compare/compare_group.h"
#include "tools/logs/compare/experiment.h"

namespace kv::logs {

/// The successful operations of a run: all of them, its reads, or its writes.
struct Speed {
  std::uint64_t answered = 0;
  double per_second = 0;
  double p50_us = 0;
  double p99_us = 0;
  double p999_us = 0;
};

/// The unrounded numbers of a row. An empty optional means "not applicable" or "not counted".
struct Row {
  std::string name;
  bool seen_by_clients = true;
  std::uint64_t operations = 0;
  Speed all;
  Speed reads;
  Speed writes;
  std::optional<double> messages_per_write;
  std::optional<double> bytes_per_write;
  std::optional<double> syncs_per_write;
  std::uint64_t aborted = 0;
  std::uint64_t retried = 0;  // aborts that clients did not see, because the write was tried again
  std::uint64_t unavailable = 0;
  std::uint64_t unknown = 0;
  bool has_replicas = false;
  std::optional<std::uint64_t> elections;
  double longest_stall_s = 0;
  std::optional<double> without_writes_s;
  std::optional<double> without_reads_s;
  /// How long a replica or link was down or paused while clients sent requests.
  double troubled_s = 0;
  /// The number of outages of replicas or links during which a client tried to write.
  std::uint64_t outages_with_writes = 0;
  std::uint64_t outages_survived = 0;  // how many of those outages had an acknowledged write
  /// True if a write failed while no majority of the replicas was running and connected. Such an
  /// outage is not counted in `outages_with_writes`.
  bool lacked_majority = false;
  /// How often a Paxos acceptor died, for example because of --fail.
  std::uint64_t acceptors_failed = 0;
  bool went_down = false;  // a process was killed
  Judgement linearizable;
  std::uint64_t not_understood = 0;  // how many lines were not understood
  /// Remarks for the user, such as how unreadable lines or files affect the verdict.
  std::vector<std::string> notes;
  std::uint32_t phase = 0;  // 0: no server's line names the phase
  /// True if the operations come from servers' logs that hold only a sample of the requests. Then
  /// the counts are too low, and rates and outages are unknown.
  bool is_sample = false;
  /// True if the costs of a write include reads and idle traffic, as those of a judged program do.
  bool costs_are_bounds = false;
  std::optional<double> other_messages_per_second;  // messages that no write caused
  /// True if a user typed the requests by hand. Then the row has no costs, and its rates and
  /// standstills depend on how fast the user typed.
  bool is_by_hand = false;
  /// The outcomes of the user's operations during and after a crash. Set only if `is_by_hand`.
  Experiment experiment{};
  /// True if a majority was running and connected, but acknowledged no write during an outage that
  /// was long enough for an election.
  bool majority_stood_still = false;
  /// True if the replicas are not Quintet's, and their logs don't show which node leads. Such a
  /// program might keep all data on one node, and surviving the loss of another node would prove
  /// nothing. So for such a program, `wrote_without_replica` and `read_after_crash` are set only if
  /// their conditions held for every node.
  bool is_opaque = false;
  bool wrote_without_replica = false;  // a write succeeded while a replica was down or cut off
  bool read_after_crash = false;       // a replica crashed between a write and a successful read
};

Row row_of(const Group& group);

}  // namespace kv::logs
