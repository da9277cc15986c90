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

#include "common/checker/operation.h"
#include "common/core/random.h"
#include "common/sim/observation.h"
#include "common/sim/operator/excuse.h"
#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"
#include "common/wire/log_events.h"

namespace kv::sim {

class Clients;
class Flood;
class Node;
class OperatorDriver;
class Triggers;
class World;
struct Event;

struct Outcome {
  std::optional<Violation> violation;
  Instant ended{};
  Counts counts;
  std::uint64_t fingerprint = 0;  // a hash of everything that happened
  /// If the faults were so severe that the cluster was not required to recover, this says why. It
  /// is always Excuse::none in a run without a simulated operator.
  Excuse excuse = Excuse::none;
};

/// Combines one run's fingerprint with the fingerprint of all earlier runs, which is 0 at first.
/// phaseN_sim prints the result.
constexpr std::uint64_t add_fingerprint(std::uint64_t all, std::uint64_t run) {
  return (all ^ run) * 0x9e3779b97f4a7c15;
}

/// Shows how far a run has come. The runner keeps it in shared memory, so that the parent process
/// knows where a run died.
struct Progress {
  Instant now{};
  std::uint64_t steps = 0;
};

class Simulator {
 public:
  /// The simulator copies the scenario. All other arguments must outlive it; `notes` and `progress`
  /// may be null.
  ///
  /// Throws std::invalid_argument if the scenario has no nodes, if a time is negative or endless,
  /// or if a `who` or `to` names a node that does not exist. Some node numbers are checked only
  /// when the run uses them, so run() or run_until() throws instead. These are the numbers in
  /// `answers_from`, and the numbers in an event that has a trigger or comes after `ends`.
  Simulator(Protocol& protocol, Scenario scenario, std::uint64_t seed, NoteSink* notes = nullptr,
            Progress* progress = nullptr);
  ~Simulator();

  /// Runs until an invariant breaks, or until every operation has ended and every key has been read
  /// after the last fault. The outcome includes the verdict on the history.
  Outcome run();

  /// Runs up to the time `end`. Returns false if the run ended before that.
  bool run_until(Instant end);

  /// Whether the run must be prepared for this fault from its start, so that add() refuses it.
  /// These faults are `flood`, `damage`, and a crash with `disk=older`.
  static bool needs_preparation(const Fault& fault);

  // The next three functions extend the scenario while it runs. If the scenario has `ends`, and
  // nothing in it waits for the end of the last fault, the run is the same as if the scenario had
  // contained the addition from the beginning. They throw std::invalid_argument if the addition's
  // time has passed, if it has a trigger, or if the constructor would refuse it.

  /// Returns the fault's index in the scenario.
  std::uint32_t add(const Fault& fault);
  /// Sets the end time of a fault that has no end yet.
  void end(std::uint32_t fault, Duration at);
  void add(const Asked& asked);

  Instant now() const;
  const std::optional<Violation>& violation() const;
  const Counts& counts() const;
  const Marks& marks() const;
  std::uint64_t fingerprint() const;
  const std::vector<checker::Operation>& history() const;
  /// Returns null while the node is down.
  const Replica* replica(NodeId node) const;
  /// Returns the run's time at which that node's clock will show `local`.
  Instant time_of(NodeId node, Instant local) const;

 private:
  struct Active {  // the state that is needed to undo a fault when it ends
    NodeId node;
    std::vector<Link> links;
    bool skipped = false;
    bool is_in_force = false;
  };

  struct Healing {  // a cut link that heals some time after its fault has ended
    std::uint32_t fault = 0;
    Link link;
  };

  // simulator_start.cc:
  void begin_scenario(std::uint64_t seed);
  void start_operator(std::uint64_t seed);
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
  const Fault* latest_rival(std::uint32_t index) const;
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
  void count_left_out();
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
  void log_fault(wire::Event event, const Fault& fault, const Active& active);

  Scenario scenario_;  // declared first, because the other members refer to it
  std::unique_ptr<Triggers> triggers_;
  std::unique_ptr<World> world_;
  Protocol& protocol_;
  Progress* progress_;
  Random random_;  // the generator for the random choices of faults
  std::vector<std::unique_ptr<Node>> nodes_;
  std::unique_ptr<Clients> clients_;
  /// A run may begin with a restore drill, which loses a cluster and restores it from a backup.
  /// This field keeps the run's real scenario until the drill has ended.
  std::unique_ptr<Scenario> waiting_scenario_;
  Instant began_{};  // when the scenario began
  /// The finished restore drill, or null. It is kept because it owns the nodes' command-line flags
  /// and connections. If it is set, Protocol::check() is skipped: that check assumes one cluster,
  /// but the drill has created several.
  std::unique_ptr<OperatorDriver> ended_drill_;
  std::unique_ptr<OperatorDriver> operated_;  // null without an operator
  std::unique_ptr<Flood> flood_;
  std::vector<const Replica*> replicas_;
  std::vector<Active> active_;
  std::vector<Healing> healing_;
  /// The node that must stay leader, if the scenario sets Expectations::same_leader_after.
  NodeId lasting_leader_;
  /// Nodes whose data may be damaged: by a fault, or by a snapshot that a damaged replica has sent
  /// before the damage was noticed.
  std::set<NodeId> may_be_damaged_;
  bool has_damaged_majority_ = false;
  bool ended_ = false;
};

}  // namespace kv::sim
