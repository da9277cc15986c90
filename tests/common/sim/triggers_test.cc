#include "common/sim/triggers.h"

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "phase4_paxos/sim/sim_protocol.h"
#include "phase5_raft/sim/sim_protocol.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(sim_triggers)

namespace {

/// Records the times of elections, faults and operations, in microseconds.
struct Times final : sim::NoteSink {
  void line(Instant at, NodeId, Level, std::string_view fields) override {
    if (fields.starts_with("event=leader ")) {
      elections.push_back(at.time_since_epoch().count());
    }
  }
  void strikes(Instant at, std::uint32_t, NodeId, bool) override {
    faults.push_back(at.time_since_epoch().count());
  }
  void asks(Instant at, std::uint32_t, NodeId) override {
    operations.push_back(at.time_since_epoch().count());
  }

  std::vector<Duration::rep> elections;
  std::vector<Duration::rep> faults;  // the beginnings and ends of faults
  std::vector<Duration::rep> operations;
};

sim::Outcome play_raft(const std::string& lines, Times* times, Level level = Level::info) {
  const auto parsed = sim::parse_scenario("nodes 3\nload operations=0\nend 3s\n" + lines);
  BOOST_TEST_REQUIRE(std::holds_alternative<sim::Scenario>(parsed));
  const auto protocol = raft::make_simulated_raft(level, false);
  return sim::Simulator{*protocol, std::get<sim::Scenario>(parsed), 1, times}.run();
}

const std::string leader_dies =
    "at 0s when event=leader +50ms until event=leader crash leader\n"
    "at 0s when event=crash then event=leader +5ms ask leader put colour blue\n";

}  // namespace

BOOST_AUTO_TEST_CASE(a_trigger_starts_its_fault_or_operation_after_the_matching_log_line) {
  Times times;
  play_raft(leader_dies, &times);
  BOOST_TEST_REQUIRE(times.elections.size() == 2U);
  BOOST_TEST(times.faults == (std::vector{times.elections[0] + 50'000, times.elections[1] + 1}));
  BOOST_TEST(times.operations == std::vector{times.elections[1] + 5'000});
}

// The second run replaces each trigger by the time at which it fired. The third run keeps the
// triggers, but has no log. All three runs must have the same fingerprint.
BOOST_AUTO_TEST_CASE(triggers_give_the_same_run_as_fixed_times) {
  Times times;
  const std::uint64_t fingerprint = play_raft(leader_dies, &times).fingerprint;
  BOOST_TEST_REQUIRE((times.faults.size() == 2 && times.operations.size() == 1));
  const std::string timed = "at " + std::to_string(times.faults[0]) + "us for " +
                            std::to_string(times.faults[1] - times.faults[0]) +
                            "us crash leader\nat " + std::to_string(times.operations[0]) +
                            "us ask leader put colour blue\n";
  BOOST_TEST(play_raft(timed, nullptr).fingerprint == fingerprint);
  BOOST_TEST(play_raft(leader_dies, nullptr).fingerprint == fingerprint);
}

// No trigger may fire here. The first begins to wait only after the election. The second names an
// event of the debug level. The last one's text occurs only inside a key.
BOOST_AUTO_TEST_CASE(triggers_ignore_early_lines_and_debug_lines_and_quoted_values) {
  const sim::Outcome outcome = play_raft(
      "at 2s when event=leader crash 1\n"
      "at 0s when event=send crash 1\n"
      "at 1s ask 1 quoted get \"a \\\" event=crash b\"\n"
      "at 0s when event=crash ask 1 get colour\n",
      nullptr, Level::debug);
  BOOST_TEST(outcome.counts.faults_skipped == 2U);
  BOOST_TEST(outcome.counts.operations == 1U);
  BOOST_TEST(outcome.counts.operations_left_out == 1U);
}

BOOST_AUTO_TEST_CASE(triggers_work_even_if_the_protocol_logs_little_by_default) {
  const auto parsed = sim::parse_scenario("nodes 3\nload operations=0\nend 3s\n" + leader_dies);
  const auto protocol = paxos::make_simulated_paxos(paxos::simulated_options(), false, false);
  sim::Simulator simulator{*protocol, std::get<sim::Scenario>(parsed), 1};
  BOOST_TEST(simulator.run().counts.crashes == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
