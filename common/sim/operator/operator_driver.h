// Joins a simulated operator to a run. The simulator tells it what happens, and it stops and starts
// the nodes, writes their flags, and says when the cluster is repaired.
#pragma once

#include <cstdint>
#include <functional>

#include "common/sim/machine/node.h"
#include "common/sim/operator/excuse.h"
#include "common/sim/operator/operated_protocol.h"

namespace kv::sim {

/// The operator's requests have this client number, which no other client has.
inline constexpr std::uint32_t operator_client = clients_max + asked_max;
/// To a node, the operator's stop is a fault with this number.
inline constexpr auto stopped_by_operator = static_cast<std::uint32_t>(faults_max);
/// From the last fault until every member has answered, beyond the time of one answer.
inline constexpr Duration repair_time_max = std::chrono::seconds{60};

constexpr RequestId operators_request(std::uint64_t number) {
  return {std::uint64_t{operator_client} << request_client_shift | number};
}

class OperatorDriver {
 public:
  struct Callbacks {
    std::function<void(NodeId)> after_step;  // the operator has stopped or started that node
    std::function<void(bool serves)> after_repair;
    std::function<void(const Fault&)> add_fault;
  };

  virtual ~OperatorDriver() = default;

  /// EventKind::operate or connect, or an answer for operator_client.
  virtual void handle(const Event& event) = 0;
  /// After each step of a node.
  virtual void see(NodeId node) = 0;
  /// Just before the scenario's fault with this number strikes that node.
  virtual void see_fault(std::uint32_t index, const Fault& fault, NodeId node) = 0;
  /// See Protocol::will_be_reached().
  virtual void will_be_reached(NodeId) {}
  /// The last fault has ended. Clients may take `within` for an answer.
  virtual void begin_repair(Duration within) = 0;

  /// False: each message goes straight to its node, and can outlive a connection.
  virtual bool has_connections() const = 0;
  virtual Excuse excuse() const { return Excuse::none; }
  /// Answers may be wrong from now on, so the run must end.
  virtual bool is_void() const { return false; }
  /// Whether all nodes are of one cluster, so that Protocol::check() applies.
  virtual bool has_one_cluster() const = 0;
};

}  // namespace kv::sim
