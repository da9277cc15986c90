// Plays the judge's rounds of faults. Each round is a list of stages (see stage.h). The caller
// passes in the time and the nodes' messages, from which the player sees when a stage is over.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/judge/clients.h"
#include "tools/judge/record.h"
#include "tools/judge/rounds.h"
#include "tools/judge/router.h"

namespace kv::judge {

class RoundPlayer {
 public:
  /// The time within which a write must succeed while there are no faults.
  static constexpr Duration recovery_max = std::chrono::seconds{25};

  struct Actions {
    /// Ends the earlier faults unless the stage keeps them, begins the stage's faults, and prints
    /// the stage's description.
    std::function<void(const Stage&)> strike;
    std::function<void(const std::vector<Request*>&)> send;
  };

  /// The player writes into `record` which rounds it has played.
  RoundPlayer(Rounds rounds, std::uint32_t nodes, Router& router, Clients& clients, Record& record,
              Actions actions);

  /// Records how long the program took from its start to its first acknowledged write.
  void time_first_election(Duration time);

  void begin_round(Instant now);
  void skip_round() { rounds_.skip(); }
  /// Advances the round. Call it often. A stage does not end while a node starts.
  void tick(Instant now, bool nodes_are_ready);
  /// Call this for each message between nodes, after Router::send() has got it.
  void on_sent(Instant now, sim::Link link, std::string_view line);
  void on_answer(Instant now, const Request& request);
  /// If a majority is making no progress at this moment, notes the round's name in the Record. Call
  /// it before stop().
  void record_open_stall(Instant now);
  /// Ends the round. The faults that Actions::strike has begun stay, and the caller must end them.
  void stop();

  bool is_in_round() const { return !stages_.empty(); }
  bool is_quiet() const { return is_in_round() && stages_.front().is_quiet; }
  /// Whether the run may end: the first round is over, or its current stage has waited too long.
  bool may_stop(Instant now) const;
  /// Whether a stage without faults has waited for its writes for longer than recovery_max.
  bool stands_still(Instant now) const;
  /// Whether the stage has waited for its writes for longer than its own limit, or than `limit`.
  bool waits_in_vain(Instant now, Duration limit) const;
  /// Returns the nodes from which the latest stage expects no writes. If the stage waits for
  /// writes, these nodes are a minority.
  const std::vector<NodeId>& apart() const { return apart_; }
  /// Whether the latest round has created the situation that it tests: the right nodes have
  /// campaigned, become leader and sent their entries.
  bool has_set_up() const { return has_set_up_; }
  Duration election() const;
  bool is_leaderless() const;
  /// Whether a run without --seconds may end. A slow program gets more time.
  bool has_played_enough(Instant now) const;
  /// Returns how many rounds of the plan have not been played to their end.
  std::size_t left_out() const;

 private:
  /// The events since the current stage began.
  struct Progress {
    Instant began{};
    Instant ends = never;
    Instant next_probe{};
    std::uint32_t writes = 0;
    /// For each node of Stage::broadcasters, the nodes that it has sent to.
    std::map<NodeId, std::set<NodeId>> reached{};
    std::set<NodeId> copies{};  // the nodes to which Stage::replicator has sent the awaited value
    /// The receiver of each node's last message; cleared when the node broadcasts.
    std::map<NodeId, NodeId> last_receivers{};
    /// How many reads each node's broadcasts have triggered.
    std::map<NodeId, std::uint32_t> reads{};
  };

  Duration wait_max() const;
  bool has_waited() const;
  void give_up(Instant now);
  void next_stage(Instant now);
  void begin_stage(Instant now);
  void probe(Instant now);
  void trickle(Instant now);
  void read_at_broadcast(Instant now, sim::Link link);

  Rounds rounds_;
  const std::uint32_t nodes_;
  Router& router_;
  Clients& clients_;
  Record& record_;
  const Actions actions_;

  std::deque<Stage> stages_;  // the remaining stages of this round; the first is being played
  Progress progress_;
  std::size_t played_ = 0;
  bool has_set_up_ = false;
  std::vector<NodeId> apart_;  // the nodes from which the latest stage expects no writes
  Instant next_trickle_{};
  Instant burst_began_{};
  NodeId burst_node_;
  /// True once burst_node_ has acknowledged a write of its latest burst of writes, or a later
  /// write.
  bool burst_has_succeeded_ = false;
  std::map<NodeId, std::string> burst_values_;  // the first value of each node's latest burst
  /// Counts each link's messages between the first acknowledged write and the first round.
  std::map<sim::Link, std::size_t> sent_at_first_;
  std::uint32_t probed_ = 0;
  std::vector<Duration> elections_;  // the measured election times, sorted
  /// The longest recent time until a write succeeded after a fault, including the repair of logs.
  Duration recovery_{};
};

}  // namespace kv::judge
