// Tracks the state of each node and link over time: which nodes run, which node leads, and whether
// writes are possible. The input is the logs of a cluster or a simulator.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/logs/model/fault.h"
#include "tools/logs/model/members.h"
#include "tools/logs/model/step.h"
#include "tools/logs/model/timeline.h"

namespace kv::logs {

/// The settings of a run, as far as the log lines so far have shown them.
struct RunFacts {
  std::uint32_t phase = 0;  // 0: no line has named the phase
  std::uint32_t nodes = 0;  // the highest node number
  /// True if the replicas run a program other than Quintet. Such replicas log no syncs or
  /// elections.
  bool is_foreign = false;
  bool is_simulated = false;
  bool is_operated = false;    // a simulated operator changes members and disks
  bool is_leaderless = false;  // Paxos with --leader none
  bool is_diskless = false;    // Paxos with --acceptor diskless

  // The next two flags say which details the logs contain. Both need the log level debug.
  /// Whether the servers log their protocol steps: in phases 3 to 5 each message with its name, and
  /// in phases 1 and 2 each repeated request.
  bool logs_steps = false;
  bool logs_syncs = false;

  /// Whether the logs show that a vote or an acceptance waits for a disk sync.
  bool has_disks() const { return logs_syncs && !is_diskless; }

  void observe(const LineHead& head, std::string_view fields);
};

/// A change of the cluster's state, caused by one log line.
struct Change {
  enum class Kind : std::uint8_t {
    // These kinds concern `node`:
    up,
    down,
    paused,
    resumed,
    added,
    removed,
    memory_lost,
    data_lost,
    disk_lost,
    disk_damaged,
    disk_full,
    disk_has_room,
    // These kinds concern the `role` of that node:
    role_stopped,  // the role stays down until a command restarts it
    role_died,
    role_born,
    // These kinds concern `links`:
    cut,
    healing,  // the links are about to heal one by one
    healed,
    still_cut,
    slow,
    fast,
    storm,
    storm_over,
    all_healed,
    // These kinds concern a simulated disk, clock or thread, and `text` describes the fault:
    fault_begins,
    fault_ends,
  };
  Kind kind = Kind::up;
  std::uint32_t node = 0;
  Role role = Role::replica;
  NodeLinks links{};
  std::string text{};
  bool ends_by_itself = false;  // the fault ends without a command
  /// True if the flag --fail made this role fail at random, and the failure did not end a
  /// leadership.
  bool is_random = false;
};

/// Whether writes are possible, and if not, why.
struct Availability {
  enum class Kind : std::uint8_t {
    writes,
    maybe,  // writes may be possible: they need a node whose disk or thread has a fault
    // Two-phase commit:
    too_few_for_all,
    no_coordinator_reaches_all,
    some_coordinators_cut,
    some_coordinators_dead,  // `nodes` lists the nodes whose coordinator is dead
    // Paxos and Raft:
    no_majority,
    no_reach,
    // All three protocols:
    no_role,
    disks_lost,
    memories_lost,
  };
  Kind kind = Kind::writes;
  Role role = Role::replica;  // the role that is missing
  /// If a role is missing, this is the number of nodes that still run the role. For `disks_lost`
  /// and `memories_lost`, it is the number of nodes that have lost their state.
  std::size_t count = 0;
  std::size_t members = 0;
  NodeSet nodes{};

  bool is_final() const { return kind == Kind::disks_lost || kind == Kind::memories_lost; }
  bool stops_all_writes() const {
    return kind != Kind::writes && kind != Kind::maybe && kind != Kind::some_coordinators_cut &&
           kind != Kind::some_coordinators_dead;
  }
  bool operator==(const Availability&) const = default;
};

class ClusterState {
 public:
  /// How many of each node's latest role changes are kept.
  static constexpr std::size_t roles_max = 100;

  /// Updates the state, and returns the changes. Pass all lines of the cluster and of the servers
  /// in time order. The replicas' first start and the orderly stop of the whole cluster return no
  /// changes.
  std::vector<Change> observe(const Step& step, const RunFacts& run);

