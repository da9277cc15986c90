#include "phase5_raft/catch_up/snapshot_receiver.h"

#include "common/core/check.h"

namespace kv::raft {

bool SnapshotReceiver::admit(const InstallSnapshot& install) {
  if (is_current(install.snapshot)) {
    return install.number == incoming_->next;
  }
  if (install.number != 0) {
    return false;
  }
  drop();
  return !defers_new_;
}

StateSnapshots::Taken SnapshotReceiver::take(Instant now, const InstallSnapshot& install) {
  check(can_receive());
  // Figure 13, 2: create a new snapshot file if this is the first chunk.
  if (install.number == 0) {
    incoming_ =
        Incoming{.snapshot = install.snapshot, .last_index = install.last_index, .progress = now};
  }
  check(is_current(install.snapshot) && incoming_->next == install.number);
  // Figure 13, 3: write the data into the snapshot file.
  const StateSnapshots::Taken taken = state_->take_chunk(install.chunk, install.number == 0);
  ++incoming_->next;
  if (taken != StateSnapshots::Taken::more) {
    drop();
  }
  return taken;
}

std::uint64_t SnapshotReceiver::acknowledge(Instant now, NodeId from, std::uint64_t snapshot) {
  if (!is_current(snapshot)) {
    return 0;
  }
  incoming_->progress = now;
  incoming_->from = from;
  return incoming_->next;
}

void SnapshotReceiver::resume(Instant now) {
  if (incoming_) {
    incoming_->progress = now;
  }
}

void SnapshotReceiver::on_bytes_arriving(Instant now, NodeId from, NodeId leader, Index commit) {
  // Not only the leader counts: one gap in a long chunk makes a follower a pre-candidate, without a
  // leader, until the chunk is whole.
  const bool is_sender = incoming_ && (from == incoming_->from || from == leader);
  if (is_sender && commit < incoming_->last_index) {
    incoming_->progress = now;
  }
}

}  // namespace kv::raft
