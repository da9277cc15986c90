// Receives a new member's snapshot: the chunks that a SnapshotSender sends. Chunks that come early
// wait for those before them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "phase3_2pc/catch_up/snapshot_sender.h"
#include "phase3_2pc/messages.h"

namespace kv::two_phase {

class SnapshotReceiver {
 public:
  /// Whether `chunk` begins a new snapshot. A late chunk from the current sender does not.
  bool begins_another(const SnapshotChunk& chunk) const {
    return chunk.index == 0 &&
           (chunk.change.coordinator != change_.coordinator || change_ < chunk.change);
  }
  /// Calls `take(chunk)` for each chunk that is next. Returns false if the chunk belongs to no
  /// snapshot that this process has received from its beginning.
  template <typename Take>
  bool on_chunk(const SnapshotChunk& chunk, Take take) {
    if (begins_another(chunk)) {
      change_ = chunk.change;
      taken_ = 0;
      early_.clear();
    }
    if (change_ != chunk.change) {
      return false;
    }
    if (chunk.index >= taken_ && chunk.index - taken_ < SnapshotSender::chunks_in_flight_max &&
        !chunk.bytes.empty()) {
      early_.try_emplace(chunk.index, chunk.bytes);
    }
    for (auto next = early_.extract(taken_); next; next = early_.extract(taken_)) {
      ++taken_;
      take(std::as_const(next.mapped()));
    }
    return true;
  }
  /// The answer to each chunk.
  SnapshotAck ack() const { return {change_, taken_}; }

 private:
  TxnId change_;
  std::uint64_t taken_ = 0;
  std::map<std::uint64_t, std::string> early_;  // by index
};

}  // namespace kv::two_phase