  /// Returns whether writes are possible now. Returns nothing before the cluster is ready, while it
  /// stops, and in phases 1 and 2.
  std::optional<Availability> availability() const;
  const Members& members() const { return members_; }
  /// Returns the history of faults, leaders and members, including earlier starts of the cluster.
  const Timeline& timeline() const { return timeline_; }
  /// Whether the node believes that it leads. A deposed leader also believes that, until it steps
  /// down.
  bool leads(std::uint32_t node) const { return role_at(node, INT64_MAX) == Role::leader; }
  NodeSet leaders() const;
  /// Returns `leader`, `candidate` or `follower`, or `replica` while the node is down. Returns
  /// nothing if no line shows the node's role at that time.
  std::optional<Role> role_at(std::uint32_t node, Micros at) const;
  bool is_voter(std::uint32_t node) const;
  /// Returns the members on which `role` is alive. Members that are down, are paused, or have lost
  /// their disk are left out. `at_worst` also leaves out those with a faulty disk or thread.
  NodeSet running_with(Role role, bool at_worst = false) const;
  bool has_faulty_links() const { return !cuts_.empty() || slow_faults_ > 0; }
  bool is_stopping() const { return is_stopping_; }

 private:
  using Changes = std::vector<Change>;

  struct Node {
    bool is_up = false;
    bool lacks_disk = false;  // the node has lost the disk with which it became a member
    /// True if the peers refused the node before it was up, because its disk differed from the disk
    /// that they had recorded. The cluster's `replica_ready` line later says whether the disk was
    /// replaced on purpose, or lost.
    bool was_refused = false;
    /// The node has accepted no value yet, so a restart without a disk loses nothing.
    bool is_untouched = false;
    std::uint32_t pauses = 0;
    /// How many faults of the node's disk or thread are active. Such a fault may or may not stop
    /// the node.
    std::uint32_t hindrances = 0;
    /// When the kill signal was sent. The crash counts from this time, because a busy machine logs
    /// the end of the process much later.
    std::optional<Micros> killed_at;
    std::set<Role> dead_roles;
    std::set<Role> dead_by_chance;
    /// The latest time in which a diskless acceptor certainly remembered nothing.
    Interval forgetful{INT64_MAX, 0};
  };

  void on_cluster_step(const Step& step, Changes& out);
  void on_ready(const Step& step, Changes& out);
  void on_start(std::uint32_t number, Micros at);
  void on_end(std::uint32_t number, Micros at);
  void on_process_end(const Step& step, Changes& out);
  void on_member_change(const Step& step, Changes& out);
  void on_list(const NodeSet& before, Changes& out);
  void on_fault(const Step& step, bool begins, Changes& out);
  void record_fault(const Step& step, const Fault& fault, bool begins);
  void on_pause(const Step& step, std::uint32_t number, bool begins, Changes& out);
  NodeLinks heal(const NodeLinks& links);
  void on_server_step(const Step& step, Changes& out);
  void on_simulated_step(const Step& step, Changes& out);
  void on_leader(const Step& step);
  void on_role(const Step& step, bool dies, Changes& out);
  void end_role(std::uint32_t number, Role role, Micros at);
  void start_role(std::uint32_t number, Role role, Micros at);
  void take_role(std::uint32_t number, Role role, Micros at);
  void lose_disk(std::uint32_t number, Changes& out);

  bool is_member(std::uint32_t node) const { return members_.now().contains(node); }
  bool reaches_majority(std::uint32_t from, const NodeSet& voters) const;
  Availability loss() const;
  Availability two_phase_availability(bool at_worst) const;
  Availability majority_availability(bool at_worst) const;

  RunFacts run_;
  Members members_;
  bool is_ready_ = false;
  bool is_stopping_ = false;
  std::map<std::uint32_t, Node> nodes_;
  std::map<NodeLinks::value_type, std::uint32_t> cuts_;  // how many faults cut each link
  std::uint32_t slow_faults_ = 0;  // how many slow-link faults and storms are active
  Timeline timeline_;
  /// For each node, maps the time of each role change to the role that the node took then.
  std::map<std::uint32_t, std::map<Micros, Role>> roles_;
};

}  // namespace kv::logs
