// Times and limits of the algorithm.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/core/level.h"
#include "common/core/time.h"

namespace kv::raft {

struct RaftOptions {
  std::uint64_t seed = 1;  // different after each restart
  Level log_level = Level::info;
  Duration heartbeat_every = std::chrono::milliseconds{50};
  /// A follower waits between this time and twice this time before it asks for votes. A leader
  /// steps down after this time without a majority, or without its own disk. After terms that
  /// committed nothing, both wait longer: see ElectionBackoff. Slow disks add some of their syncs.
  Duration election_timeout = std::chrono::milliseconds{400};
  /// A candidate repeats its question after this time to voters that have not answered, then after
  /// twice the time, four times in all (Raft 5.1). 0: it waits for the next election.
  Duration ask_votes_again_after{};
  /// How long new entries may wait while earlier ones are not committed, so that they share a
  /// message and a record; see Gathering. Reads wait in the same way for a running confirmation. 0:
  /// never.
  Duration gather{};
  std::size_t append_bytes_max = 1024 * 1024;         // entries in one message, or one entry
  std::size_t in_flight_bytes_max = 4 * 1024 * 1024;  // to one follower, without acknowledgement
  std::size_t in_flight_max = 64;                     // messages with entries, the same way
  /// A follower keeps this many bytes of entries that arrived before their predecessors.
  std::size_t early_bytes_max = 1024 * 1024;
  std::size_t snapshot_chunks_in_flight_max = 4;  // of a snapshot, without acknowledgement
  Duration snapshot_resend_after = std::chrono::milliseconds{500};
  /// A snapshot that is sent to a follower starts again after this time without progress.
  Duration snapshot_transfer_timeout = std::chrono::seconds{5};
};

}  // namespace kv::raft
