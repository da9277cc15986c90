#include "tools/judge/rounds.h"

#include <algorithm>
#include <initializer_list>
#include <ranges>
#include <utility>

#include "tools/judge/schedules/duels.h"
#include "tools/judge/schedules/schedules.h"

namespace kv::judge {
namespace {

constexpr std::uint32_t nodes_with_a_minority_min = 3;
/// The time of one step of a duel, in which two proposers compete for one key (see duels.h). It is
/// short, so that the duel ends before the program's own timeouts.
constexpr Duration duel_step = std::chrono::milliseconds{20};

}  // namespace

Rounds::Rounds(std::uint32_t nodes, std::vector<Kind> plan, Random random)
    : nodes_(nodes),
      random_(random),
      first_rotation_(random_.below(nodes)),
      plan_(std::move(plan)) {}

/// The rounds that find the most bugs come first, because --seconds may cut the plan short.
Rounds::Rounds(std::uint32_t nodes, bool kills, Random random)
    : Rounds(nodes, std::vector<Kind>{}, random) {
  const std::vector<Kind> parts[] = {
      {Kind::kill_all},
      std::vector(nodes - 1, Kind::minority),  // cuts off the leader once with each follower
      {Kind::pause, Kind::laggards, Kind::shift, Kind::shift, Kind::shift, Kind::shift},
      {Kind::late_acknowledgements, Kind::succession, Kind::rivals, Kind::late_rival},
      {Kind::kill_leader},
      // A program with the bug of the Raft paper's figure 8 applies entries that are later
      // replaced. But the node that leads after the first figure_8 round never applied them, so its
      // answers are right. The next round therefore deposes that leader, so that reads reach a node
      // with a wrong store.
      {Kind::figure_8, Kind::late_appends, Kind::late_votes, Kind::reinstate, Kind::late_forwards},
      {Kind::storm, Kind::figure_8, Kind::shuffle, Kind::race, Kind::odd_partition},
      {Kind::succession}};
  plan_.assign_range(parts | std::views::join);
  std::erase_if(plan_, [nodes, kills](Kind kind) {
    const bool is_kill = kind == Kind::kill_all || kind == Kind::kill_leader;
    return is_kill ? !kills : kind != Kind::pause && nodes < nodes_with_a_minority_min;
  });
}

std::vector<Stage> Rounds::next(NodeId leader, Duration election, bool is_leaderless) {
  const auto is_one_of = [this](std::initializer_list<Kind> some) {
    return std::ranges::contains(some, latest_);
  };
  latest_ = plan_[played_ % kinds()];
  if (is_leaderless && is_one_of({Kind::reinstate, Kind::race})) {
    latest_ = Kind::shuffle;
  } else if (is_leaderless && is_one_of({Kind::succession, Kind::late_rival, Kind::figure_8})) {
    latest_ = Kind::duels;
  }
  std::vector<Stage> stages = stages_of(latest_, leader, election);
  ++played_;
  if (plan_[played_ % kinds()] == Kind::shift) {
    apart_ = stages.back().apart;
  } else {
    apart_.clear();
    const bool reads_itself = stages.back().reviews;
    const bool has_said_so = stages.back().words == calm().words;
    stages.push_back(calm());
    stages.back().words = has_said_so ? "" : stages.back().words;
    // Read the keys back, unless the round has just done so. After the rounds `shift` and
    // `reinstate`, always read them again. These rounds bring back an old leader, whose store is
    // wrong if it has kept uncommitted entries.
    if (!reads_itself || is_one_of({Kind::shift, Kind::reinstate})) {
      stages.push_back(Stage::review());
    }
  }
  // With one or two nodes, no majority survives a fault. So don't wait for writes during one.
  if (nodes_ < nodes_with_a_minority_min) {
    for (Stage& stage : stages) {
      stage.waits = stage.waits && stage.faults.empty();
    }
  }
  return stages;
}

std::vector<Stage> Rounds::stages_of(Kind kind, NodeId leader, Duration election) {
  const Schedules schedules{kind == Kind::minority
                                ? rotated_order(leader, first_rotation_ + times_played(kind))
                                : draw_order(leader),
                            election};
  const Stages stages = stages_of(kind, leader, schedules);
  return has_pre_votes_ ? schedules.with_pre_votes(stages) : stages;
}

/// The judge tries to get a chosen node elected by delivering its vote requests. If the first such
/// attempt fails, those requests may have been pre-votes. So the judge guesses that the program has
/// pre-votes, and drops the guess if the next round (rivals) fails too. Failures in later rounds
/// prove nothing, because a candidate's log may then be behind.
void Rounds::record_failed_choice() {
  if (latest_ == Kind::choice || (latest_ == Kind::succession && times_played(latest_) == 1)) {
    has_pre_votes_ = true;
  } else if (latest_ == Kind::rivals) {
    has_pre_votes_ = false;
  }
}

std::vector<Stage> Rounds::stages_of(Kind kind, NodeId leader, const Schedules& schedules) {
  const std::uint64_t times = times_played(kind);
  switch (kind) {
    case Kind::minority:
      return schedules.minority();
    case Kind::pause:
      return schedules.pause_leader();
    case Kind::laggards:
      return schedules.laggards();
    case Kind::shift:
      return schedules.shift(apart_);
    case Kind::late_appends:
      return schedules.late_appends();
    case Kind::rivals:
      return schedules.rivals();
    case Kind::late_rival:
      return schedules.late_rival();
    case Kind::succession:
      return schedules.succession();
    case Kind::duels:
      return duels(draw_order(leader), duel_step);
    case Kind::late_acknowledgements:
      return schedules.late_acknowledgements();
    case Kind::figure_8:
      return schedules.figure_8(/*pauses_voters=*/times % 2 == 1);
    case Kind::late_votes:
      return schedules.late_votes();
    case Kind::reinstate:
      return schedules.reinstate();
    case Kind::late_forwards:
      return schedules.late_forwards();
    case Kind::shuffle:
      return schedules.shuffle(random_);
    case Kind::race:
      return schedules.race();
    case Kind::storm:
      return schedules.storm();
    case Kind::odd_partition:
      return schedules.odd_partition(first_rotation_ + times);
    case Kind::election:
      return schedules.election();
    case Kind::choice:
      return schedules.choice();
    case Kind::kill_leader:
      return schedules.kill_leader();
    case Kind::kill_all:
      break;
  }
  return schedules.kill_all();
}

std::string_view Rounds::name() const {
  switch (latest_) {
    case Kind::minority:
      return "the leader in a minority, with each follower in turn";
    case Kind::pause:
      return "a paused leader that wakes up alone";
    case Kind::laggards:
      return "a candidate that has missed writes";
    case Kind::shift:
      return "a new majority that shares one node with the last";
    case Kind::late_appends:
      return "late messages of the leader";
    case Kind::rivals:
    case Kind::race:
      return "two candidates at once";
    case Kind::late_rival:
      return "a late campaign in the winner's term";
    case Kind::succession:
      return "writes to the old and the new leader";
    case Kind::duels:
      return "ballots for one key, phase by phase";
    case Kind::late_acknowledgements:
      return "late acknowledgements";
    case Kind::figure_8:
      return "leaders that are cut off right after they send (Raft's figure 8)";
    case Kind::late_votes:
      return "late votes";
    case Kind::reinstate:
      return "a deposed leader that leads again";
    case Kind::late_forwards:
      return "late requests of the followers";
    case Kind::shuffle:
    case Kind::storm:
      return "random loss, delay and reordering";
    case Kind::odd_partition:
      return "a ring, a bridge, or a leader that can only send";
    case Kind::election:
    case Kind::choice:
      return "a new leader";
    case Kind::kill_leader:
    case Kind::kill_all:
      break;
  }
  return "kills and restarts";
}

/// Returns how many rounds of this kind have been played.
std::uint64_t Rounds::times_played(Kind kind) const {
  std::uint64_t times = 0;
  for (std::uint64_t round = 0; round < played_; ++round) {
    times += plan_[round % kinds()] == kind ? 1U : 0U;
  }
  return times;
}

/// Returns the leader, and then the other nodes in a random order. The nodes that are cut off come
/// last.
Rounds::Nodes Rounds::draw_order(NodeId leader) {
  Nodes order{leader};
  for (std::uint32_t node = 1; node <= nodes_; ++node) {
    if (node != leader.value) {
      order.push_back({node});
      std::swap(order.back(), order[random_.between(1, order.size() - 1)]);
    }
  }
  if (std::ranges::contains(apart_, leader)) {  // the latest round has ended early
    apart_.clear();
  }
  std::stable_partition(order.begin(), order.end(),
                        [this](NodeId node) { return !std::ranges::contains(apart_, node); });
  return order;
}

/// Returns the leader, and then the other nodes, rotated by `rotation`. So over several rounds,
/// each of the leader's peers comes first once.
Rounds::Nodes Rounds::rotated_order(NodeId leader, std::uint64_t rotation) const {
  Nodes order{leader};
  for (std::uint32_t i = 0; i + 1 < nodes_; ++i) {
    const auto peer = static_cast<std::uint32_t>((rotation + i) % (nodes_ - 1)) + 1;
    order.push_back({peer < leader.value ? peer : peer + 1});
  }
  return order;
}

}  // namespace kv::judge
