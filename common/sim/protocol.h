// Describes a protocol to the simulator: how to create its replicas, and which invariants hold
// among them.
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
#include "common/sim/observation.h"
#include "common/store/backup/restored_state.h"
#include "common/wire/log_events.h"

namespace kv {
class Store;
}  // namespace kv

namespace kv::sim {

/// Each run has its own Protocol object, so the object may remember earlier steps of the run.
class Protocol {
 public:
  Protocol() = default;
  Protocol(const Protocol&) = delete;
  Protocol& operator=(const Protocol&) = delete;
  virtual ~Protocol() = default;

  /// Creates the replica of node `self` in a cluster of nodes 1 to `nodes`. The simulator calls it
  /// at each start of the node, each time with another seed.
  virtual std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) = 0;

  /// Checks the invariants after each step of node `stepped`. `replicas[i]` belongs to node i + 1,
  /// and is null while that node is down. After a restart it points to another object.
  virtual std::optional<Violation> check(std::span<const Replica* const> replicas,
                                         NodeId stepped) = 0;

  /// Whether the cluster can serve requests if only `up` of its `nodes` run, and the rest stay
  /// down.
  virtual bool serves_with(std::uint32_t up, std::uint32_t nodes) const = 0;

  /// Called before a fault erases that node's disk. Return false to keep the disk, so that only the
  /// process ends. The protocols of this project always return true.
  virtual bool may_lose_disk(NodeId) { return true; }

  /// Announces that the cluster is certain to notice a node's data loss. The node is about to
  /// restart on a disk that has lost its latest state. A running member still has the node's former
  /// disk ID in its member list, and will connect to the node at once.
  virtual void will_be_reached(NodeId) {}

  /// Called if the scenario has triggers, which wait for log lines. Replicas that are created from
  /// now on must log the lines of this level and above.
  virtual void set_log_level(Level) {}

  /// Called if the simulated disks have a server's sizes divided by `factor`. Replicas that are
  /// created from now on should divide the sizes of their messages by it too.
  virtual void scale_down(std::size_t /*factor*/) {}

  /// Replicas that are created from now on must use a server's timeouts, and keep as much of their
  /// log as a server does.
  virtual void use_default_timeouts() {}
  /// Called if the scenario overloads the cluster with the fault `flood`. Replicas that are created
  /// from now on must use a server's limits for the bytes in flight, so that their throughput is
  /// realistic.
  virtual void use_default_limits() {}
  /// Called if reads take virtual time. Replicas that are created from now on may do at most `work`
  /// units of work in one turn. TurnBudget defines the unit.
  virtual void limit_turn_work(std::uint64_t /*work*/) {}
  /// Returns the replica's store, for the faults `burst` and `damage`. The simulator skips these
  /// faults if the result is null.
  virtual const Store* store_of(const Replica&) const { return nullptr; }

  /// Returns the protocol's options that a reader of the log needs to explain its steps, such as
  /// "acceptor diskless, leader none".
  virtual std::string choices() const { return {}; }

  /// Converts a backup into a snapshot in this protocol's format, and passes each chunk to the
  /// callback. The nodes of the restored cluster start from that snapshot. By default there are no
  /// chunks, so the cluster starts empty.
  virtual void write_first_snapshot(const RestoredState&, const OnChunk&) {}

  std::unique_ptr<Guests> guests;  // additional clients, such as Redis clients; may be null
};

/// A limit or a rarely executed branch of the code, which some of the random runs must reach.
struct RareBranch {
  std::string_view name;
  /// A text that shows that the branch was reached. It is searched for in the names of the run's
  /// log events and in the reasons of its refusals (see Marks).
  std::string mark;
};

/// The branch that logs this event.
inline RareBranch branch_of(wire::Event event) {
  return {wire::event_name(event), std::string{wire::event_field(event)} + ';'};
}

/// Says which faults and loads a random scenario may have for a protocol, and how the protocol's
/// log lines begin.
struct ProtocolTraits {
  std::string_view name;
  std::string_view context;  // the fields before node=N in each log line, such as "phase=5"
  std::vector<std::uint32_t> cluster_sizes;
  std::vector<std::string_view> roles;  // the roles that can crash alone
  /// True if the cluster survives the loss of one node's disk, even if that node never returns.
  bool survives_wiped_disk = false;
  /// If not 0, no clock runs faster or slower by more than this share, and no clock jumps.
  Share clock_off_max{};
  /// True if the protocol tells a client, before the client gives up, that its request was
  /// certainly not executed. The load may then have operations that are sent only once, without a
  /// retry.
  bool tells_the_certain = false;
  /// An operator replaces lost disks, so a run may lose several disks one after another.
  bool members_change = false;
  /// The operator removes members that are silent but alive. So some runs cut off or pause a member
  /// for seconds.
  bool removes_the_living = false;
  /// The protocol serves at any bandwidth, so some runs send long commands over narrow links.
  bool survives_narrow_links = false;
  /// The operator can repair the cluster from one disk. If false, a repair needs a majority.
  bool one_disk_is_enough = false;
  std::vector<RareBranch> branches{};
  /// The protocol keeps serving while a node is busy for seconds, or while one link is slow. So
  /// some runs have these faults and no others.
  bool survives_delays = false;
  bool elects_leader = false;  // one replica keeps the role `leader` while nothing fails
  bool restores = false;       // each run loses the cluster, and restores it from a backup
};

}  // namespace kv::sim
