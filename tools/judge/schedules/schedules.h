// The stages of each round of faults. They know nothing of the program's protocol.
//
// Many choose the next leader. The clients stop, so that all logs are equal. The chosen node hears
// nothing, and its messages are held. The leader's heartbeats keep the other nodes from
// campaigning. When the chosen node campaigns, the judge delivers its messages at the moment that
// it needs.
//
// A program may elect in another way. Then a round is only another series of faults: a network may
// lose and delay any message. No round repeats a message, because Maelstrom's network never does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/core/random.h"
#include "tools/judge/schedules/stage_parts.h"

namespace kv::judge {

/// A round begins without faults, except shift(). The caller ends its faults.
class Schedules {
 public:
  /// `order` has all nodes, the leader first. `election` is how long the program takes for one.
  Schedules(Nodes order, Duration election);

  // For any number of nodes:
  Stages pause_leader() const;
  Stages kill_leader() const;
  Stages kill_all() const;

  // For three or more:
  Stages election() const;
  Stages choice() const;
  Stages minority() const;
  Stages laggards() const;
  /// `apart` is cut off already, and comes last in `order`.
  Stages shift(const Nodes& apart) const;
  Stages late_appends() const;
  Stages late_acknowledgements() const;
  Stages late_votes() const;
  Stages late_forwards() const;
  Stages rivals() const;
  Stages late_rival() const;
  Stages succession() const;
  Stages figure_8(bool pauses_voters) const;
  Stages reinstate() const;
  Stages shuffle(Random& random) const;
  Stages race() const;
  Stages storm() const;
  Stages odd_partition(std::uint64_t turn) const;

  /// Fits a round to a program whose nodes ask before they campaign (PreVote).
  Stages with_pre_votes(const Stages& round) const;

 private:
  static constexpr Duration pause_max = std::chrono::seconds{5};
  /// Lines reach a node's input in this time.
  static constexpr Duration moment = std::chrono::milliseconds{10};
  static constexpr std::uint32_t short_burst = 4;

  Nodes first(std::size_t count) const;
  Nodes all_but(const Nodes& nodes) const;
  Stage cut_off(const Nodes& group) const;
  Stage quiet(Stage stage) const;
  Stage settle() const;
  Stage await_campaign(const Nodes& candidates) const;
  Stage await_acknowledgement(Stage stage) const;
  Stages challenge(NodeId candidate, NodeId leader, bool pauses_voters, std::uint32_t writes) const;
  Stages hand_over_to(NodeId heir) const;
  Stages write_to_rivals(Stage before) const;
  Stages overtake(NodeId node, Duration time) const;
  Stages check_minority(Stage stage) const;
  Stages depose(Stage before, Stage after, std::uint32_t writes) const;

  const Nodes order_;
  const NodeId leader_;
  const std::size_t minority_;
  const Duration election_;
  const Duration round_trip_;   // enough for a message, the program's next turn, and the answer
  const Duration glance_;       // as long as a follower can miss its leader without a campaign
  const Duration timeout_max_;  // a node that has not campaigned by then never will
  const std::uint32_t long_burst_;
};

}  // namespace kv::judge
