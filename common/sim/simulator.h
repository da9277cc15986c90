// Runs a cluster of one protocol with its clients and faults, in virtual time, from one seed.
//
// The same scenario and seed give exactly the same run: there is one queue, one order, and all
// random numbers come from the seed. After each step, the invariants of that replica and of the
// cluster are checked. The first broken one ends the run.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/sim/clients.h"
#include "common/sim/machine/node.h"
#include "common/sim/operator/excuse.h"
#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"
#include "common/sim/triggers.h"
#include "common/sim/world.h"

namespace kv::sim {

class Flood;
class OperatorDriver;

struct Outcome {
  std::optional<Violation> violation;
  Instant ended{};
  Counts counts;
  std::uint64_t fingerprint = 0;  // a hash of everything that happened
  Excuse excuse = Excuse::none;   // only with an operator
};

/// Combines the fingerprints of several runs as phaseN_sim prints them. `all` is 0 at first.
constexpr std::uint64_t add_fingerprint(std::uint64_t all, std::uint64_t run) {
  return (all ^ run) * 0x9e3779b97f4a7c15;
}

/// How far a run is. It is in shared memory, so that the parent process knows where a run died.
struct Progress {
  Instant now{};
  std::uint64_t steps = 0;
};

class Simulator {
 public:
  /// Everything except the scenario must outlive the simulator. `notes` and `progress` may be null.
  /// Throws std::invalid_argument if the scenario has no node, a negative or endless time, or a
  /// missing node in a `who` or `to`. For an event with a trigger or after `ends`, and for
  /// `answers_from`, run() and run_until() throw instead, if they reach the missing node.
  Simulator(Protocol& protocol, Scenario scenario, std::uint64_t seed, NoteSink* notes = nullptr,
            Progress* progress = nullptr);
  ~Simulator();

  /// Runs to the end: every operation has ended and, after the last fault, every key was read; or
  /// an invariant broke. The outcome includes the verdict on the history.
  Outcome run();

  /// Runs up to `end`. False if the run ended before.
  bool run_until(Instant end);

  // Extend the scenario while it runs. The run is the same as if the scenario had contained the
  // addition from the beginning. They throw std::invalid_argument if its time has passed, if it
  // has a trigger, or if the constructor would refuse it.

  /// Returns the fault's number, from 0 on.
  std::uint32_t add(const Fault& fault);
  /// Sets the end of a fault that has none.
  void end(std::uint32_t fault, Duration at);
  void add(const Asked& asked);

  Instant now() const { return world_.now(); }
  const std::optional<Violation>& violation() const { return world_.violation(); }
  const Counts& counts() const { return world_.counts; }
  const Marks& marks() const { return world_.marks; }
  std::uint64_t fingerprint() const { return world_.fingerprint(); }
  const std::vector<Operation>& history() const { return clients_.history(); }
  /// Null while the node is down.
  const Replica* replica(NodeId node) const { return nodes_.at(node.value - 1)->replica(); }
  /// When the clock of that node will show `local`.
  Instant time_of(NodeId node, Instant local) const {
    return now() + nodes_.at(node.value - 1)->until(local);
  }

 private:
  struct Active {  // what to undo when a fault ends
    NodeId node;
    std::vector<Link> links;
    bool skipped = false;
  };

  struct Healing {  // a link that returns later than its fault ends
    std::uint32_t fault = 0;
    Link link;
  };

  // simulator_start.cc:
  void begin_scenario(std::uint64_t seed);
  void call_operator(std::uint64_t seed);
  void begin_restore(std::uint64_t seed);
  void end_restore(std::uint64_t seed);

  void restore(const RestoredState* backup);
  void plan_scenario();
  void plan_fault(std::uint32_t index);
  void plan_end(std::uint32_t index);
  void plan_ask(std::uint32_t index);
  void plan_triggered();
  void ask(std::uint32_t index);
  void step(const Event& event);
  void step_node(const Event& event);
  void begin_fault(std::uint32_t index);
  void begin_node_fault(std::uint32_t index, Active& active);
  bool begin_flood(const Fault& fault, NodeId first);
  void skip_unless(bool has_struck, const Fault& fault, Active& active);
  DiskDamage damage_of(const Fault& fault, NodeId node) const;
  void find_links(const Fault& fault, Active& active);
  void begin_link_fault(std::uint32_t index, Active& active);
  void end_fault(std::uint32_t index);
  void end_node_fault(std::uint32_t index, const Active& active);
  bool is_undisturbed(const Fault& fault) const;
  bool is_listed(NodeId node) const;
  void heal(std::uint32_t index);
  void heal_late(const Healing& healing);
  void heal_link(const Healing& healing);
  bool has_connections() const;
  void connect(NodeId one, NodeId other);
  void become_calm();
  void demand_answers(bool serves);
  std::uint32_t nodes_up() const;
  void check_cluster(NodeId stepped);
  void check_leader();
  void prepare_ailments();
  bool is_void() const;
  void judge_volumes();
  void judge_history();

  // simulator_damage.cc:
  bool begin_damage(Node& victim);
  void expose_damage();
  void check_damage(const Node& stepped);
  std::optional<Violation> check_sound_replicas(NodeId stepped);
  void judge_damage();

  NodeId resolve(const std::string& who);
  Node& node(NodeId id) { return *nodes_.at(id.value - 1); }
  void note_fault(const char* event, const Fault& fault, const Active& active);

  Scenario scenario_;  // first, because the others refer to it
  Triggers triggers_;
  World world_;
  Protocol& protocol_;
  Progress* progress_;
  Random random_;  // for faults
  std::vector<std::unique_ptr<Node>> nodes_;
  Clients clients_;
  std::unique_ptr<Scenario> waiting_scenario_;  // during the restore that it follows
  Instant began_{};                             // when the scenario began
  /// It keeps the nodes' flags and connections. The run had several clusters, so
  /// Protocol::check() does not apply.
  std::unique_ptr<OperatorDriver> ended_drill_;
  std::unique_ptr<OperatorDriver> operated_;  // null without an operator
  std::unique_ptr<Flood> flood_;
  std::vector<const Replica*> replicas_;
  std::vector<Active> active_;
  std::vector<Healing> healing_;
  NodeId lasting_leader_;            // see Expectations::same_leader_after
  std::set<NodeId> may_be_damaged_;  // by a fault, or by a snapshot that the manual allows
  bool has_damaged_majority_ = false;
  bool ended_ = false;
};

}  // namespace kv::sim
