// The record of a judged run: its requests, messages and faults, and how it ended.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/core/time.h"
#include "tools/judge/clients.h"
#include "tools/judge/message_log.h"

namespace kv::judge {

struct FaultMark {
  Instant at{};
  std::string words;
};

struct TriedRound {
  std::string name;
  std::size_t times = 0;
};

/// A connected majority has made no progress in a graded test.
struct Standstill {
  std::vector<NodeId> group;
  Verb needed = Verb::put;
  Duration since{};    // when the progress stopped, from the start of the run
  Duration stalled{};  // how long the machine has stalled since then
  Duration limit{};    // the time within which the group had to make progress
};

struct Record {
  Instant began{};  // the history's times count from here
  WallTime began_at{};
  std::vector<Request> requests;
  MessageLog messages;
  CarriedRequests carried{};
  std::string remarks{};  // lines that are shown with any verdict: see Programs::remarks()
  std::vector<FaultMark> faults;
  std::optional<Instant> calm_since;  // when the last fault ended
  /// How many planned rounds of faults were skipped for lack of time.
  std::size_t kinds_left_out = 0;
  std::optional<Error> failure;     // why the run ended early
  std::vector<TriedRound> tried{};  // the rounds of faults that were played; empty with --scenario
  std::size_t rounds_stalled = 0;   // how many rounds ended early for lack of progress
  /// True if writes stopped succeeding even without faults, so no further round was played.
  bool has_stood_still = false;
  std::set<std::string> stalled_rounds{};  // the names of the rounds without progress
  bool is_aborted = false;  // a signal or the machine has caused the failure, not the program

  std::string findings{};         // lines about the rules of Raft that the program has broken
  std::string leaders{};          // a line that names each term's leader, if the judge can tell
  std::string unchecked_rules{};  // lines that tell a failed program why rules were not checked
  /// Text for the report, which says that a node has returned a value that was written in an
  /// earlier run or test. Empty if no node has returned such a value.
  std::string old_data{};

  // These fields are only for a graded test:
  std::optional<Standstill> standstill{};
  std::optional<std::string> why_not_played{};
  /// Describes the first write that the smaller side of a partition has acknowledged, in a test
  /// that forbids such writes.
  std::optional<std::string> minority_write{};
  /// True if a node chosen by the judge became the leader after a single round of vote requests.
  /// With pre-votes the node would have needed two rounds, so the judge infers that the program has
  /// no pre-votes.
  bool has_chosen_leader = false;

  Instant instant_of(checker::HistoryTime time) const {
    return time == checker::never_returned
               ? never
               : began + std::chrono::duration_cast<Duration>(time.time_since_epoch());
  }
};

}  // namespace kv::judge
