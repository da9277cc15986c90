// Checks that a connected majority works: it must write, and then read earlier writes. The caller
// passes in the time and the answers, so the check has no I/O.
//
// All clients send requests during the first fifth of the time limit. Then they stop, because under
// load the proposers of a correct Paxos may keep overtaking each other. After a third of the limit,
// a single client asks one node after the other. The limit restarts with each answer that the check
// needs, so that a slow program has the time to read many keys.
#pragma once

#include <optional>
#include <set>

#include "tools/judge/grade/tests.h"
#include "tools/judge/record.h"

namespace kv::judge {

/// All times in this class are measured from the start of the run.
class ProgressCheck {
 public:
  ProgressCheck(Clients& clients, Nodes group, Demand demand, Duration limit, Duration now);

  /// Advances the check, and returns a request to send, or null. Call it often.
  Request* tick(Duration now);
  void on_answer(Duration now, const Request& request);
  /// Records a stall: the operating system has not scheduled the judge for the duration `time`.
  void record_stall(Duration time) { stalled_ += time; }

  /// While this is true, the ordinary clients must begin no requests.
  bool is_quiet(Duration now) const;
  bool is_met() const { return needed_ == Verb::get && !clients_.is_reviewing(); }
  /// Has a value once the check has failed: the single client has tried each node without success,
  /// and has sent at least one of those requests after the time limit.
  const std::optional<Standstill>& standstill() const { return standstill_; }

 private:
  Request* ask_alone(Duration now);
  void try_next_node(Duration now);
  void advance(Duration now);

  Clients& clients_;
  const Nodes group_;
  const Demand demand_;
  const Duration limit_;
  const Duration began_;

  Verb needed_ = Verb::put;
  std::size_t unread_keys_ = 0;
  Duration since_;  // when the check began, or when it last got an answer that counts as progress
  Duration stalled_{};
  std::set<NodeId> failed_nodes_;
  std::optional<Standstill> standstill_;

  bool is_alone_;
  Duration next_request_{};
  std::size_t node_index_ = 0;     // selects the node of group_ that is asked
  const Request* open_ = nullptr;  // the single client's open request
  bool has_written_here_ = false;
};

}  // namespace kv::judge
