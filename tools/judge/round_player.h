// Plays the rounds stage by stage. It is told the time and what the nodes print, and sees from that
// when a stage is over.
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
  /// For a write while there are no faults.
  static constexpr Duration recovery_max = std::chrono::seconds{25};

  struct Actions {
    /// Begins and ends the stage's faults, and tells its words.
    std::function<void(const Stage&)> strike;
    std::function<void(const std::vector<Request*>&)> send;
  };

  /// It notes in `record` what it has tried.
  RoundPlayer(Rounds rounds, std::uint32_t nodes, Router& router, Clients& clients, Record& record,
              Actions actions);

  /// How long the program took from its start to its first write.
  void time_first_election(Duration time);

  void begin_round(Instant now);
  void skip_round() { rounds_.skip(); }
  /// Call it often. A stage does not end while a node starts.
  void go_on(Instant now, bool nodes_are_ready);
  /// Call it after the router has got the message.
  void on_sent(Instant now, sim::Link link, std::string_view line);
  void on_answer(Instant now, const Request& request);
  /// Before stop(): notes in the record if a majority stands still at this moment.
  void note_open_stall(Instant now);
  /// Ends the round, except for the faults that `strike` has begun.
  void stop();

  bool is_in_round() const { return !stages_.empty(); }
  bool is_quiet() const { return is_in_round() && stages_.front().is_quiet; }
  /// The first round is over, or waits in vain.
  bool may_stop(Instant now) const;
  /// No write has succeeded for recovery_max, although there are no faults.
  bool stands_still(Instant now) const;
  /// The stage has waited for writes as long as it may, or for `limit`.
  bool waits_in_vain(Instant now, Duration limit) const;
  /// The latest stage expects no writes of these nodes. They are a minority if the stage waits.
  const std::vector<NodeId>& apart() const { return apart_; }
  /// In the latest round, the nodes have campaigned, led and sent as its stages needed.
  bool has_set_up() const { return has_set_up_; }
  Duration election() const;
  bool is_leaderless() const;
  /// For a run without a time limit. A slow program gets more time.
  bool has_played_enough(Instant now) const;
  /// Of the plan's rounds, so many have not been played to their end.
  std::size_t left_out() const;

 private:
  /// What has happened since the stage began.
  struct Progress {
    Instant began{};
    Instant ends = never;
    Instant next_probe{};
    std::uint32_t writes = 0;
    std::map<NodeId, std::set<NodeId>> reached{};  // by each broadcaster
    std::set<NodeId> copies{};                     // of the replicator's value
    std::map<NodeId, NodeId> last_receivers{};     // since each node's latest read
    std::map<NodeId, std::uint32_t> reads{};       // that its broadcasts have got it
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

  std::deque<Stage> stages_;  // of this round; the first is played now
  Progress progress_;
  std::size_t played_ = 0;
  bool has_set_up_ = false;
  std::vector<NodeId> apart_;  // of the latest stage
  Instant next_trickle_{};
  Instant burst_began_{};
  NodeId burst_node_;
  bool burst_has_succeeded_ = false;                // or a later write to that node
  std::map<NodeId, std::string> burst_values_;      // the first of each node's latest burst
  std::map<sim::Link, std::size_t> sent_at_first_;  // from the first write to the first round
  std::uint32_t probed_ = 0;
  std::vector<Duration> elections_;  // sorted
  Duration recovery_{};              // the longest lately, with the repair of logs
};

}  // namespace kv::judge
