// Carries messages between replicas. A message arrives unchanged or not at all.
//
// Delivery is best effort: messages may be lost, late, repeated or out of order, without notice. A
// transport never changes a message and never blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/kv/replica.h"
#include "common/replica/loop/input_queue.h"
#include "common/replica/members/members.h"

namespace kv::host {

class PeerTransport {
 public:
  /// Receives messages that arrived together. May run on several of the transport's threads at
  /// once.
  using OnMessages = std::function<void(std::vector<PeerMessage>& messages)>;

  PeerTransport() = default;
  PeerTransport(const PeerTransport&) = delete;
  PeerTransport& operator=(const PeerTransport&) = delete;
  virtual ~PeerTransport() = default;

  /// Starts to send and receive. Call it once.
  virtual void start(OnMessages on_messages) = 0;

  /// Takes all of `sends` and empties it, so that messages for one peer can share a write. Their
  /// numbers count up from `first_msg`. If a peer's queue is full, or there is no such peer, the
  /// message is dropped. Call it from one thread.
  virtual void send(std::vector<Send>& sends, std::uint64_t first_msg) = 0;

  /// Sets the replicas that the transport talks to. It also accepts other replicas of the same
  /// cluster that introduce themselves. Call it from the thread that sends.
  ///
  /// When a connection between two replicas begins, each gets the other's introduction as a message
  /// (common/replica/members/introduction.h). common/replica/members/peer_table.h decides what else
  /// passes. A transport whose replicas never change need not do this.
  virtual void meet(const MemberList& /*members*/) {}

  /// True if a message sent now will probably arrive. Any thread may call it.
  virtual bool connected(NodeId peer) const = 0;

  /// True if on_messages may run the Replica, and therefore send, on the thread that calls it.
  virtual bool lends_threads() const { return false; }

  /// True if the replicas at both ends understand wire::LinkSignal.
  virtual bool carries_link_signals() const { return false; }

  /// Tells all peers that this replica has worked on one turn for `length`: see
  /// common/replica/loop/busy_time.h. Call it from one thread, also during send() or meet(), and
  /// only if carries_link_signals().
  virtual void send_busy(Duration /*length*/) {}

  /// After it returns, on_messages is not called any more.
  virtual void stop() = 0;
};

}  // namespace kv::host
