// The stages of each round of faults. The stages assume nothing about the program's protocol.
//
// In many rounds, the judge chooses the next leader. The clients stop, so that all logs are equal.
// The chosen node receives nothing, and its messages are held. The leader's heartbeats keep the
// other nodes from campaigning. When the chosen node campaigns, the judge delivers its messages at
// the moment that the round needs.
//
// A program may elect in another way. The round is still fair then, because a network may lose and
// delay any message. No round repeats a message, because Maelstrom's network never does.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/core/random.h"
#include "tools/judge/schedules/stage_parts.h"

namespace kv::judge {

/// Builds the stages of the rounds. Each round begins without faults, except for shift(). The
/// caller ends the round's faults.
class Schedules {
 public:
  /// `order` has all nodes, the leader first. `election` is how long an election takes in this
  /// program.
  Schedules(Nodes order, Duration election);

  // These rounds work with any number of nodes:
  Stages pause_leader() const;
  Stages kill_leader() const;
  Stages kill_all() const;

  // These rounds need three or more nodes:
  Stages election() const;
  Stages choice() const;
  Stages minority() const;
  Stages laggards() const;
  /// The nodes of `apart` must be cut off already, and come last in `order`.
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
  Stages odd_partition(std::uint64_t shape_index) const;

  /// Adapts a round to a program whose nodes ask for pre-votes before they campaign.
  Stages with_pre_votes(const Stages& round) const;

 private:
  static constexpr Duration pause_max = std::chrono::seconds{5};
  /// A message reaches a node's input within this time.
  static constexpr Duration delivery_time = std::chrono::milliseconds{10};
  static constexpr std::uint32_t short_burst = 4;

  Nodes first(std::size_t count) const;
  Nodes all_but(const Nodes& nodes) const;
  Stage cut_off(const Nodes& group) const;
  Stage quiet(Stage stage) const;
  Stage settle() const;
  Stage await_campaign(const Nodes& candidates) const;
  Stage await_acknowledgement(Stage stage) const;
  Stages challenge(NodeId candidate, NodeId leader, bool pauses_voters, std::uint32_t writes) const;
  Stages hand_over_to(NodeId successor) const;
  Stages write_to_rivals(Stage before) const;
  Stages overtake(NodeId node, Duration time) const;
  Stages check_minority(Stage stage) const;
  Stages depose(Stage before, Stage after, std::uint32_t writes) const;

  const Nodes order_;
  const NodeId leader_;
  const std::size_t minority_;
  const Duration election_;
  /// Enough time for a message, one turn of the program's loop, and the answer.
  const Duration round_trip_;
  /// How long a follower can go without hearing its leader before it might campaign.
  const Duration tolerated_silence_;
  /// The judge waits this long for a node to campaign, and then assumes that it never will.
  const Duration timeout_max_;
  const std::uint32_t long_burst_;
};

}  // namespace kv::judge
