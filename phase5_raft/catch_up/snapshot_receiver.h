// Collects the chunks of a leader's snapshot, in their order.
//
// Each chunk is also a record, and is durable before it is acknowledged. So a restarted follower
// continues where it was.
#pragma once

#include <cstdint>
#include <optional>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "phase5_raft/catch_up/state_snapshots.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

class SnapshotReceiver {
 public:
  /// `state` may be null: then it must get no chunks.
  SnapshotReceiver(const RaftOptions& options, StateSnapshots* state)
      : state_(state), timeout_(options.snapshot_transfer_timeout) {}

  bool can_receive() const { return state_ != nullptr; }
  /// A snapshot is incomplete, and has made progress within the timeout.
  bool receiving(Instant now) const { return incoming_ && now - incoming_->progress < timeout_; }
  /// The last entry that the incomplete snapshot covers.
  Index last_index() const { return incoming_ ? incoming_->last_index : Index{}; }

  /// Returns whether this chunk is the next one. The first chunk of another snapshot drops the
  /// current one.
  bool admit(const InstallSnapshot& install);
  /// Adds an admitted or recovered chunk to the snapshot.
  StateSnapshots::Taken take(Instant now, const InstallSnapshot& install);
  /// `from` has sent a chunk of this snapshot. Returns the number of the chunk to ask for.
  std::uint64_t acknowledge(Instant now, NodeId from, std::uint64_t snapshot);
  /// Installs the snapshot after its last chunk; see StateSnapshots::install().
  void install(Index last) { state_->install(last); }
  void drop() { incoming_.reset(); }

  /// While this is set, no new snapshot is admitted.
  void defer_new(bool defer) { defers_new_ = defer; }
  /// Restarts the timeout after a restart, which the sender may not have noticed.
  void resume(Instant now);
  /// Bytes of a long message from `from` are arriving. They may be a chunk.
  void on_bytes_arriving(Instant now, NodeId from, NodeId leader, Index commit);

 private:
  struct Incoming {
    std::uint64_t snapshot = 0;
    Index last_index;
    Instant progress{};
    std::uint64_t next = 0;
    NodeId from{};  // unknown after a restart, until the next chunk
  };

  bool is_current(std::uint64_t snapshot) const {
    return incoming_ && incoming_->snapshot == snapshot;
  }

  StateSnapshots* const state_;
  const Duration timeout_;
  std::optional<Incoming> incoming_;
  bool defers_new_ = false;
};

}  // namespace kv::raft
