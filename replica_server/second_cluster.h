// Finds a replica that began a second cluster in the place of a member, and stops it.
//
// A founder that lost its disk founds again, unless a member reaches it in time. The members keep
// dialling its address. Their hello says `listed_here` if their committed list has that node at the
// address that they dial. A founder of another cluster that hears this stops serving, unless it was
// founded on purpose (founding.h).
//
// A member's address is where its listed disk last answered; until it has answered, the address in
// the list. Flags don't count, because a typing error must not stop another cluster.
#pragma once

#include <atomic>
#include <map>
#include <string>

#include "common/core/ids.h"
#include "common/core/mutex.h"
#include "common/os/disk/disk.h"
#include "common/replica/members/disk_identity.h"

namespace kv::rpc {

/// In the data directory of a replica that the guard has stopped.
inline constexpr const char* second_cluster_file = "second_cluster";

/// Any thread. `own` is always this replica's introduction.
class SecondClusterGuard {
 public:
  /// Beyond it, the addresses of nodes that are no members are forgotten.
  static constexpr std::size_t addresses_max = 64;

  /// Reads its files in the data directory. `disk` must outlive the guard.
  SecondClusterGuard(NodeId self, host::Disk& disk, std::string directory);

  // As the caller.

  /// `node` has answered at `address`, on the disk `disk`.
  void on_welcome(const Introduction& own, NodeId node, std::uint64_t disk,
                  const std::string& address);
  bool is_listed_at(const Introduction& own, NodeId node, const std::string& address) const;
  /// Writes the addresses if they have changed, and waits for the disk. The caller must hold the
  /// directory's lock. Only from one thread.
  void persist();

  // As a founder that is called.

  /// A member with this list has this node at this replica's address. True if the replica stops
  /// because of it, now and in later starts. Waits for the disk.
  bool on_listed(const Introduction& own, const DisksOfCluster& list);
  bool has_stopped() const { return stopped_; }
  /// For clients and the operator: why it has stopped, and what to do.
  std::string why() const;

 private:
  struct Answered {
    std::uint64_t disk = 0;
    std::string address;

    bool operator==(const Answered&) const = default;
  };

  const NodeId self_;
  host::Disk& disk_;
  const std::string directory_;
  std::atomic<bool> stopping_{false};  // a thread writes the file, or has written it
  std::atomic<bool> stopped_{false};
  mutable Mutex mutex_;
  std::map<NodeId, Answered> answered_ QUINTET_GUARDED_BY(mutex_);
  bool changed_ QUINTET_GUARDED_BY(mutex_) = false;
};

}  // namespace kv::rpc
