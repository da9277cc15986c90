#include "tools/judge/grade/tests.h"

#include "common/core/quorum.h"
#include "tools/judge/router.h"

namespace kv::judge {
namespace {

using namespace std::chrono_literals;
using Goal = TestStep::Goal;

/// Returns the largest possible minority of the nodes. The minority begins with `order[index]`, and
/// wraps around at the end of `order`.
Nodes minority_at(const Nodes& order, std::size_t index) {
  Nodes nodes;
  while (nodes.size() < order.size() - majority(order.size())) {
    nodes.push_back(order[index++ % order.size()]);
  }
  return nodes;
}

Stage split_off(const Nodes& group, const Nodes& all) {
  return {.words = "cut off " + names_of(group),
          .faults = {partition_into({group, without(all, group)})},
          .apart = group};
}

Stage take_down(const Nodes& lost, const Nodes& all, bool kills) {
  return {.words = (kills ? "kill " : "cut off ") + names_of(lost),
          .faults = kills ? faults_for(sim::FaultKind::crash, lost)
                          : std::vector{partition_into({without(all, lost)})},
          .apart = lost};
}

/// Returns a stage that keeps the faults of `before`.
Stage unchanged(const Stage& before = {}) {
  return {.keeps_faults = true, .apart = before.apart};
}

TestStep progress_in(Stage stage, Demand demand = {}) {
  return {Goal::progress, std::move(stage), demand};
}

TestStep load_in(Stage stage, Duration least = 200ms, Goal goal = Goal::load) {
  stage.linger = least;
  stage.wait_max = 3 * least;
  return {goal, std::move(stage)};
}

TestRun after_warm_up(std::function<TestSteps(const Nodes&)> steps) {
  return {{progress_in(unchanged(), {.keys = 0}), load_in({.writes = 3})}, std::move(steps)};
}

/// Demands progress right after the fault, and again after some load. The second demand catches a
/// program that stops only once it notices the fault.
TestSteps survive(const Stage& fault) {
  return {progress_in(fault), load_in(unchanged(fault)), progress_in(unchanged(fault))};
}

TestRun lose_one(std::size_t index, bool kills) {
  return after_warm_up(
      [=](const Nodes& order) { return survive(take_down({order[index]}, order, kills)); });
}

/// Takes down one minority after the other, until each node has been down. Each minority gets a run
/// of its own with new processes, so that no node has to come back. Later tests cover nodes that
/// come back after a fault.
std::vector<TestRun> lose_each(std::uint32_t nodes, bool kills) {
  std::vector<TestRun> runs;
  for (std::size_t index = 0; index < nodes; index += nodes - majority(nodes)) {
    runs.push_back(after_warm_up([=](Nodes all) {
      std::ranges::sort(all);
      return survive(take_down(minority_at(all, index), all, kills));
    }));
  }
  return runs;
}

TestSteps majority_continues(const Nodes& order) {
  return survive(split_off(minority_at(order, 0), order));
}

/// Both sides of a partition get load, and each is asked to read the writes that the other side has
/// received.
TestSteps minority_waits(const Nodes& order) {
  const Stage split = split_off(minority_at(order, 0), order);
  return {load_in(split, 100ms, Goal::load_all), progress_in(unchanged(split)),
          load_in(unchanged(split), 1500ms, Goal::load_all), progress_in(unchanged(split))};
}

/// Tests that nodes catch up after a partition. A minority misses writes, and the partition heals.
/// Then two further partitions follow, whose majorities need nodes of the former minority. In the
/// last majority, every node has missed some writes.
TestSteps healed(const Nodes& order) {
  const Stage split = split_off(minority_at(order, majority(order.size())), order);
  Stage last = split_off(minority_at(order, 0), order);
  last.words += " instead";
  return joined(survive(split),
                {progress_in(Stage::calm()),
                 progress_in(split_off(minority_at(order, 1), order), {.few_can_win = true}),
                 progress_in(last, {.few_can_win = true})});
}

TestSteps lossy_network(const Nodes&) {
  const sim::Fault loss{.kind = sim::FaultKind::storm,
                        .weather = {.delay = Router::calm.delay, .loss = sim::percent(10)}};
  return {load_in({.words = "lose a tenth of the nodes' messages", .faults = {loss}}, 1500ms),
          progress_in(unchanged(), {.keys = 1}), progress_in(Stage::calm())};
}

/// Kills and restarts the leader, and then cuts off the other nodes that have the latest writes. So
/// those writes survive only if the restarted node has stored them.
TestSteps restart_one(const Nodes& order) {
  const Stage before = split_off(minority_at(order, majority(order.size())), order);
  Stage kill = take_down({order[0]}, order, /*kills=*/true);
  kill.keeps_faults = true;
  Stage after = split_off(minority_at(order, 1), order);
  after.words = "restart " + node_name(order[0]) + ", and " + after.words + " instead";
  return {progress_in(before), load_in(unchanged(before)), load_in(kill, 20ms),
          progress_in(after, {.few_can_win = true}), progress_in(Stage::calm())};
}

/// Restarts all nodes twice, because a node must also keep the data that it has recovered.
TestSteps restart_all(const Nodes& order) {
  const TestSteps once{load_in(unchanged(), 500ms),
                       load_in(take_down(order, order, /*kills=*/true), 20ms),
                       progress_in({.words = "restart all nodes"})};
  return joined(once, once);
}

GradedTest round_test(std::string_view name, std::string_view finds,
                      std::vector<Rounds::Kind> preparation, std::vector<Rounds::Kind> rounds,
                      TestRun::Needs needs = {}) {
  TestRun run = after_warm_up([](const Nodes&) {
    return TestSteps{{Goal::rounds}, progress_in({.words = "end all faults"})};
  });
  run.preparation = std::move(preparation);
  run.rounds = std::move(rounds);
  run.needs = needs;
  return {name, "the program worked again after the faults", finds, {std::move(run)}};
}

std::vector<GradedTest> round_tests(std::uint32_t nodes) {
  using Kind = Rounds::Kind;
  using Needs = TestRun::Needs;
  const std::vector timed{Kind::election};
  const std::vector chosen{Kind::election, Kind::choice};
  return {
      round_test("leader-in-minority", "a commit without a majority", {},
                 std::vector(nodes - 1, Kind::minority)),
      round_test("paused-leader", "a deposed leader that reads from its own store", {},
                 {Kind::pause}),
      round_test("stale-candidate", "a vote for a shorter log, or an election without a majority",
                 timed, {Kind::laggards}),
      round_test("shifting-majority",
                 "a new leader that does not repair logs, or ignores accepted values", timed,
                 std::vector(4, Kind::shift)),
      round_test("late-acks", "an old acknowledgement that is counted for later entries", {},
                 {Kind::late_acknowledgements}),
      round_test("old-and-new-leader", "a follower that obeys an old leader", chosen,
                 {Kind::succession}, Needs::leader),
      round_test("two-candidates", "two votes in one term, or equal ballots", chosen,
                 {Kind::rivals, Kind::race}),
      round_test("late-campaign", "a vote that is forgotten within its term", chosen,
                 {Kind::late_rival}, Needs::leader),
      // A program with the bug of the Raft paper's figure 8 applies entries that are later
      // replaced. But the node that leads after the first figure_8 round never applied them, so its
      // answers are right. The next round therefore deposes that leader, so that reads reach a node
      // with a wrong store.
      round_test("figure-8", "an entry of an earlier term that is committed by counting replicas",
                 chosen, {Kind::figure_8, Kind::election, Kind::figure_8}, Needs::leader),
      round_test("late-appends", "a follower that truncates its log for an old message", timed,
                 {Kind::late_appends}),
      round_test("late-votes", "a vote or promise that counts in a later campaign", chosen,
                 {Kind::late_votes}),
      round_test("leader-returns",
                 "a leader that trusts acknowledgements or state of its earlier term", chosen,
                 {Kind::reinstate}, Needs::leader),
      round_test("late-forwards", "a forwarded request that is applied twice, or after its refusal",
                 {}, {Kind::late_forwards}),
      round_test("random-faults", "an old message that counts as new", {},
                 {Kind::shuffle, Kind::storm}),
      round_test("odd-partitions", "a majority that is counted wrongly", {},
                 std::vector(3, Kind::odd_partition)),
      round_test("crossed-ballots", "an ignored promise, or a read that does not write back", {},
                 joined(std::vector(4, Kind::duels), {Kind::shuffle}), Needs::no_leader)};
}

}  // namespace

std::vector<Rounds::Kind> TestRun::plan() const {
  std::vector<Rounds::Kind> all = preparation;
  for (std::size_t pass = 0; pass < passes_max; ++pass) {
    all = joined(std::move(all), rounds);
  }
  return all;
}

std::vector<GradedTest> graded_tests(std::uint32_t nodes, bool kills) {
  const TestRun one{TestSteps(3, progress_in(unchanged(), {.is_alone = true, .swaps = true}))};
  const TestRun many{{progress_in(unchanged()), load_in(unchanged(), 2s),
                      progress_in(unchanged(), {.swaps = true})}};
  TestRun waits = after_warm_up(minority_waits);
  waits.forbids_minority_writes = true;
  const std::vector<GradedTest> tests =
      joined<GradedTest>({{"one-client",
                           "one client's write, cas and read succeeded",
                           "a write, cas or read that fails without any fault",
                           {one}},
                          {"many-clients",
                           "concurrent requests succeeded",
                           "nodes that disagree about the order of concurrent requests",
                           {many}},
                          {"follower-down",
                           "the others wrote, and read earlier writes",
                           "a write that waits for all nodes",
                           {lose_one(nodes - 1, kills)}},
                          {"leader-down",
                           "the others wrote, and read earlier writes",
                           "followers that elect no new leader, or lack its writes",
                           {lose_one(0, kills)}},
                          {"any-minority-down", "the others worked without each node",
                           "a node without which the others can't work", lose_each(nodes, kills)},
                          {"majority-continues",
                           "the larger side worked",
                           "a majority that stops in a partition",
                           {after_warm_up(majority_continues)}},
                          {"minority-waits",
                           "the smaller side acknowledged no write, and gave no wrong answer",
                           "a minority that answers reads or writes",
                           {waits}},
                          {"healed",
                           "majorities with the former minority worked",
                           "a node that does not catch up after a partition",
                           {after_warm_up(healed)}},
                          {"lossy-network",
                           "requests succeeded despite the loss",
                           "a lost message that is never sent again",
                           {after_warm_up(lossy_network)}}},
                         round_tests(nodes));
  const std::vector<GradedTest> restarts{{"restart-one",
                                          "no acknowledged write was lost",
                                          "an acknowledged write that one node has not stored",
                                          {after_warm_up(restart_one)}},
                                         {"restart-all",
                                          "no acknowledged write was lost",
                                          "a log, term or vote that does not survive a restart",
                                          {after_warm_up(restart_all)}}};
  return kills ? joined(tests, restarts) : tests;
}

}  // namespace kv::judge
