// What a program can observe of a run: a broken invariant, log lines, messages and counts.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/time.h"
#include "common/sim/scenario/network.h"

namespace kv::sim {

/// A broken invariant.
struct Violation {
  std::string invariant;  // the invariant's name, in snake_case
  std::string detail;

  bool operator==(const Violation&) const = default;
};

/// A message that has left a node.
struct Departure {
  Instant at{};
  NodeId from;
  NodeId to;
  std::uint64_t msg = 0;
  ByteView message;
  std::optional<Instant> arrives;  // empty if the network loses the message
};

/// Receives the log lines of nodes. Node 0 is the simulator itself.
class NoteSink {
 public:
  virtual ~NoteSink() = default;
  virtual void line(Instant at, NodeId node, Level level, std::string_view fields) = 0;

  // The remaining calls are for programs that display a run.
  virtual void departs(const Departure&) {}
  /// The replica of that node gets the message with this number.
  virtual void arrives(Instant, NodeId, std::uint64_t /*msg*/) {}
  /// The node appends a record to its journal. Records are numbered from 0.
  virtual void records(Instant, NodeId, std::uint64_t /*number*/, ByteView /*record*/) {}
  /// Reports how many records the node has written and synced since its start.
  virtual void writes(Instant, NodeId, std::uint64_t /*written*/, std::uint64_t /*synced*/) {}
  /// The scenario's fault with this number begins or ends. The node is 0 if the fault has none.
  virtual void strikes(Instant, std::uint32_t /*fault*/, NodeId, bool /*begins*/) {}
  /// The fault with this number cuts a link, or stops cutting it.
  virtual void cuts(Instant, std::uint32_t /*fault*/, Link, bool /*begins*/) {}
  /// A new client sends the scenario's operation with this number to that node.
  virtual void asks(Instant, std::uint32_t /*asked*/, NodeId) {}
};

/// Counts what happened in a run.
struct Counts {
  std::uint64_t steps = 0;  // the number of events that were handled
  std::uint64_t calls = 0;  // calls of a replica; its invariants are checked after each
  std::uint64_t messages = 0;
  std::uint64_t messages_lost = 0;
  std::uint64_t messages_repeated = 0;
  std::uint64_t flips_caught = 0;
  std::uint64_t requests = 0;
  std::uint64_t broken_connections = 0;
  std::uint64_t records = 0;
  std::uint64_t syncs = 0;
  std::uint64_t snapshots = 0;
  /// How often a snapshot was due, but the replica could not begin it.
  std::uint64_t snapshots_put_off = 0;
  std::uint64_t crashes = 0;
  std::uint64_t torn_tails = 0;
  std::uint64_t refused_starts = 0;
  std::uint64_t operations = 0;
  std::uint64_t operations_unknown = 0;
  /// Histories for which the linearizability checker reached no verdict.
  std::uint64_t histories_not_judged = 0;
  /// Operations not played, because too few nodes were left or the run ended first.
  std::uint64_t operations_left_out = 0;
  /// Faults not played, because they found nothing to strike, or their moment never came.
  std::uint64_t faults_skipped = 0;
  /// Expectations that never applied, because the run ended first, no node led, or too few ran.
  std::uint64_t expectations_skipped = 0;
  std::uint64_t requests_grouped = 0;  // requests that a replica got as part of a group

  bool operator==(const Counts&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("steps", self.steps);
    visit("calls", self.calls);
    visit("messages", self.messages);
    visit("messages_lost", self.messages_lost);
    visit("messages_repeated", self.messages_repeated);
    visit("flips_caught", self.flips_caught);
    visit("requests", self.requests);
    visit("broken_connections", self.broken_connections);
    visit("records", self.records);
    visit("syncs", self.syncs);
    visit("snapshots", self.snapshots);
    visit("snapshots_put_off", self.snapshots_put_off);
    visit("crashes", self.crashes);
    visit("torn_tails", self.torn_tails);
    visit("refused_starts", self.refused_starts);
    visit("operations", self.operations);
    visit("operations_unknown", self.operations_unknown);
    visit("histories_not_judged", self.histories_not_judged);
    visit("operations_left_out", self.operations_left_out);
    visit("faults_skipped", self.faults_skipped);
    visit("expectations_skipped", self.expectations_skipped);
    visit("requests_grouped", self.requests_grouped);
  }
};

/// Texts that show which rare branches a run has reached (see RareBranch). Each log line adds the
/// text `event=NAME;`, and each refused request adds `REASON;`.
using Marks = std::set<std::string, std::less<>>;

}  // namespace kv::sim
