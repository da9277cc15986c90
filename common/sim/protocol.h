// What the simulator needs to know about a protocol: how to create its replicas, and which
// invariants hold among them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/kv/replica.h"
#include "common/sim/guests.h"
#include "common/sim/world.h"
#include "common/store/backup/restored_state.h"

namespace kv {
class Store;
}  // namespace kv

namespace kv::sim {

/// Exists for one run, so it may remember what it saw.
class Protocol {
 public:
  Protocol() = default;
  Protocol(const Protocol&) = delete;
  Protocol& operator=(const Protocol&) = delete;
  virtual ~Protocol() = default;

  /// Creates replica `self` of nodes 1 to `nodes`, at each start of the node with another seed.
  virtual std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) = 0;

  /// Called after each step of node `stepped`. `replicas[i]` belongs to node i + 1, and is null
  /// while the node is down. After a restart it is another object.
  virtual std::optional<Violation> check(std::span<const Replica* const> replicas,
                                         NodeId stepped) = 0;

  /// Whether requests can be served while only `up` of `nodes` run permanently.
  virtual bool serves_with(std::uint32_t up, std::uint32_t nodes) const = 0;

  /// A fault is about to erase that node's disk. False: only the process ends. The protocols of
  /// this project never say that.
  virtual bool may_lose_disk(NodeId) { return true; }

  /// That node is about to restart without its disk's latest state. A running member has its former
  /// disk in the member list, and will certainly reach it at once.
  virtual void will_be_reached(NodeId) {}

  /// The scenario waits for lines of the log. Replicas that are made from now on must note at least
  /// this level.
  virtual void note_at_least(Level) {}

  /// The disks have a server's sizes, divided by this. Replicas that are made from now on should
  /// divide the sizes of their messages too.
  virtual void scale_down(std::size_t /*factor*/) {}

  /// Replicas that are made from now on must have a server's timeouts, and keep as much of the log.
  virtual void use_default_timeouts() {}
  /// The scenario has a `flood`. Those replicas must move as many bytes at once as a server does.
  virtual void use_default_limits() {}
  /// Reads take virtual time. A turn of those replicas has time for this much work: see TurnBudget.
  virtual void limit_turn_work(std::uint64_t /*work*/) {}
  /// For the faults `burst` and `damage`. They are skipped if this returns null.
  virtual const Store* store_of(const Replica&) const { return nullptr; }

  /// What the log must say so that its steps can be told: "acceptor diskless, leader none".
  virtual std::string choices() const { return {}; }

  /// Passes on the pieces of a restored founder's first snapshot. Without any, the cluster is new.
  virtual void write_first_snapshot(const RestoredState&, const OnPiece&) {}

  std::unique_ptr<Guests> guests;  // null: none
};

/// A limit or a rare branch that random runs must reach.
struct RareBranch {
  std::string_view name;
  std::string_view mark;  // a part of one of the run's Marks
};

/// What random scenarios may include for a protocol, and the beginning of its log lines.
struct ProtocolTraits {
  std::string_view name;
  std::string_view context;  // fields of each log line before node=N: "phase=5"
  std::vector<std::uint32_t> cluster_sizes;
  std::vector<std::string_view> roles;  // that can crash alone
  bool survives_wiped_disk = false;     // of one node, which may then stay away for good
  Share clock_off_max{};  // not 0: no clock is faster or slower than by this, and none jumps
  bool tells_the_certain = false;  // answers "certainly not executed" before clients give up
  /// An operator replaces lost disks, so several may be lost one after another.
  bool members_change = false;
  /// The operator removes silent members that are alive. So some stay cut off or paused for
  /// seconds.
  bool removes_the_living = false;
  /// It serves at any bandwidth, so some runs have long commands on narrow links.
  bool survives_narrow_links = false;
  bool one_disk_is_enough = false;  // for the operator to repair the cluster; or else a majority
  std::vector<RareBranch> branches{};
  /// It serves with long turns, and with one slow link. So some runs have these, and no other
  /// fault.
  bool survives_delays = false;
  bool elects_leader = false;  // one replica keeps the role `leader` while all is well
  bool restores = false;       // the operator loses the cluster, and restores it
};

}  // namespace kv::sim
