// Detects a replica that has founded a second cluster at a member's address, and stops it.
//
// A member that lost its disk and starts without its --peers founds a new cluster, of itself alone.
// The old members keep dialling its address. Their hello sets `listed_here` if their committed
// member list has that node at that address. This hello shows the founder its mistake, and the
// founder stops serving. The exception is a cluster that was founded on purpose, with --found
// (founding.h).
//
// For this check, a member's address is the address at which the member last answered with the disk
// ID from the member list. Until the member has answered, the address in the member list counts.
// Addresses from flags don't count, because a typing error must not stop another cluster.
#pragma once

#include <atomic>
#include <map>
#include <string>

#include "common/core/ids.h"
#include "common/core/mutex.h"
#include "common/os/disk/disk.h"
#include "common/replica/members/disk_identity.h"

namespace kv::server {

/// This file exists in the data directory of a replica that the guard has stopped.
inline constexpr const char* second_cluster_file = "second_cluster";

/// Any thread may call the guard. `own` is always this replica's handshake.
class SecondClusterGuard {
 public:
  /// When the guard holds this many addresses, it forgets those of nodes that are not members.
  static constexpr std::size_t addresses_max = 64;

  /// Reads the guard's files from the data directory. `disk` must outlive the guard.
  SecondClusterGuard(NodeId self, host::Disk& disk, std::string directory);

  // For the replica that dials a peer.

  /// Records that `node` has answered at `address`, with the disk ID `disk`.
  void on_welcome(const Handshake& own, NodeId node, std::uint64_t disk,
                  const std::string& address);
  bool is_listed_at(const Handshake& own, NodeId node, const std::string& address) const;
  /// Writes the addresses to the disk if they have changed, and waits for the sync. The caller must
  /// hold the directory's lock. Call it from one thread only.
  void persist();

  // For a founder that a peer has dialled.

  /// Call it when a caller's member list, `list`, has this node at this replica's address. Returns
  /// true if the replica therefore stops serving, now and after any restart. The call waits for the
  /// disk.
  bool on_listed(const Handshake& own, const DisksOfCluster& list);
  bool has_stopped() const { return stopped_; }
  /// Returns a message for clients and the operator: why the replica has stopped, and what to do.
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
  std::atomic<bool> stopping_{false};  // a thread is writing second_cluster_file, or has written it
  std::atomic<bool> stopped_{false};
  mutable Mutex mutex_;
  std::map<NodeId, Answered> answered_ QUINTET_GUARDED_BY(mutex_);
  bool changed_ QUINTET_GUARDED_BY(mutex_) = false;
};

}  // namespace kv::server
