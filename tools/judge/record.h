// What a judged run leaves behind.
#pragma once

#include <cstdint>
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
  Duration since{};    // from the start of the run
  Duration stalled{};  // the machine, since then
  Duration limit{};    // the time that the group was given
};

struct Record {
  Instant began{};  // the history's times count from here
  WallTime began_at{};
  std::vector<Request> requests;
  MessageLog messages;
  CarriedRequests carried{};
  std::string remarks{};  // lines for the user, whatever the verdict is: see Programs::remarks()
  std::vector<FaultMark> faults;
  std::optional<Instant> calm_since;       // the last fault has ended
  std::size_t kinds_left_out = 0;          // of the rounds, because the time was over
  std::optional<Error> failure;            // why it ended early
  std::vector<TriedRound> tried{};         // empty with a scenario
  std::size_t rounds_stalled = 0;          // they ended early, because a majority did not go on
  bool has_stood_still = false;            // without faults; then no further round was played
  std::set<std::string> stalled_rounds{};  // the names of those in which a majority stood still
  bool is_aborted = false;  // the failure is a signal or the machine's, and not the program's

  std::string findings{};  // lines about the rules of Raft that the program has broken
  std::string leaders{};   // a line that says who led in which term, if the judge can tell
  std::string old_data{};  // sentences about a value of an earlier run, if a node has returned one

  // Of a graded test:
  std::optional<Standstill> standstill{};
  std::optional<std::string> why_not_played{};
  bool has_chosen_leader = false;  // with one campaign, so the nodes ask for no pre-votes

  Instant instant_of(sim::HistoryTime time) const {
    return time == sim::never_returned
               ? never
               : began + std::chrono::duration_cast<Duration>(time.time_since_epoch());
  }
};

}  // namespace kv::judge
