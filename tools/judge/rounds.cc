#include "tools/judge/rounds.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "common/core/quorum.h"
#include "tools/judge/clients.h"
#include "tools/judge/names.h"

namespace kv::judge {
namespace {

using sim::FaultKind;
using std::chrono::milliseconds;

constexpr std::uint32_t nodes_with_a_minority_least = 3;
constexpr Duration pause_max = std::chrono::seconds{5};

std::string names_of(std::vector<NodeId> nodes) {
  std::ranges::sort(nodes);
  std::string names;
  for (const NodeId node : nodes) {
    names += (names.empty() ? "" : ", ") + node_name(node);
  }
  return names;
}

std::vector<NodeId> list_of(std::span<const NodeId> nodes) {
  return {nodes.begin(), nodes.end()};
}

std::vector<sim::Fault> faults_for(FaultKind kind, std::span<const NodeId> nodes) {
  std::vector<sim::Fault> faults;
  for (const NodeId node : nodes) {
    faults.push_back({.kind = kind, .who = std::to_string(node.value)});
  }
  return faults;
}

std::vector<Stage> kill_all(std::span<const NodeId> nodes) {
  return {
      {.words = "kill all nodes", .faults = faults_for(FaultKind::crash, nodes), .waits = false}};
}

std::vector<Stage> kill_leader(NodeId leader) {
  return {{.words = "kill the leader " + node_name(leader),
           .faults = faults_for(FaultKind::crash, {&leader, 1}),
           .apart = {leader}}};
}

std::vector<Stage> then_calm(std::vector<Stage> stages) {
  stages.push_back(Rounds::calm());
  return stages;
}

/// It shows what the leader of the moment has in its store.
std::vector<Stage> then_review(std::vector<Stage> stages) {
  stages.push_back({.words = "read the latest keys",
                    .keeps_faults = true,
                    .waits = false,
                    .reviews = true,
                    .linger = {}});
  return stages;
}

}  // namespace

std::vector<Stage> Rounds::next(NodeId leader, Duration election) {
  std::vector<Stage> stages = faults_of_round(draw_order(leader), election);
  if (nodes_ < nodes_with_a_minority_least) {  // nobody can go on
    for (Stage& stage : stages) {
      stage.waits = stage.waits && stage.faults.empty();
    }
  }
  ++played_;
  return stages;
}

/// A slow program gets only the first few rounds.
std::vector<Rounds::Kind> Rounds::cycle() const {
  std::vector kinds{Kind::kill_all, Kind::depose,      Kind::pause, Kind::reinstate,
                    Kind::race,     Kind::kill_leader, Kind::storm, Kind::odd_partition};
  std::erase_if(kinds, [this](Kind kind) {
    const bool is_kill = kind == Kind::kill_all || kind == Kind::kill_leader;
    return is_kill ? !kills_ : kind != Kind::pause && nodes_ < nodes_with_a_minority_least;
  });
  return kinds;
}

/// `depose` leaves a leader with entries that nobody commits. In `pause`, it returns to a cluster
/// that is two leaders further. In `reinstate` it leads again, and shows what its log has now.
std::vector<Stage> Rounds::faults_of_round(const Nodes& order, Duration election) {
  switch (cycle()[played_ % kinds()]) {
    case Kind::depose:
      deposed_ = order.front();
      return shift_majority(order, {});
    case Kind::pause:
      return then_calm(pause_leader(order));
    case Kind::reinstate:
      return then_calm(then_review(shift_majority(order, deposed_)));
    case Kind::race:
      return then_calm(then_review(race(order, election)));
    case Kind::storm:
      return then_calm(then_review(storm(order)));
    case Kind::odd_partition:
      return then_calm(odd_partition(order));
    case Kind::kill_leader:
      return then_review(then_calm(kill_leader(order.front())));
    case Kind::kill_all:
      break;
  }
  return then_review(then_calm(kill_all(order)));
}

/// The leader, then the others.
Rounds::Nodes Rounds::draw_order(NodeId leader) {
  Nodes order{leader};
  for (std::uint32_t node = 1; node <= nodes_; ++node) {
    if (node != leader.value) {
      order.push_back({node});
      std::swap(order.back(), order[random_.between(1, order.size() - 1)]);
    }
  }
  return order;
}

Stage Rounds::cut_off(const Nodes& minority, const Nodes& order) const {
  Nodes others;
  std::ranges::copy_if(order, std::back_inserter(others), [&minority](NodeId node) {
    return std::ranges::count(minority, node) == 0;
  });
  Stage stage{.words = "cut off " + names_of(minority), .apart = minority};
  if (!others.empty()) {
    stage.faults.push_back({.kind = FaultKind::partition, .groups = {minority, others}});
  }
  return stage;
}

/// A minority misses some writes. Then it forms a majority with one node that has them, and the
/// leader is cut off. That node must win. It is `heir`, if that is a follower.
std::vector<Stage> Rounds::shift_majority(Nodes order, NodeId heir) const {
  const std::size_t minority = nodes_ - majority(nodes_);
  if (heir.value != 0 && heir != order.front()) {
    std::swap(order[minority], *std::ranges::find(order, heir));
  }
  Stage first = cut_off(list_of(std::span{order}.last(minority)), order);
  first.linger = {};
  first.wait_max = std::chrono::seconds{4};  // it needs no election
  Stage second = cut_off(list_of(std::span{order}.first(minority)), order);
  second.words += " instead, with the leader " + node_name(order.front());
  second.gets_burst = order.front();
  second.wait_max = std::chrono::seconds{13};  // it may need several
  return {first, second};
}

/// It wakes up alone, with reads in its input that began after another leader's writes.
std::vector<Stage> Rounds::pause_leader(const Nodes& order) const {
  const Nodes leader{order.front()};
  Stage paused = cut_off(leader, order);
  paused.words = "pause the leader " + names_of(leader) + ", and cut it off";
  paused.faults.push_back(faults_for(FaultKind::pause, leader).front());
  paused.linger += Clients::timeout;
  return {paused,
          {.words = "resume " + names_of(leader),
           .keeps_faults = true,
           .resumed = leader,
           .waits = false}};
}

/// Two nodes that don't hear each other wake up with expired timers, and campaign in one term.
std::vector<Stage> Rounds::race(const Nodes& order, Duration election) const {
  const Nodes leader{order.front()};
  const auto followers = std::span{order}.subspan(1);
  Stage alone = cut_off(leader, order);
  alone.words = "cut off the leader " + names_of(leader);
  alone.waits = false;
  alone.linger = milliseconds{30};  // its last messages arrive
  Stage paused{.words = "pause the others",
               .keeps_faults = true,
               .faults = faults_for(FaultKind::pause, followers),
               .waits = false,
               .linger = std::min(2 * election, pause_max)};
  const Nodes rivals = list_of(followers.first(2));
  Stage woken{.words = "resume " + names_of(rivals) + " without a link between them",
              .keeps_faults = true,
              .faults = {{.kind = FaultKind::cut,
                          .who = std::to_string(rivals[0].value),
                          .to = std::to_string(rivals[1].value)}},
              .resumed = rivals,
              .waits = false,
              .linger = milliseconds{20}};
  return {alone,
          paused,
          woken,
          {.words = "resume the rest",
           .keeps_faults = true,
           .resumed = list_of(followers.subspan(2)),
           .apart = leader,
           .linger = milliseconds{500}}};
}

/// Messages of the old leader, and answers to it, arrive long after the election.
std::vector<Stage> Rounds::storm(const Nodes& order) const {
  const sim::NetworkConfig weather{.delay = {milliseconds{1}, milliseconds{30}},
                                   .loss = sim::percent(15),
                                   .late = sim::percent(5),
                                   .late_by = milliseconds{1500}};
  Stage alone = cut_off({order.front()}, order);
  alone.words = "cut off the leader " + node_name(order.front()) + " too";
  alone.keeps_faults = true;
  return {{.words = "lose, delay and reorder messages",
           .faults = {{.kind = FaultKind::storm, .weather = weather}},
           .linger = milliseconds{800}},
          alone};
}

/// A right program may stand still in these, so the stage does not wait.
std::vector<Stage> Rounds::odd_partition(const Nodes& order) {
  const std::string leader = node_name(order.front());
  const std::pair<sim::Shape, std::string> shapes[] = {
      {sim::Shape::ring, "let each node reach only two neighbours"},
      {sim::Shape::bridge, "cut the others into halves that only " + leader + " connects"},
      {sim::Shape::one_way, "let the leader " + leader + " send, but not receive"}};
  const auto& [shape, words] = shapes[random_.below(std::size(shapes))];
  return {{.words = words,
           .faults = {{.kind = FaultKind::partition,
                       .who = std::to_string(order.front().value),
                       .shape = shape}},
           .waits = false,
           .linger = milliseconds{1500}}};
}

}  // namespace kv::judge
