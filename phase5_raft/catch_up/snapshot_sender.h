// Sends a leader's snapshot to one follower, a few chunks at a time.
//
// Only one snapshot is open at a time, because it costs memory. It is given up if it makes no
// progress. `next_round` is always the leader's next round of heartbeats.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "phase5_raft/catch_up/state_snapshots.h"
#include "phase5_raft/leader/followers.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

class SnapshotSender {
 public:
  /// `state` may be null: then it can never begin.
  SnapshotSender(const RaftOptions& options, StateSnapshots* state)
      : state_(state),
        window_max_(options.snapshot_chunks_in_flight_max),
        resend_after_(options.snapshot_resend_after),
        timeout_(options.snapshot_transfer_timeout) {}

  bool sending() const { return outgoing_.has_value(); }
  bool can_begin() const { return state_ != nullptr && !withholds_ && !outgoing_; }

  /// Freezes the applied state and sends its first chunks. `head` has all fields except the chunk
  /// and its number.
  void begin(Instant now, NodeId to, InstallSnapshot head, std::uint64_t next_round, Effects& out);
  /// Repeats lost chunks, or gives up. Raft calls it only while sending().
  void tick(Instant now, const Followers& followers, std::uint64_t next_round, Effects& out);
  /// Sends more chunks. When the follower has installed the snapshot, returns its last index.
  std::optional<Index> on(Instant now, NodeId from, const Installed& installed,
                          std::uint64_t next_round, Effects& out);
  /// Bytes of a long message have moved to or from this follower.
  void on_bytes_moved(Instant now, const Follower& follower);
  void end();
  bool withholds() const { return withholds_; }
  /// Ends the running transfer too.
  void withhold(bool withholds) {
    withholds_ = withholds;
    if (withholds) {
      end();
    }
  }

  /// Returns how far the applied log may be dropped. A follower needs the entries after its
  /// snapshot until it has caught up. Without them it would need snapshot after snapshot.
  Index last_unneeded(Instant now, Index applied, const Followers& followers) const;

 private:
  struct Outgoing {
    NodeId to;
    InstallSnapshot head;
    std::deque<Bytes> window;
    std::uint64_t first = 0;  // the number of window.front()
    bool complete = false;    // its last chunk was made
    std::uint64_t round = 0;  // the first one after the last chunk was sent
    Instant sent{};
    Instant progress{};
  };

  void send_chunks(Instant now, std::uint64_t from, std::uint64_t next_round, Effects& out);

  StateSnapshots* const state_;
  const std::size_t window_max_;
  const Duration resend_after_;
  const Duration timeout_;
  std::optional<Outgoing> outgoing_;
  bool withholds_ = false;
};

}  // namespace kv::raft
