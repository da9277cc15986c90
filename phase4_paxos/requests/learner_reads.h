// The reads that a learner may answer, and that wait for a later turn: see PacedReader.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "common/core/time.h"
#include "common/store/state_machine.h"
#include "common/store/views/paced_reader.h"
#include "phase4_paxos/roles/local_messages.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class LearnerReads {
 public:
  explicit LearnerReads(std::uint64_t turn_work_max) : reader_(turn_work_max) {}

  /// Their slot must be applied.
  void add(ReadNow reads) { waiting_.push_back(std::move(reads)); }
  /// Answers as many reads as this turn allows. `has_open_slot` is ReadDone's.
  void answer(Instant now, StateMachine& machine, bool has_open_slot, RoleOutput& output);

  /// Call answer() after it.
  void tick(Instant now) { reader_.tick(now, !waiting_.empty()); }
  Instant wake_at() const { return reader_.wake_at(); }

 private:
  PacedReader reader_;
  std::deque<ReadNow> waiting_;
  // So many of the first one's commands and viewers are answered.
  std::size_t commands_ = 0;
  std::size_t viewers_ = 0;
};

}  // namespace kv::paxos
