// Tests the simulated operator, the events after which a cluster need not recover (excuses), and
// the coverage that many runs must reach.
#include <string>
#include <variant>

#include <boost/test/unit_test.hpp>

#include "common/sim/coverage.h"
#include "common/sim/operator/operator_habits.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "phase5_raft/sim/sim_protocol.h"

BOOST_AUTO_TEST_SUITE(sim_operator)

namespace {

using namespace kv;

struct OperatedRun {
  sim::Outcome outcome;
  sim::Marks marks;
};

/// Runs a Raft cluster of three nodes with these faults, and with an operator who keeps three
/// members.
OperatedRun run_operated(const std::string& faults) {
  std::uint64_t seed = 1;
  while (sim::draw_habits(3, seed).members_min < 3 || sim::draw_habits(3, seed).founders < 3) {
    ++seed;
  }
  const auto parsed =
      sim::parse_scenario("nodes 3\nload clients=1 operations=10 keys=1\n" + faults +
                          "expect linearizable\nexpect answers within=10s\n");
  const auto* const scenario = std::get_if<sim::Scenario>(&parsed);
  BOOST_REQUIRE(scenario != nullptr);
  const auto protocol = raft::make_simulated_raft(Level::info, true);
  sim::Simulator simulator{*protocol, *scenario, seed};
  return {.outcome = simulator.run(), .marks = simulator.marks()};
}

const sim::ProtocolTraits counted_traits{
    .name = "counted",
    .members_change = true,
    .branches = {{"full", "too many"}, {"image", "event=image;"}}};

}  // namespace

// The disks of nodes 1 and 2 are wiped. Node 3 crashes for good, which counts as a dead machine, so
// its disk is lost too.
BOOST_AUTO_TEST_CASE(the_cluster_survives_losing_its_three_disks_one_at_a_time) {
  const OperatedRun run = run_operated(
      "at 1s for 100ms crash 1 disk=wiped\nat 5s for 100ms crash 2 disk=wiped\nat 9s crash 3\n");
  BOOST_TEST(!run.outcome.violation.has_value());
  BOOST_TEST(name_of(run.outcome.excuse) == "none");
  BOOST_TEST(run.marks.contains("event=disk_wiped;"));
}

BOOST_AUTO_TEST_CASE(the_cluster_need_not_recover_if_a_majority_loses_its_disks_at_once) {
  const OperatedRun run =
      run_operated("at 1s for 100ms crash 1 disk=wiped\nat 1s for 100ms crash 2 disk=wiped\n");
  BOOST_TEST(!run.outcome.violation.has_value());
  BOOST_TEST(name_of(run.outcome.excuse) == "disks_lost");
}

BOOST_AUTO_TEST_CASE(a_run_fails_if_the_cluster_stays_stuck_although_no_disk_was_lost) {
  const OperatedRun run = run_operated("at 1s cut 1 2\nat 1s cut 1 3\nat 1s cut 2 3\n");
  BOOST_TEST(run.outcome.violation.value_or(sim::Violation{}).invariant ==
             "every_member_answers_after_the_repair");
}

// A run whose faults are too severe for a recovery is counted as excused. Such a run can't show
// that the cluster makes progress, so such runs must be rare.
BOOST_AUTO_TEST_CASE(coverage_allows_unrecoverable_faults_in_at_most_5_percent_of_runs) {
  sim::Coverage coverage{counted_traits};
  for (int run = 0; run < 1000; ++run) {
    coverage.add(run < 50 ? sim::Excuse::disks_lost : sim::Excuse::none, 0);
    BOOST_REQUIRE(coverage.shortfall(false).empty());
  }
  coverage.add(sim::Excuse::second_founding, 0);
  BOOST_TEST(coverage.shortfall(false).starts_with("too few runs test that the cluster recovers"));
  BOOST_TEST(coverage.text().starts_with(
      "excused: 51 of 1001 runs; disks_lost=50 forced_removal=0 second_founding=1\n"));
}

BOOST_AUTO_TEST_CASE(coverage_names_each_branch_that_no_run_has_reached) {
  sim::Coverage coverage{counted_traits};
  coverage.add(sim::Excuse::none, sim::branches_reached(counted_traits.branches,
                                                        {"too many wait;", "event=image_taken;"}));
  BOOST_TEST(coverage.text().ends_with("runs that reached: full=1 image=0\n"));
  BOOST_TEST(coverage.shortfall(true) == "never reached: image\n");
  BOOST_TEST(coverage.shortfall(false).empty());
}

BOOST_AUTO_TEST_SUITE_END()
