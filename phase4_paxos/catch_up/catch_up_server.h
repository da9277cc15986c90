// Answers other learners that have missed slots: with the values, or with a snapshot if the values
// are gone. The server sends one snapshot at a time. It ends a transfer if the receiver is silent
// for the transfer timeout (5 s by default). If the receiver has not confirmed the first chunk
// within half of that timeout, the server gives the transfer to the next learner that asks.
#pragma once

#include <cstddef>
#include <map>
#include <memory>

#include "common/core/ids.h"
#include "common/core/random.h"
#include "common/core/time.h"
#include "common/replica/links/link_monitor.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/catch_up/applied_state.h"
#include "phase4_paxos/catch_up/snapshot_transfer.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/roles/role_output.h"
#include "phase4_paxos/slot_log.h"

namespace kv::paxos {

class CatchUpServer {
 public:
  CatchUpServer(NodeId self, const PaxosOptions& options)
      : self_(self),
        timeout_(options.snapshot_transfer_timeout),
        election_min_(options.election_min),
        learned_bytes_max_(options.learned_bytes_max) {}

  void send_values(Instant now, NodeId to, const Learn& learn, const SlotLog& log,
                   wire::LinkMonitor& links, RoleOutput& output);
  /// `state` is the one after `applied`. Its machine must stay until the transfer ends, at the
  /// latest with drop_snapshot().
  void send_chunks(Instant now, NodeId to, const SnapshotAsk& ask, Slot applied,
                   AppliedState& state, Random& random, RoleOutput& output);
  /// That learner has everything before `next`. If that includes its snapshot, the next may begin.
  void on_position(NodeId from, Slot next);
  void drop_snapshot() { snapshot_.reset(); }

  /// Bytes of a long message move to or from that node.
  void on_transfer(Instant now, NodeId from, wire::LinkMonitor& links, RoleOutput& output);
  void expire(Instant now);
  /// When to call expire().
  Instant wake_at() const;

  /// Whether a learner that catches up still needs the value of `slot`.
  bool needs(Slot slot) const;

 private:
  struct Reader {  // another learner that catches up from here
    Slot from;
    Instant asked_at;
    std::size_t bytes = 64 * 1024;  // the size of its next Learned
    Instant answered_at{};          // with values or chunks
    Slot long_until{};              // if the last Learned was long: the slot after it
  };

  bool sends_snapshot_to(NodeId node) const { return snapshot_ && snapshot_->to() == node; }

  NodeId self_;
  Duration timeout_;
  Duration election_min_;
  std::size_t learned_bytes_max_;
  std::map<NodeId, Reader> readers_;
  std::unique_ptr<OutgoingSnapshot> snapshot_;
  bool has_receiver_begun_ = false;  // it has asked for more than the first chunk of `snapshot_`
  std::uint64_t delivered_id_ = 0;   // the last snapshot whose receiver has passed it
};

}  // namespace kv::paxos
