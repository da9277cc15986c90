// Carries messages between replicas. A message arrives unchanged or not at all.
//
// Delivery is best effort: messages may be lost, late, repeated or out of order, without notice. A
// transport never changes a message and never blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "common/core/ids.h"
#include "common/kv/replica.h"
#include "common/replica/loop/input_queue.h"
#include "common/replica/members/members.h"

namespace kv::host {

class PeerTransport {
 public:
  /// Receives messages that arrived together. The callback may run on several of the transport's
  /// threads at once.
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

  /// Sets the replicas that the transport talks to. The transport also accepts other replicas of
  /// the same cluster that connect to it. Call it from the thread that sends.
  ///
  /// When two replicas connect, each gets the other's handshake as a message
  /// (common/replica/members/handshake.h). common/replica/members/peer_table.h decides which
  /// further messages pass. A transport whose replicas never change need not implement this.
  virtual void meet(const MemberList& /*members*/) {}

  /// True if a message sent now will probably arrive. Any thread may call it.
  virtual bool connected(NodeId peer) const = 0;

  /// True if the `on_messages` callback may run the Replica directly on the transport's thread. The
  /// transport must then allow calls of send() from inside that callback.
  virtual bool lends_threads() const { return false; }

  /// True if the replicas at both ends understand wire::LinkSignal, the control messages that say
  /// "busy" or "slow disk", for example.
  virtual bool carries_link_signals() const { return false; }

  /// Signals to all peers that this replica is alive, but has been busy with one turn of its loop
  /// for `length`: see common/replica/loop/busy_time.h. Call it only if carries_link_signals(), and
  /// always from the same thread. The call may overlap with send() or meet().
  virtual void send_busy(Duration /*length*/) {}

  /// After stop() returns, on_messages is never called again.
  virtual void stop() = 0;
};

}  // namespace kv::host
