// Checks that a connected majority works: it must write, and then read earlier writes. The check is
// told time and answers, and has no I/O.
//
// All clients ask during the first fifth of the time limit. Then they stop, so that proposers end
// their duels. After a third, a single client asks one node after the other. The limit begins anew
// with each answer that the check needs, so a slow program can read many keys.
#pragma once

#include <optional>
#include <set>

#include "tools/judge/grade/tests.h"
#include "tools/judge/record.h"

namespace kv::judge {

/// Times count from the start of the run.
class ProgressCheck {
 public:
  ProgressCheck(Clients& clients, Nodes group, Demand demand, Duration limit, Duration now);

  /// Call it often. Returns a request to send, or null.
  Request* go_on(Duration now);
  void on_answer(Duration now, const Request& request);
  /// The machine has not run the judge for so long.
  void note_stall(Duration time) { stalled_ += time; }

  /// Then the other clients must begin no requests.
  bool is_quiet(Duration now) const;
  bool is_met() const { return needed_ == Verb::get && !clients_.is_reviewing(); }
  /// Set once the single client has tried each node in vain, and one of them after the limit.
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
  Duration since_;  // the start, or the latest needed answer
  Duration stalled_{};
  std::set<NodeId> tried_in_vain_;
  std::optional<Standstill> standstill_;

  bool is_alone_;
  Duration next_request_{};
  std::size_t turn_ = 0;           // selects the node of group_ that is asked
  const Request* open_ = nullptr;  // of the single client
  bool has_written_here_ = false;
};

}  // namespace kv::judge
