// Limits and times of a Raft replica, beyond those of the algorithm itself (RaftOptions).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/core/time.h"
#include "common/core/turn_budget.h"
#include "common/replica/members/disk_identity.h"
#include "common/store/state_machine.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

struct RaftReplicaOptions : RaftOptions {
  Duration request_timeout = std::chrono::seconds{4};         // the timeout of a request
  Duration ask_again_after = std::chrono::milliseconds{100};  // if the leader does not answer
  std::size_t requests_max = 64 * 1024;                       // more than these are unavailable
  /// Requests are refused as unavailable while more log than this is not committed.
  std::size_t commit_lag_bytes_max = 64 * 1024 * 1024;
  /// How much log is kept after a snapshot for the follower that receives it. Beyond it, the
  /// follower needs another snapshot.
  std::size_t transfer_log_bytes_max = 256 * 1024 * 1024;
  std::size_t forward_bytes_max = 1024 * 1024;    // in one message, or one command
  std::size_t forwarded_bytes_max = 1024 * 1024;  // in flight to the leader
  /// After this time, an unanswered command stops counting towards forwarded_bytes_max.
  Duration forward_lost_after = std::chrono::seconds{1};
  /// How many boots of each follower a leader remembers in one term. Then it hands over.
  std::size_t forwarder_boots_max = 256;
  /// How much applied log is kept for slow followers: at most this, and no more than a snapshot of
  /// the state would take, or log_bytes_worth.
  std::size_t log_bytes_kept = 16 * 1024 * 1024;
  std::size_t log_bytes_worth = 2 * 1024 * 1024;
  /// A local snapshot must wait while more log than this is not applied.
  std::size_t snapshot_tail_bytes_max = 64 * 1024 * 1024;
  std::uint64_t sample_every = 128;  // entries between two checksums in heartbeats
  DiskIdentity::Options disks{.silent_at_start = std::chrono::milliseconds{400}};
  SessionBounds sessions;
  FeatureLevel feature_level_max = newest_feature_level;  // the highest that it supports
  /// The leader announces at once that the first member list is committed, without waiting for a
  /// heartbeat. Servers need that, because they hold their clients' commands until then.
  bool tells_first_commit = false;
  std::uint64_t turn_work_max = turn_work_default;  // of reads: see TurnBudget
};

}  // namespace kv::raft
