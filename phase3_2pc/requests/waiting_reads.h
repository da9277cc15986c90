// Reads that wait for decisions: GETs of keys in doubt, and scans.
//
// A key that a transaction promised to change may have its new value at other replicas already. So
// a GET waits until its key is decided. A scan waits until everything is decided that was promised
// before it. Then each key is in its page as a GET would have seen it, but the whole page is not a
// snapshot of one instant.
//
// A decision may release more work than fits into a turn. The other reads follow in later turns.
// They wait for no later promise, because they arrived before it.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/core/turn_budget.h"
#include "common/kv/replica.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/replica/committed_state.h"

namespace kv::two_phase {

class WaitingReads {
 public:
  explicit WaitingReads(const TwoPhaseOptions& options) : options_(options) {}

  /// Returns false if reads_waiting_max reads wait already.
  bool add_get(Instant now, RequestId id, const Command& command);
  /// `promised` transactions are undecided. The last of them had the number `last`.
  bool add_scan(Instant now, RequestId id, const Command& command, std::size_t promised,
                std::uint64_t last);

  /// Answers the GETs of a key whose promised transaction is decided.
  void serve_key(const std::string& key, CommittedState& state, Effects& out);
  /// Answers all GETs, after the decision about a transaction that locked all keys.
  void serve_all_keys(CommittedState& state, Effects& out);
  /// The promised transaction with this number is decided.
  void serve_scans(std::uint64_t number, CommittedState& state, Effects& out);

  /// Answers released reads that did not fit into their turn. It is due at resume_at().
  void resume(Instant now, CommittedState& state, Effects& out);
  Instant resume_at() const;

  /// The role crashed. give_up() answers the reads that waited.
  void die();
  void give_up(Instant now, Effects& out);
  Instant wake_at() const;

 private:
  struct Read {
    Instant since;
    RequestId id;
    Command command;
  };
  struct Scan {
    Instant due;
    Read read;
    std::size_t promised;
    std::uint64_t last;
  };
  struct GetDue {
    Instant at;
    RequestId id;
    std::string key;
  };

  bool is_full() const {
    return gets_waiting_ + scans_.size() + released_.size() >= options_.reads_waiting_max;
  }
  void release_key(const std::string& key, CommittedState& state, std::uint64_t work_before,
                   Effects& out);
  void release(Read& read, CommittedState& state, std::uint64_t work_before, Effects& out);

  const TwoPhaseOptions& options_;
  std::unordered_map<std::string, std::deque<Read>> gets_;  // by key
  std::size_t gets_waiting_ = 0;
  std::deque<GetDue> get_dues_;
  std::deque<Scan> scans_;  // in the order of their deadlines
  std::deque<Read> released_;
  TurnBudget budget_{options_.turn_work_max};
  std::vector<RequestId> orphans_;  // the reads that waited when the role crashed
};

}  // namespace kv::two_phase
