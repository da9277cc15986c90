// Connects replicas of one process through memory: for tests and for clusters in one process.
//
// Messages are encoded into the same frames as on sockets. A test can cut the link between two
// replicas.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <utility>

#include "common/core/mutex.h"
#include "common/replica/threads/peer_transport.h"

namespace kv::host {

/// The network that the transports of one process share. It is thread-safe, and must outlive its
/// transports.
class MemoryNetwork {
 public:
  MemoryNetwork() = default;
  MemoryNetwork(const MemoryNetwork&) = delete;
  MemoryNetwork& operator=(const MemoryNetwork&) = delete;

  std::unique_ptr<PeerTransport> join(NodeId node);

  /// Drops messages from `from` to `to` until heal().
  void cut(NodeId from, NodeId to);
  void heal();

 private:
  friend class MemoryTransport;

  void attach(NodeId node, PeerTransport::OnMessages on_messages);
  void detach(NodeId node);
  void carry(NodeId from, std::vector<Send>& sends, std::uint64_t first_msg);
  bool reaches(NodeId from, NodeId to) const QUINTET_REQUIRES(mutex_);

  mutable Mutex mutex_;  // held while a message is passed on
  std::map<NodeId, PeerTransport::OnMessages> nodes_ QUINTET_GUARDED_BY(mutex_);
  std::set<std::pair<NodeId, NodeId>> cut_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::host
