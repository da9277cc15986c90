// Finds the log lines that belong to an operation without naming it. The steps, the servers' text
// and `quintet trace --op` all use this class.
//
// Most lines of Paxos and Raft name only a slot or a log index. That number alone does not identify
// an operation, because another ballot or term may put another operation at the same index. So a
// line belongs to an operation only if its ballot or term is known to have the operation there.
// Some lines are about all entries up to an index; only the first such line belongs to an entry.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "tools/logs/model/fault.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

/// Whether this line gives an operation its slot, log index or transaction.
inline bool is_proposal(const Step& step) {
  return step.duty == (step.phase == 4 ? Duty::names : Duty::begins);
}

/// Use it in two passes over the logs: first follow(), and then attempts_of(). Not thread-safe.
class OperationFinder {
 public:
  /// One attempt to get an operation decided, in one slot, log entry or transaction.
  struct Attempt {
    Step named;               // the first line that names both the operation and its index
    std::uint64_t index = 0;  // the slot or log index; 0 for a transaction
    Micros applied_at = INT64_MAX;
    NodeSet appliers{};
    NodeSet holders{};
    /// The ballots or terms that have the attempt. The value says whether that round can decide it.
    std::map<std::string, bool> rounds{};
  };

  OperationFinder() = default;
  OperationFinder(const OperationFinder&) = delete;
  OperationFinder& operator=(const OperationFinder&) = delete;

  /// Pass the lines that name the operations of interest, and all `leader` lines, in time order.
  /// Other lines are ignored.
  void follow(const Step& step);
  /// Returns the followed attempts that this line is about, in the order of the log. Pass each line
  /// once, and each node's lines in time order. Messages belong to no attempt.
  std::vector<const Attempt*> attempts_of(const Step& step);

 private:
  struct IndexState {
    std::vector<Attempt*> attempts;  // several operations can share a slot or entry
    std::vector<std::tuple<Duty, std::uint32_t, std::uint32_t>> seen;  // duty, node and sender
  };
  using Round = std::map<std::uint64_t, IndexState>;

  Round& round_of(const Step& step);

  std::deque<Attempt> attempts_;
  /// The latest attempt of each operation ID, or of each key without an ID, at each index.
  std::map<std::pair<std::string, std::uint64_t>, Attempt*> latest_;
  /// By name and start. A cluster that restarts with empty disks uses the same names again.
  std::map<std::string, std::map<Micros, Round>> rounds_;
};

}  // namespace kv::logs
