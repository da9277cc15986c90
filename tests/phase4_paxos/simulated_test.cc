// Whole clusters in the simulator: few seeds here, thousands in `make soak`.
#include <set>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "common/sim/swarm.h"
#include "tests/phase4_paxos/paxos_protocol.h"
#include "tests/phase4_paxos/played_scenario.h"

namespace kv::paxos {
BOOST_AUTO_TEST_SUITE(phase4_simulated)

namespace {

sim::Outcome run(const sim::Scenario& scenario, std::uint64_t seed, PaxosOptions options = {},
                 RolesLive roles = RolesLive::together, sim::NoteSink* log = nullptr) {
  PaxosProtocol protocol{options, roles};
  if (log != nullptr) {
    protocol.log_from(Level::info);
  }
  sim::Simulator simulator{protocol, scenario, seed, log};
  const sim::Outcome outcome = simulator.run();
  if (outcome.violation) {
    BOOST_ERROR("seed " << seed << ": " << outcome.violation->invariant << ": "
                        << outcome.violation->detail);
  }
  return outcome;
}

sim::Scenario scenario(const char* text) {
  return std::get<sim::Scenario>(sim::parse_scenario(text));
}

/// The nodes that have taken a snapshot from another one.
struct SnapshotTakers final : sim::NoteSink {
  void line(Instant, NodeId node, Level, std::string_view fields) override {
    if (fields.contains("event=image_taken")) {
      nodes.insert(node.value);
    }
  }

  std::set<std::uint32_t> nodes;
};

}  // namespace

BOOST_AUTO_TEST_CASE(six_seeds_hold_through_all_faults) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    run(sim::draw_scenario(traits(), seed), seed);
  }
}

BOOST_AUTO_TEST_CASE(six_seeds_hold_with_roles_that_hear_each_other_late) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    run(sim::draw_scenario(traits(), seed), seed, {}, RolesLive::apart);
  }
}

// The first leader is elected after about 700 ms. An earlier fault would meet no operation.

BOOST_AUTO_TEST_CASE(while_a_minority_is_down_every_operation_is_answered) {
  const auto outcome = run(scenario("nodes 5\nload operations=300 timeout=2s patience=5s\n"
                                    "at 850ms crash 1\nat 860ms crash 4\n"
                                    "expect linearizable\nexpect answers within=3s\n"),
                           1);
  BOOST_TEST(outcome.counts.operations_unknown == 0U);
}

BOOST_AUTO_TEST_CASE(a_killed_leader_is_followed_by_another_within_a_second) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const auto outcome = run(scenario("nodes 5\nload operations=400\nat 900ms crash leader\n"
                                      "expect linearizable\nexpect answers within=1s\n"),
                             seed);
    BOOST_TEST(outcome.counts.crashes == 1U);
  }
}

BOOST_AUTO_TEST_CASE(acceptors_may_die_and_return_at_any_time) {
  run(scenario("nodes 3\nload clients=4 operations=600\n"
               "at 900ms for 100ms kill acceptor of 1\nat 950ms for 100ms kill acceptor of 2\n"
               "at 1000ms for 100ms kill acceptor of 3\nat 1100ms for 50ms kill all of 1\n"
               "at 1120ms for 50ms kill all of 2\n"
               "expect linearizable\nexpect answers within=2s\n"),
      1);
}

// A role dies every 250 ms, and a process every 1.5 s. A client gives up after 2 s.
BOOST_AUTO_TEST_CASE(no_client_waits_over_two_seconds_while_a_majority_of_acceptors_is_up) {
  constexpr const char* roles[] = {"acceptor", "proposer", "learner"};
  std::string text =
      "nodes 5\nload clients=8 operations=1000 think=20ms..80ms timeout=500ms patience=2s\n"
      "expect linearizable\n";
  for (int i = 0; i < 20; ++i) {
    text += "at " + std::to_string(500 + 250 * i) + "ms for 500ms kill " + roles[i % 3] + " of " +
            std::to_string(i % 5 + 1) + "\n";
  }
  for (int i = 0; i < 3; ++i) {
    text += "at " + std::to_string(800 + 1500 * i) + "ms for 700ms crash leader\n";
  }
  for (std::uint64_t seed = 1; seed <= 2; ++seed) {
    const auto outcome = run(scenario(text.c_str()), seed, {}, RolesLive::apart);
    BOOST_TEST(outcome.counts.crashes > 0U);
    BOOST_TEST(outcome.counts.operations >= 1000U);
    BOOST_TEST(outcome.counts.operations_unknown == 0U);
  }
}

BOOST_AUTO_TEST_CASE(clients_that_ask_again_sooner_than_a_slot_takes_are_answered) {
  BOOST_TEST(holds("tests/scenarios/impatient_clients.scn", 70015077, {}));
}

BOOST_AUTO_TEST_CASE(learners_keep_up_while_messages_are_lost) {
  BOOST_TEST(holds("tests/scenarios/raft_unreliable.scn", 1, {}));
}

BOOST_AUTO_TEST_CASE(without_a_leader_back_off_lets_proposers_that_duel_get_on) {
  PaxosOptions options;
  options.leadership = Leadership::none;
  const auto outcome = run(scenario("nodes 3\nload clients=3 operations=150\n"
                                    "expect linearizable\nexpect answers within=5s\n"),
                           1, options);
  BOOST_TEST(outcome.counts.operations_unknown == 0U);
}

BOOST_AUTO_TEST_CASE(without_a_disk_a_minority_may_die_one_after_the_other) {
  PaxosOptions options;
  options.acceptor = AcceptorMemory::diskless;
  options.watch_durability = false;
  const auto outcome = run(scenario("nodes 5\nload clients=3 operations=400 patience=5s\n"
                                    "at 600ms for 100ms crash 1\nat 1000ms for 100ms crash leader\n"
                                    "expect linearizable\nexpect answers within=3s\n"),
                           1, options);
  BOOST_TEST(outcome.counts.operations_unknown == 0U);
}

BOOST_AUTO_TEST_CASE(who_was_away_too_long_for_the_log_is_sent_a_snapshot) {
  PaxosOptions options;
  options.log_slots_max = 16;
  options.read_log_slots_max = 32;  // or the log is kept for a learner that has asked lately
  SnapshotTakers takers;
  const auto outcome = run(scenario("nodes 3\nload clients=4 operations=1400\n"
                                    "at 900ms for 600ms crash 3\n"
                                    "expect linearizable\nexpect answers within=2s from=3\n"),
                           1, options, RolesLive::together, &takers);
  BOOST_TEST(outcome.counts.crashes == 1U);
  BOOST_TEST(takers.nodes.contains(3));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos
