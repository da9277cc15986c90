// A simulated person who runs the cluster, with the same commands for every protocol.
//
// While faults strike, the operator adds, removes and replaces members all the time, and makes
// ordinary mistakes. Afterwards the operator repairs the cluster as docs/operations/recovery.md
// says, and then writes and reads at every member. The operator knows only the Console's output and
// its own earlier commands.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/random.h"
#include "common/replica/members/members.h"
#include "common/sim/operator/operator_habits.h"

namespace kv::sim {

/// Returns the name that `quintet ctl` has for this command.
constexpr std::string_view command_of(MemberVerb verb) {
  if (verb == MemberVerb::resign || verb == MemberVerb::raise) {
    return verb == MemberVerb::resign ? "resign" : "raise";
  }
  return verb == MemberVerb::add ? "add" : verb == MemberVerb::remove ? "remove" : "transfer";
}

/// What an operator can learn about a node: from `quintet ctl status`, from `members.list`, and
/// from the messages that the node's process writes to standard error.
struct NodeStatus {
  enum class State : std::uint8_t {
    down,
    damaged,  // the node refuses to start
    silent,   // the node's process does not answer
    /// The cluster refuses the node, because the member list does not have the node's disk ID.
    refused,
    running,
  };
  State state = State::down;
  NodeId leader;  // the leader as this node sees it; in two-phase commit each member names itself
  std::vector<Member> members;
  std::vector<NodeId> missing;  // the nodes that this node can't reach
};

/// Everything that an operator can see and do. Answers arrive through Operator::on_answer().
class Console {
 public:
  virtual ~Console() = default;
  virtual NodeStatus status(NodeId node) const = 0;
  virtual void stop(NodeId node) = 0;
  /// Undoes stop().
  virtual void start(NodeId node) = 0;
  /// Starts the node on an empty directory. If the node's machine is dead, it is replaced first.
  virtual void start_empty(NodeId node) = 0;
  virtual void change(NodeId at, std::uint64_t number, const MemberChange& change) = 0;
  virtual void request(NodeId at, std::uint64_t number, const Command& command) = 0;
};

class Operator {
 public:
  Operator(Console& console, std::uint32_t nodes, const OperatorHabits& habits, Random random);

  /// Looks at the cluster, and gives at most one command. Returns the time until the next look.
  Duration look(Instant now);
  void on_answer(std::uint64_t number, const Reply& reply);
  /// Tells the operator that the faults have stopped. From now on the operator only repairs.
  void begin_repair() { repairs_ = true; }

  /// Whether the repair is over, and every member has answered a write and a read.
  bool is_done() const { return is_done_; }
  /// Describes the event that the operator still awaits. A failed run's message includes this text.
  const std::string& waits_for() const { return waits_for_; }

 private:
  /// The operator's view and memory of one node.
  struct Known {
    NodeStatus status;
    std::optional<Instant> missing_since;
    std::optional<MemberVerb> unfinished;  // the node's last change, if it did not get ok
    std::uint32_t failures = 0;            // how many changes of this node in a row did not get ok
    bool is_removed = false;               // the cluster has confirmed the node's removal
    /// The last `remove` of this node was rejected as not allowed, so a plain retry won't help.
    bool is_refused_removal = false;
    bool is_blamed = false;          // a refusal has said that this node must be removed too
    bool has_old_directory = false;  // the node was removed, and then started on its old directory
    bool has_written = false;
    bool has_read = false;
    /// Until then, the operator waits for the answer to its test write or read at this node.
    Instant try_ends{};
  };
  struct Open {  // the command that waits for its answer
    std::uint64_t number = 0;
    MemberVerb verb = MemberVerb::add;
    NodeId node;
    Instant until{};
  };

  void survey();
  bool choose_leader();
  bool may_lead(NodeId node) const;
  std::optional<MemberState> member_state_of(NodeId node) const;
  std::size_t voters() const;
  bool needs_repair(NodeId node) const;
  void repair(NodeId node);
  void change_at_will();
  void upgrade();
  void move_leader();
  void restart_resigned();
  void add(NodeId node);
  void ask(MemberVerb verb, NodeId node);
  std::optional<std::vector<NodeId>> dead_for(NodeId removed);
  void try_members();
  void find_blamed_node(const Reply& refusal);
  Known& known(NodeId node) { return known_.at(node.value - 1); }
  const Known& known(NodeId node) const { return known_.at(node.value - 1); }

  Console& console_;
  const OperatorHabits habits_;
  Random random_;
  std::vector<NodeId> nodes_;
  std::vector<Known> known_;
  Instant now_{};
  NodeId leader_;  // the node from which the operator reads the member list, and that gets commands
  std::optional<Open> open_;
  bool moves_leader_ = false;  // the operator will move the leader again, as in a rolling restart
  std::vector<NodeId> stopping_;  // the nodes that were asked to resign
  std::uint64_t commands_ = 0;
  /// The index of the node to repair next, so that all nodes get their turn.
  std::size_t next_repair_ = 0;
  bool has_installed_ = false;  // during an upgrade: the new program is installed
  bool has_raised_ = false;
  bool repairs_ = false;
  bool is_done_ = false;
  std::string waits_for_;
  std::string last_refusal_;  // the end of `waits_for_`; empty until a request is refused
};

}  // namespace kv::sim
