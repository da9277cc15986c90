// Raft's access to the applied state, which a leader sends to a follower as a snapshot (Raft 7).
#pragma once

#include <cstdint>

#include "common/core/bytes.h"
#include "phase5_raft/ids.h"

namespace kv::raft {

/// The owner of Raft implements it. Methods must not call Raft.
class StateSnapshots {
 public:
  virtual ~StateSnapshots() = default;
  /// Freezes the applied state.
  virtual void begin_sending() = 0;
  /// Returns the next chunk of the frozen state, or an empty one after the last.
  virtual Bytes next_chunk() = 0;
  virtual void end_sending() = 0;

  enum class Taken : std::uint8_t { more, complete, damaged };
  /// Receives a chunk of the leader's snapshot. `first` starts a new snapshot. The current state
  /// stays until install().
  virtual Taken take_chunk(ByteView chunk, bool first) = 0;
  /// The received snapshot becomes the state: everything up to `last` is applied.
  virtual void install(Index last) = 0;
};

}  // namespace kv::raft
