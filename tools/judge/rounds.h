// The faults that the judge plays by default. Each round aims at known mistakes.
//
// A stage does not last for a fixed time, but until the nodes that can go on have gone on. So a
// program that elects in 0.2 s gets many rounds, and one that needs 4 s gets enough time for each.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/random.h"
#include "common/sim/scenario/scenario.h"

namespace kv::judge {

struct Stage {
  static constexpr std::uint32_t writes_enough = 10;
  static constexpr Duration review_max = std::chrono::seconds{2};
  static constexpr std::uint64_t reviewed_keys = 60;

  std::string words;          // for people; empty: nothing worth telling
  bool keeps_faults = false;  // of the stages before it
  std::vector<sim::Fault> faults{};
  std::vector<NodeId> resumed{};
  NodeId gets_burst{};  // see Clients::begin_burst(); 0: none
  /// It waits for writes_enough new writes that no node of `apart` has got or answered. Then it
  /// lingers.
  bool waits = true;
  Duration wait_max = std::chrono::seconds{9};  // only while it has faults
  bool reviews = false;                         // instead it waits until the latest keys are read
  std::vector<NodeId> apart{};
  Duration linger = std::chrono::milliseconds{250};
};

class Rounds {
 public:
  Rounds(std::uint32_t nodes, bool kills, Random random)
      : nodes_(nodes), kills_(kills), random_(random) {}

  static Stage calm() { return {.words = "all faults end"}; }
  /// After so many rounds they repeat.
  std::size_t kinds() const { return cycle().size(); }
  /// `election` is how long the program took for its last one.
  std::vector<Stage> next(NodeId leader, Duration election);

 private:
  using Nodes = std::vector<NodeId>;
  enum class Kind : std::uint8_t {
    depose,
    pause,
    reinstate,
    race,
    storm,
    odd_partition,
    kill_leader,
    kill_all
  };

  std::vector<Kind> cycle() const;
  std::vector<Stage> faults_of_round(const Nodes& order, Duration election);
  Nodes draw_order(NodeId leader);
  std::vector<Stage> shift_majority(Nodes order, NodeId heir) const;
  std::vector<Stage> pause_leader(const Nodes& order) const;
  std::vector<Stage> race(const Nodes& order, Duration election) const;
  std::vector<Stage> storm(const Nodes& order) const;
  std::vector<Stage> odd_partition(const Nodes& order);
  Stage cut_off(const Nodes& minority, const Nodes& order) const;

  const std::uint32_t nodes_;
  const bool kills_;
  Random random_;
  std::uint64_t played_ = 0;
  NodeId deposed_;  // a leader that was cut off with many entries that nobody committed
};

}  // namespace kv::judge
