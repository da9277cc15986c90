// What the lines of its servers have said about a run so far.
#pragma once

#include <cstdint>
#include <string_view>

#include "tools/logs/model/fault.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

struct RunFacts {
  std::uint32_t phase = 0;  // 0: no line says it
  std::uint32_t nodes = 0;  // the highest number of a node
  bool is_foreign = false;  // another system's replicas, which log no syncs and elections
  bool is_simulated = false;
  bool is_operated = false;    // a simulated operator changes its members and disks
  bool is_leaderless = false;  // Paxos with --leader none
  bool is_diskless = false;    // Paxos with --acceptor diskless

  // What the logs have. Both need the level debug.
  bool logs_steps = false;  // phases 3 to 5: messages with their names. Phases 1 and 2: repetitions
  bool logs_syncs = false;

  /// Whether a vote or an acceptance is known to wait for a disk.
  bool has_disks() const { return logs_syncs && !is_diskless; }

  void see(const LineHead& head, std::string_view fields);
};

}  // namespace kv::logs
