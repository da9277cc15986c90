// The figures of one run, for the table and the report.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/logs/compare/compare_group.h"
#include "tools/logs/compare/experiment.h"

namespace kv::logs {

/// The successful reads, or writes, of a run.
struct Speed {
  std::uint64_t answered = 0;
  double per_second = 0;
  double p50_us = 0;
  double p99_us = 0;
};

/// The numbers of a row before they are rounded. Nothing: not applicable, or not counted.
struct Row {
  std::string name;
  bool seen_by_clients = true;
  std::uint64_t operations = 0;
  double per_second = 0;
  double p50_us = 0;
  double p99_us = 0;
  double p999_us = 0;
  Speed reads;
  Speed writes;
  std::optional<double> messages_per_write;
  std::optional<double> bytes_per_write;
  std::optional<double> syncs_per_write;
  std::uint64_t aborted = 0;
  std::uint64_t retried = 0;  // aborts that clients did not see, because the write was tried again
  std::uint64_t unavailable = 0;
  std::uint64_t unknown = 0;
  std::uint64_t refused = 0;  // invalid or too long
  bool has_replicas = false;
  std::optional<std::uint64_t> elections;
  double longest_stall_s = 0;
  std::optional<double> without_writes_s;
  std::optional<double> without_reads_s;
  double troubled_s = 0;  // how long a replica or link was down or paused while there were requests
  std::uint64_t outages_with_writes = 0;  // of replicas or links, during which a write was tried
  std::uint64_t outages_survived = 0;     // those of them in which one was acknowledged
  bool lacked_majority = false;  // a write failed while too many were down; that is no such outage
  std::uint64_t acceptors_failed = 0;  // how often, by --fail
  bool went_down = false;              // a process was killed
  Judgement linearizable;
  std::uint64_t not_understood = 0;  // lines
  std::vector<std::string> notes;    // what these lines, and unread files, mean for the verdict
  std::uint32_t phase = 0;           // 0: no server's line says it
  /// Only the servers' logs have the operations, and they lack some. Then counts are too low, and
  /// rates and outages are not known.
  bool is_sample = false;
  /// The costs of a write include reads and idle traffic, since the logs don't count those apart.
  bool costs_are_bounds = false;
  std::optional<double> other_messages_per_second;  // those that no write caused
  /// No load ran, so the rates only show how fast somebody typed.
  bool is_by_hand = false;
  Experiment experiment{};     // of a run by hand
  std::string why_no_costs{};  // a note; empty: it has the costs of a write, or nothing to count
  /// A connected majority acknowledged no write in an outage that was long enough for an election.
  bool majority_stood_still = false;
  /// The logs don't show which nodes matter. So a trial counts only if it has hit each node.
  bool is_opaque = false;
  bool wrote_without_replica = false;  // while it had failed or was cut off
  bool read_after_crash = false;       // of a replica, which followed a write
};

Row row_of(const Group& group);

}  // namespace kv::logs
