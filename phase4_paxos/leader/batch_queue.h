// The batches of commands that wait at a proposer for a slot, and the values that it makes of them.
// Holds at most PaxosOptions::queue_bytes_max.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "common/core/bytes.h"
#include "common/core/gathering.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/store/state_machine.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/pipeline.h"
#include "phase4_paxos/quorums.h"
#include "phase4_paxos/requests/command_batch.h"

namespace kv::paxos {

class BatchQueue {
 public:
  struct NextValue {
    Bytes value;
    Waiters waiters;
  };

  explicit BatchQueue(const PaxosOptions& options)
      : bytes_max_(options.queue_bytes_max),
        slot_bytes_(options.slot_bytes),
        gathering_(options.gather) {}

  /// Drops the batch if it is invalid, exceeds the byte limit, or came before under this ballot.
  /// Its sender repeats it.
  void add(NodeId from, ByteView batch);
  /// Queues the batches of `self` in a value whose ballot was lost. The value may be chosen anyway,
  /// but a batch takes effect only once.
  void add_again(ByteView value, NodeId self);
  /// Batches that were proposed under an earlier ballot may be added again.
  void begin_ballot();
  void clear();

  /// When the next value should leave, if the pipeline has space.
  Instant due_at(Instant now) const { return gathering_.due(now, commands_); }
  /// Makes a value of the time, `change` if there is one, and the first batches.
  NextValue take(Instant now, LogTime log_time, const std::optional<Bytes>& change,
                 const Quorums& quorums);
  /// No slot is open any more. `commands` counts the commands of the last ones.
  void on_all_chosen(Instant now, std::uint64_t commands) {
    gathering_.done(now, commands, commands_);
  }

  bool empty() const { return queue_.empty(); }
  std::size_t size() const { return queue_.size(); }

 private:
  struct Queued {
    Bytes batch;
    std::uint64_t commands = 0;
    NodeId from;
  };

  bool is_new(const BatchId& id);
  void push(NodeId from, ByteView batch, ByteView commands);

  std::size_t bytes_max_;
  std::size_t slot_bytes_;
  std::deque<Queued> queue_;
  std::size_t bytes_ = 0;
  std::uint64_t commands_ = 0;
  BatchWindows seen_;  // queued under this ballot
  Gathering gathering_;
  Stamper stamper_;
};

}  // namespace kv::paxos
