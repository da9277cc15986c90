// Connects a simulated operator to a run. The simulator tells the driver what happens. The driver
// stops and starts the nodes, writes their flags, and reports when the cluster is repaired.
#pragma once

#include <cstdint>
#include <functional>

#include "common/sim/machine/node.h"
#include "common/sim/operator/excuse.h"
#include "common/sim/operator/operated_protocol.h"

namespace kv::sim {

/// The operator's requests have this client number, which no other client has.
inline constexpr std::uint32_t operator_client = clients_max + asked_max;
/// A node treats a stop by the operator as a fault with this number.
inline constexpr auto stopped_by_operator = static_cast<std::uint32_t>(faults_max);
/// The operator has this much time to repair the cluster after the last fault. Every member must
/// have answered within this time plus the time that is allowed for one answer.
inline constexpr Duration repair_time_max = std::chrono::seconds{60};

constexpr RequestId operators_request(std::uint64_t number) {
  return {std::uint64_t{operator_client} << request_client_shift | number};
}

class OperatorDriver {
 public:
  struct Callbacks {
    /// Called after the operator has stopped or started a node.
    std::function<void(NodeId)> after_step;
    std::function<void(bool serves)> after_repair;
    std::function<void(const Fault&)> add_fault;
  };

  virtual ~OperatorDriver() = default;

  /// Handles EventKind::operate, EventKind::connect, or an answer for operator_client.
  virtual void handle(const Event& event) = 0;
  /// Called after each step of a node.
  virtual void observe(NodeId node) = 0;
  /// Called just before the scenario's fault with this index strikes that node.
  virtual void on_fault(std::uint32_t index, const Fault& fault, NodeId node) = 0;
  /// Called if the node's disk was wiped or rolled back, and a running member will connect to the
  /// node at once. That member knows the node's former disk ID, so it can keep the node from
  /// founding a second cluster.
  virtual void will_be_reached(NodeId) {}
  /// Called when the last fault has ended. `within` is the time that one answer to a client may
  /// take.
  virtual void begin_repair(Duration within) = 0;

  /// Whether the run simulates connections between nodes. If not, each message goes straight to its
  /// node, even if a real connection would have closed meanwhile.
  virtual bool has_connections() const = 0;
  virtual Excuse excuse() const { return Excuse::none; }
  /// True if an event (see excuse.h) excuses wrong answers from now on. The run must then end.
  virtual bool is_void() const { return false; }
  /// Whether all nodes belong to one cluster, so that Protocol::check() applies.
  virtual bool has_one_cluster() const = 0;
};

}  // namespace kv::sim
