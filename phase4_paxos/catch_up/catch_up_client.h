// Fetches the slots that a learner has missed from other learners: as values, or as a snapshot if
// the values are gone. It decides whom to ask and when to ask again. The learner records and
// applies what arrives. `applied` is always the learner's last applied slot.
//
// A peer is silent if it lacks the slots, or can't send a snapshot yet. So the client asks the
// peers for values in turn, less and less often. Once a peer has said that its values are gone, the
// client also asks that peer for a snapshot at a fixed interval, until a transfer begins.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/random.h"
#include "common/core/time.h"
#include "common/replica/links/link_monitor.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/catch_up/divergence_check.h"
#include "phase4_paxos/catch_up/snapshot_transfer.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/roles/retry_timer.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class CatchUpClient {
 public:
  /// The client asks `members` until the learner knows a configuration. `options` must outlive it.
  CatchUpClient(NodeId self, std::vector<NodeId> members, const PaxosOptions& options)
      : self_(self),
        members_(std::move(members)),
        options_(options),
        retry_(options.resend_after) {}
  CatchUpClient(NodeId, std::vector<NodeId>, const PaxosOptions&&) = delete;

  // What the learner hears:
  void on_leader(NodeId leader);
  void on_value(std::size_t bytes) { value_bytes_ = bytes; }
  /// All slots up to this one are chosen.
  void on_chosen(Slot slot) { chosen_ = std::max(chosen_, slot); }
  void on_applied() { attempts_ = 0; }

  // When to ask:
  /// After a restart, the client continues a transfer that the records have begun.
  void start(Instant now) { ask_at_ = snapshot_ ? now : never; }
  /// Sets the timer if a chosen slot is missing, and stops it otherwise.
  void schedule(Instant now, Slot applied);
  void tick(Instant now, Slot applied, const Configurations& configurations,
            wire::LinkMonitor& links, Random& random, RoleOutput& output);
  Instant wake_at() const { return std::min(ask_at_, source_ ? source_->ask_at : never); }

  // Values:
  /// Whether the learner should take these values. If the sender no longer has them, it asks for a
  /// snapshot, provided that `may_begin_snapshot`.
  bool on_learned(Instant now, NodeId from, const Learned& learned, Slot applied,
                  bool may_begin_snapshot, RoleOutput& output);
  /// The values of the last request have arrived.
  void on_answered(Instant now) { retry_.answered(now); }
  /// Asks for the values after `applied`. The request waits for no sync, or the learner would be no
  /// faster than the cluster writes. If the disk falls behind, the host pauses the input.
  void ask_for_more(Instant now, NodeId whom, Slot applied, RoleOutput& output);

  // A snapshot:
  /// Returns whether the chunk is valid and the next one. If so, the client asks for more.
  bool on_chunk(Instant now, const SnapshotChunk& chunk, ByteView body, Slot applied,
                DivergenceCheck& divergence, RoleOutput& output);
  void drop_snapshot();
  /// Ends the transfer if this chunk would begin it anew, because the sender has given it up.
  void drop_if_restarted(const SnapshotChunk& chunk);
  /// Takes a chunk from the records, after a restart.
  void recover(const SnapshotChunk& chunk, ByteView body, Slot applied,
               DivergenceCheck& divergence);
  /// The snapshot, if its last chunk has arrived. That ends the transfer.
  std::optional<IncomingSnapshot> take_complete_snapshot();
  /// True from a snapshot's first chunk to its last.
  bool receives_snapshot() const { return snapshot_.has_value(); }

 private:
  struct Source {  // a peer that has the missing slots only as a snapshot
    NodeId node;
    Instant stays_until;  // no other peer is asked before
    Instant asked_at{};
    Instant ask_at{};
  };

  bool may_still_arrive(Instant now, NodeId peer, Instant asked_at, wire::LinkMonitor& links,
                        RoleOutput& output) const;
  void on_values_gone(Instant now, NodeId from, RoleOutput& output);
  void ask_source(Instant now, RoleOutput& output);
  NodeId whom_to_ask(const Configurations& configurations, Random& random);
  void ask(Instant now, NodeId whom, Bytes question, Leaves leaves, RoleOutput& output);
  void ask_for_chunks(Instant now, std::uint64_t end, Leaves leaves, RoleOutput& output);
  bool take_chunk(const SnapshotChunk& chunk, ByteView body, Slot applied,
                  DivergenceCheck& divergence);

  const NodeId self_;
  const std::vector<NodeId> members_;
  const PaxosOptions& options_;

  NodeId leader_;
  Slot chosen_;                  // the highest slot that is known to be chosen
  std::size_t value_bytes_ = 0;  // of the value accepted last

  Instant ask_at_ = never;
  RetryTimer retry_;
  std::size_t attempts_ = 0;      // without progress
  NodeId awaited_;                // the learner that was asked last …
  Instant awaited_since_{};       // … and when
  std::optional<Source> source_;  // until the first chunk arrives
  std::optional<IncomingSnapshot> snapshot_;
};

}  // namespace kv::paxos
