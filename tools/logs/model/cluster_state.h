// Follows what each node and link is like over time: who runs, who leads, and whether writes are
// possible. It learns that from the logs of a cluster or a simulator.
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

/// What the lines of its servers have said about a run so far.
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

/// What a line has changed.
struct Change {
  enum class Kind : std::uint8_t {
    // Of `node`:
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
    // Of its `role`:
    role_stopped,  // until a command restarts it
    role_died,
    role_born,
    // Of `links`:
    cut,
    healing,  // one by one
    healed,
    still_cut,
    slow,
    fast,
    storm,
    storm_over,
    all_healed,
    // Of a simulated disk, clock or thread, as `text` says:
    fault_begins,
    fault_ends,
  };
  Kind kind = Kind::up;
  std::uint32_t node = 0;
  Role role = Role::replica;
  NodeLinks links{};
  std::string text{};
  bool ends_by_itself = false;  // it needs no command
  bool is_random = false;       // a role's failure by --fail, unless it ends a leader
};

/// Whether writes are possible, and if not, why.
struct Availability {
  enum class Kind : std::uint8_t {
    writes,
    maybe,  // it depends on a node whose disk or thread has a fault
    // Two-phase commit:
    too_few_for_all,
    no_coordinator_reaches_all,
    some_coordinators_cut,
    some_coordinators_dead,  // those of `nodes`
    // Paxos and Raft:
    no_majority,
    no_reach,
    // All three:
    no_role,
    disks_lost,
    memories_lost,
  };
  Kind kind = Kind::writes;
  Role role = Role::replica;  // what is missing
  std::size_t count = 0;      // of those that run, or that are lost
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
  static constexpr std::size_t roles_max = 100;  // of each node; it keeps the latest

  /// Give it all lines of the cluster and of the servers, in the order of their times. The
  /// replicas' first start and the orderly stop of the whole cluster are no changes.
  std::vector<Change> see(const Step& step, const RunFacts& run);

  /// Nothing before the cluster is ready, and in phases 1 and 2.
  std::optional<Availability> availability() const;
  const Members& members() const { return members_; }
  /// It also has the earlier starts of the cluster.
  const Timeline& timeline() const { return timeline_; }
  /// Whether it says that it leads. An earlier leader may say so too, until it steps down.
  bool leads(std::uint32_t node) const { return role_at(node, INT64_MAX) == Role::leader; }
  NodeSet leaders() const;
  /// `leader`, `candidate` or `follower`; `replica` while it is down. Nothing if no line tells.
  std::optional<Role> role_at(std::uint32_t node, Micros at) const;
  bool is_voter(std::uint32_t node) const;
  /// The members that are neither down nor paused, have their disk, and whose `role` lives.
  NodeSet running_with(Role role) const;
  bool has_faulty_links() const { return !cuts_.empty() || slow_faults_ > 0; }
  bool is_stopping() const { return is_stopping_; }

 private:
  using Changes = std::vector<Change>;

  struct Node {
    bool is_up = false;
    bool lacks_disk = false;    // its disk is no member's
    bool was_refused = false;   // before it was up; only then the cluster says if its disk is new
    bool is_untouched = false;  // it is known to have accepted nothing, so it can't forget
    std::uint32_t pauses = 0;
    std::uint32_t hindrances = 0;     // faults of its disk or thread, which may or may not stop it
    std::optional<Micros> killed_at;  // a busy machine hears of the process's end much later
    std::set<Role> dead_roles;
    std::set<Role> dead_by_chance;
    /// A diskless acceptor surely remembered nothing from the first time to the second.
    std::optional<Micros> forgot_at;
    Micros forgetful_until = 0;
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
  Availability two_phase_availability() const;
  Availability majority_availability() const;

  RunFacts run_;
  Members members_;
  bool is_ready_ = false;
  bool is_stopping_ = false;
  std::map<std::uint32_t, Node> nodes_;
  std::map<NodeLinks::value_type, std::uint32_t> cuts_;  // how many faults cut each link
  std::uint32_t slow_faults_ = 0;                        // slow links and storms
  Timeline timeline_;
  std::map<std::uint32_t, std::map<Micros, Role>> roles_;  // of each node, from that time on
};

}  // namespace kv::logs
