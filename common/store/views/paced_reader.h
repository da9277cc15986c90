// Executes a replica's reads within the budget of a turn. A group of reads may take several turns.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/core/turn_budget.h"
#include "common/kv/command.h"
#include "common/store/state_machine.h"

namespace kv {

class PacedReader {
 public:
  /// The reply to a group ends when it has reached this size. The host then submits the other reads
  /// again, each alone.
  static constexpr std::size_t group_reply_bytes_max = std::size_t{2} * 1024 * 1024;

  explicit PacedReader(std::uint64_t turn_work_max) : budget_(turn_work_max) {}

  /// Returns true when `reply` is complete. After `deadline`, the remaining reads are refused.
  /// Returns false if the budget is used up. The caller must then pass the same command again.
  [[nodiscard]] bool read(Instant now, Instant deadline, StateMachine& machine,
                          const Command& command, Reply& reply);

  // As in TurnBudget:
  void tick(Instant now, bool reads_wait) { budget_.tick(now, reads_wait); }
  Instant wake_at() const { return budget_.wake_at(); }

 private:
  bool read_one(Instant now, Instant deadline, StateMachine& machine, const Command& command,
                Reply& reply);

  TurnBudget budget_;
  std::size_t done_ = 0;  // commands of the unfinished group
  Bytes replies_;         // to those
  Command grouped_;       // these two are reused, to avoid allocations
  Reply grouped_reply_;
};

}  // namespace kv
