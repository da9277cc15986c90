#include <boost/test/unit_test.hpp>

#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "common/sim/swarm.h"
#include "examples/sixth_protocol/primary_backup_simulation.h"

namespace kv {
namespace {

using example::PrimaryBackup;
using example::PrimaryBackupProtocol;
using example::traits;

sim::Outcome run(const sim::Scenario& scenario, std::uint64_t seed) {
  PrimaryBackupProtocol protocol;
  sim::Simulator simulator{protocol, scenario, seed};
  const sim::Outcome outcome = simulator.run();
  if (outcome.violation) {
    BOOST_ERROR("seed " << seed << ": " << outcome.violation->invariant << ": "
                        << outcome.violation->detail);
  }
  return outcome;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(sim_primary_backup)

BOOST_AUTO_TEST_CASE(the_primary_answers_a_write_only_after_the_backup_has_it) {
  PrimaryBackup primary{example::primary};
  Effects out;
  primary.request(Instant{}, {7}, {.verb = Verb::put, .key = "k", .value = "1"}, out);
  BOOST_TEST(out.records.size() == 1);
  BOOST_TEST(out.answers.empty());
  BOOST_REQUIRE(out.sends.size() == 1);
  BOOST_TEST(out.sends[0].after_records);

  PrimaryBackup backup{example::backup};
  Effects back;
  backup.receive(Instant{}, example::primary, out.sends[0].message, back);
  BOOST_TEST((back.records == out.records));
  out.clear();
  primary.receive(Instant{}, example::backup, back.sends[0].message, out);
  BOOST_REQUIRE(out.answers.size() == 1);
  BOOST_TEST((out.answers[0].request == RequestId{7}));
}

BOOST_AUTO_TEST_CASE(twenty_seeds_pass_despite_lost_messages_crashes_and_partitions) {
  sim::Counts sum;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const auto outcome = run(sim::draw_scenario(traits, seed), seed);
    sum.messages_lost += outcome.counts.messages_lost;
    sum.messages_repeated += outcome.counts.messages_repeated;
    sum.flips_caught += outcome.counts.flips_caught;
    sum.crashes += outcome.counts.crashes;
  }
  BOOST_TEST(sum.messages_lost > 200);
  BOOST_TEST(sum.messages_repeated > 500);
  BOOST_TEST(sum.flips_caught > 50);
  BOOST_TEST(sum.crashes > 5);
}

BOOST_AUTO_TEST_CASE(writes_wait_while_the_link_is_cut_and_are_answered_when_it_heals) {
  const auto scenario = sim::parse_scenario(
      "nodes 2\nload operations=100 timeout=3s patience=5s\n"
      "at 10ms for 1s cut 1 2\n"
      "expect linearizable\nexpect answers within=1s\n");
  const auto outcome = run(std::get<sim::Scenario>(scenario), 1);
  BOOST_TEST(outcome.counts.operations_unknown == 0);
  BOOST_TEST((outcome.ended > Instant{std::chrono::seconds{1}}));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
