#include "common/sim/simulator.h"

#include <map>
#include <memory>
#include <set>
#include <stdexcept>

#include <boost/test/unit_test.hpp>

#include "common/sim/journaling_protocol.h"
#include "common/sim/note_files.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/swarm.h"
#include "phase5_raft/sim/sim_protocol.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(sim_simulator)

namespace {

using sim::Scenario;
using std::chrono::milliseconds;

struct Notes final : sim::NoteSink {
  void line(Instant at, NodeId node, Level level, std::string_view fields) override {
    sim::append_virtual_time(text, at);
    text.append(name_of(level)).append(std::to_string(node.value)).append(fields).append("\n");
  }
  bool contain(std::string_view words) const { return text.contains(words); }
  std::string text;
};

Scenario scenario_of(std::string_view text) {
  auto parsed = sim::parse_scenario(text);
  const auto* error = std::get_if<sim::ScenarioError>(&parsed);
  BOOST_REQUIRE_MESSAGE(error == nullptr, (error != nullptr ? error->why : ""));
  return std::get<Scenario>(parsed);
}

sim::Outcome run(const Scenario& scenario, std::uint64_t seed, sim::NoteSink* notes = nullptr) {
  sim::JournalingProtocol protocol;
  sim::Simulator simulator{protocol, scenario, seed, notes};
  const sim::Outcome outcome = simulator.run();
  const std::string broken =
      outcome.violation ? outcome.violation->invariant + ": " + outcome.violation->detail : "";
  BOOST_TEST(broken == "", "seed " << seed << ": " << broken);
  return outcome;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_simulator_keeps_its_own_copy_of_the_scenario) {
  auto scenario =
      std::make_unique<Scenario>(sim::draw_scenario(sim::JournalingProtocol::traits(), 1));
  const auto expected = run(*scenario, 1).fingerprint;
  sim::JournalingProtocol protocol;
  sim::Simulator simulator{protocol, *scenario, 1};
  scenario.reset();
  BOOST_TEST(simulator.run().fingerprint == expected);
}

BOOST_AUTO_TEST_CASE(the_same_seed_gives_the_same_fingerprint_counts_and_log) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    const Scenario scenario = sim::draw_scenario(sim::JournalingProtocol::traits(), seed);
    Notes first;
    Notes second;
    const auto one = run(scenario, seed, &first);
    const auto other = run(scenario, seed, &second);
    BOOST_TEST(one.fingerprint == other.fingerprint);
    BOOST_TEST((one.counts == other.counts));
    BOOST_TEST(first.text == second.text);
    BOOST_TEST(run(scenario, seed + 1).fingerprint != one.fingerprint);
  }
}

BOOST_AUTO_TEST_CASE(a_simulator_accepts_a_temporary_scenario) {
  sim::JournalingProtocol protocol;
  sim::Simulator simulator{protocol, scenario_of("at 5ms for 5ms crash 1\nexpect linearizable"), 1};
  BOOST_TEST(!simulator.run().violation.has_value());
  BOOST_TEST(simulator.counts().crashes == 1U);
}

BOOST_AUTO_TEST_CASE(a_permanent_fault_during_startup_does_not_cancel_client_operations) {
  const auto protocol = raft::make_simulated_raft(Level::error, false);
  sim::Simulator simulator{*protocol,
                           scenario_of("nodes 3\nload operations=50\nat 5ms disk 2 slow"), 1};
  simulator.run();
  BOOST_TEST(simulator.counts().operations_left_out == 0U);
}

BOOST_AUTO_TEST_CASE(adding_events_during_a_run_equals_listing_them_in_the_scenario) {
  const Scenario whole = scenario_of(
      "load clients=2 operations=100000\nat 20ms for 30ms crash 1\nat 25ms ask 1 put a b\n"
      "at 80ms ask 1 get a\nat 90ms for 5ms pause 1\nend 200ms\nexpect linearizable");
  Scenario before = whole;
  before.faults.clear();
  before.asked.clear();

  sim::JournalingProtocol protocol;
  sim::Simulator simulator{protocol, before, 4};
  sim::Fault crash = whole.faults[0];
  crash.lasts.reset();
  simulator.run_until(Instant{} + milliseconds{19});
  const std::uint32_t number = simulator.add(crash);
  simulator.run_until(Instant{} + milliseconds{24});
  simulator.add(whole.asked[0]);
  simulator.run_until(Instant{} + milliseconds{49});
  simulator.end(number, milliseconds{50});
  simulator.add(whole.asked[1]);
  simulator.add(whole.faults[1]);
  BOOST_TEST(simulator.run().fingerprint == run(whole, 4).fingerprint);
  BOOST_TEST(run(before, 4).fingerprint != run(whole, 4).fingerprint);
}

BOOST_AUTO_TEST_CASE(an_ask_line_runs_its_operation_once_at_the_given_time) {
  sim::JournalingProtocol protocol;
  sim::Simulator simulator{protocol,
                           scenario_of("load operations=0\nat 20ms ask 1 put colour blue\n"
                                       "at 40ms ask 1 get colour\nend 60ms"),
                           1};
  BOOST_TEST(!simulator.run().violation.has_value());
  const std::vector<checker::Operation>& history = simulator.history();
  BOOST_TEST_REQUIRE(history.size() == 2U);
  BOOST_TEST((history[0].call == Instant{} + milliseconds{20}));
  BOOST_TEST((history[0].result == Status::ok));
  BOOST_TEST(history[1].value == "blue");
}

BOOST_AUTO_TEST_CASE(logging_a_run_does_not_change_its_fingerprint) {
  const Scenario scenario = sim::draw_scenario(sim::JournalingProtocol::traits(), 3);
  Notes notes;
  BOOST_TEST(run(scenario, 3, &notes).fingerprint == run(scenario, 3).fingerprint);
}

BOOST_AUTO_TEST_CASE(sixty_seeds_pass_and_include_crashes_torn_writes_and_refused_starts) {
  sim::Counts sum;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    const auto outcome = run(sim::draw_scenario(sim::JournalingProtocol::traits(), seed), seed);
    sum.crashes += outcome.counts.crashes;
    sum.torn_tails += outcome.counts.torn_tails;
    sum.snapshots += outcome.counts.snapshots;
    sum.refused_starts += outcome.counts.refused_starts;
    sum.operations_unknown += outcome.counts.operations_unknown;
    sum.histories_not_judged += outcome.counts.histories_not_judged;
  }
  BOOST_TEST(sum.crashes > 50);
  BOOST_TEST(sum.torn_tails > 5);
  BOOST_TEST(sum.snapshots > 100);
  BOOST_TEST(sum.refused_starts > 2);
  BOOST_TEST(sum.operations_unknown > 10);
  BOOST_TEST(sum.histories_not_judged == 0);
}

BOOST_AUTO_TEST_CASE(a_process_can_die_at_every_crash_point) {
  for (std::size_t i = 0; i <= static_cast<std::size_t>(last_of(sim::CrashPoint{})); ++i) {
    const auto point = static_cast<sim::CrashPoint>(i);
    Scenario scenario = scenario_of(
        "nodes 1\nload operations=600 think=0s..1ms value_bytes=100\n"
        "disk snapshot_after=20000 segment_bytes=8192\n"
        "expect answers within=1s\n");
    scenario.faults.push_back(
        {.at = milliseconds{50}, .lasts = milliseconds{100}, .who = "1", .point = point});
    if (point == sim::CrashPoint::during_recovery) {  // this crash point needs a recovery
      scenario.faults.push_back({.at = milliseconds{60}, .lasts = milliseconds{20}, .who = "1"});
      scenario.faults.push_back({.at = milliseconds{200}, .lasts = milliseconds{20}, .who = "1"});
    }
    Notes notes;
    run(scenario, 1, &notes);
    BOOST_TEST(notes.contain("event=crash point=" + std::string{name_of(point)}),
               name_of(point) << " did not happen");
  }
}

BOOST_AUTO_TEST_CASE(a_full_disk_refuses_writes_and_serves_reads_until_space_returns) {
  const Scenario scenario = scenario_of(
      "nodes 1\nload operations=2000 clients=2 gets=1 puts=1 deletes=0 swaps=0 patience=20ms\n"
      // Small segments, so that the full disk refuses writes within 10 ms.
      "disk segment_bytes=16384\n"
      "at 50ms for 200ms disk 1 full\n"
      "expect answers within=100ms\n");
  sim::JournalingProtocol protocol;
  sim::Simulator simulator{protocol, scenario, 1};
  simulator.run();
  int reads = 0;
  int refused = 0;
  for (const checker::Operation& operation : simulator.history()) {
    if (operation.call > Instant{milliseconds{60}} && operation.call < Instant{milliseconds{220}}) {
      reads += operation.verb == Verb::get && operation.result != Status::unavailable ? 1 : 0;
      refused += operation.verb == Verb::put && operation.result == Status::unavailable ? 1 : 0;
      BOOST_TEST((operation.verb == Verb::get || operation.result != Status::ok));
    }
  }
  BOOST_TEST(reads > 5);
  BOOST_TEST(refused > 5);
}

// The disk becomes read-only while the node runs. The node then crashes, and its start is refused
// until the disk is writable again.
BOOST_AUTO_TEST_CASE(a_node_waits_until_its_read_only_disk_is_writable) {
  Notes notes;
  run(scenario_of("nodes 1\nload operations=600\nat 50ms for 200ms disk 1 read_only\n"
                  "at 100ms for 10ms crash 1\nexpect linearizable\nexpect answers within=100ms\n"),
      1, &notes);
  BOOST_TEST(notes.contain("event=disk_full why=\"the disk cannot be written: Read-only"));
  BOOST_TEST(notes.contain("event=refused"));
}

BOOST_AUTO_TEST_CASE(the_host_times_out_a_write_that_the_replica_does_not_answer) {
  sim::JournalingProtocol protocol;
  sim::Simulator simulator{protocol,
                           scenario_of("load operations=0\nhost timeout=50ms requests=1\n"
                                       "at 10ms disk 1 hung\nat 20ms ask 1 put a 1\n"
                                       "at 30ms ask 1 put b 2\nend 200ms"),
                           1};
  BOOST_TEST(!simulator.run().violation.has_value());
  const std::vector<checker::Operation>& history = simulator.history();
  BOOST_TEST_REQUIRE(history.size() == 2U);
  BOOST_TEST((history[0].result == Status::unknown));
  BOOST_TEST((history[0].returned > Instant{milliseconds{70}}));
  BOOST_TEST((history[0].returned < Instant{milliseconds{71}}));
  // The host takes only one request at a time, and the first request is still open.
  BOOST_TEST((history[1].result == Status::unavailable));
}

BOOST_AUTO_TEST_CASE(the_history_records_a_batch_as_one_operation_for_each_key) {
  const Scenario scenario = scenario_of(
      "nodes 1\nload operations=200 clients=2 keys=3 gets=1 puts=1 deletes=0 swaps=0 "
      "batches=100%\n"
      "expect linearizable\nexpect answers within=1s\n");
  sim::JournalingProtocol protocol;
  sim::Simulator simulator{protocol, scenario, 1};
  BOOST_TEST(!simulator.run().violation);
  // For each written value, the keys that got it.
  std::map<std::string, std::set<std::string>> keys;
  std::size_t guarded = 0;
  for (const checker::Operation& operation : simulator.history()) {
    if (operation.verb != Verb::get) {
      keys[operation.value].insert(operation.key);
      guarded += operation.verb == Verb::compare_and_set ? 1 : 0;
    }
  }
  BOOST_TEST(keys.size() > 50);
  BOOST_TEST(guarded > 5);
  for (const auto& [value, together] : keys) {
    BOOST_TEST(together.size() >= 2);
  }
}

BOOST_AUTO_TEST_CASE(writes_wait_for_a_hung_disk_and_are_all_answered_when_it_recovers) {
  const auto outcome = run(scenario_of("nodes 1\nload operations=300 patience=5s timeout=5s\n"
                                       "at 50ms for 1s disk 1 hung\n"
                                       "expect linearizable\nexpect answers within=1s\n"),
                           1);
  BOOST_TEST(outcome.counts.operations_unknown == 0);
  BOOST_TEST((outcome.ended > Instant{milliseconds{1050}}));
}

BOOST_AUTO_TEST_CASE(a_disk_rollback_returns_to_the_state_of_the_previous_boot) {
  const Scenario scenario = scenario_of(
      "nodes 1\nload operations=300 clients=1 gets=0 puts=1 deletes=0 swaps=0 keys=1 timeout=20ms\n"
      "at 100ms for 1ms crash 1\nat 250ms for 1ms crash 1 disk=older\n");
  sim::JournalingProtocol protocol;
  sim::Simulator simulator{protocol, scenario, 1};
  // The count of applied records before the first crash, before the second crash, and after it.
  std::vector<std::uint64_t> applied;
  for (const milliseconds at : {milliseconds{99}, milliseconds{249}, milliseconds{252}}) {
    simulator.run_until(Instant{at});
    const auto* replica = dynamic_cast<const sim::JournalingReplica*>(simulator.replica({1}));
    BOOST_REQUIRE(replica != nullptr);
    applied.push_back(replica->applied());
  }
  BOOST_TEST(applied[1] > applied[0] + 10);
  BOOST_TEST(applied[2] < applied[0] + 10);
  BOOST_TEST(applied[2] > 0U);
}

BOOST_AUTO_TEST_CASE(a_paused_node_queues_its_requests_and_loses_none) {
  const auto outcome = run(scenario_of("nodes 1\nload operations=300 patience=5s timeout=5s\n"
                                       "at 20ms for 700ms pause 1\n"
                                       "expect answers within=1s\n"),
                           1);
  BOOST_TEST(outcome.counts.operations_unknown == 0);
  BOOST_TEST(outcome.counts.requests == outcome.counts.operations);
}

BOOST_AUTO_TEST_CASE(a_run_that_expects_answers_fails_if_its_only_node_never_returns) {
  sim::JournalingProtocol protocol;
  struct Optimist final : sim::Protocol {
    std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
      return inner.make(self, nodes, seed);
    }
    std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                        NodeId stepped) override {
      return inner.check(replicas, stepped);
    }
    bool serves_with(std::uint32_t, std::uint32_t) const override { return true; }
    sim::JournalingProtocol inner;
  } optimist;
  const Scenario scenario = scenario_of("nodes 1\nat 20ms crash 1\nexpect answers within=1s\n");
  sim::Simulator simulator{optimist, scenario, 1};
  const auto outcome = simulator.run();
  BOOST_REQUIRE(outcome.violation.has_value());
  BOOST_TEST(outcome.violation->invariant == "every_client_is_answered_after_the_last_fault");
}

BOOST_AUTO_TEST_CASE(virtual_time_is_formatted_as_a_utc_timestamp_from_the_year_2000) {
  std::string line;
  sim::append_virtual_time(line, Instant{Duration{1'234'567}});
  BOOST_TEST(line == "2000-01-01T00:00:01.234567Z");
  line.clear();
  sim::append_virtual_time(line, Instant{std::chrono::hours{24 * 59 + 23}});
  BOOST_TEST(line == "2000-02-29T23:00:00.000000Z");
}

BOOST_AUTO_TEST_CASE(a_fault_on_a_nonexistent_node_throws_only_when_it_begins) {
  Scenario scenario{.nodes = 1, .faults = {{.at = milliseconds{900}, .who = "3"}}};
  scenario.ends = milliseconds{500};
  BOOST_TEST(run(scenario, 1).counts.faults_skipped == 1U);

  scenario.faults = {{.who = "3"}};
  scenario.faults[0].when.lines = {{"event=fault_begins"}};
  BOOST_TEST(run(scenario, 1).counts.faults_skipped == 1U);
  scenario.faults.push_back({.at = milliseconds{1}, .who = "1"});
  BOOST_CHECK_THROW(run(scenario, 1), std::invalid_argument);
}

// A refused call of add() must also leave the run unchanged.
BOOST_AUTO_TEST_CASE(invalid_scenarios_and_invalid_added_events_throw) {
  BOOST_CHECK_THROW(run({.nodes = 0}, 1), std::invalid_argument);
  BOOST_CHECK_THROW(run({.faults = {{.at = milliseconds{-1}, .who = "1"}}}, 1),
                    std::invalid_argument);
  BOOST_CHECK_THROW(run({.faults = {{.lasts = Duration::max(), .who = "1"}}}, 1),
                    std::invalid_argument);
  BOOST_CHECK_THROW(run({.nodes = 2, .faults = {{.who = "3"}}}, 1), std::invalid_argument);
  BOOST_CHECK_THROW(run({.nodes = 1, .expect = {.answers_from = {NodeId{3}}}}, 1),
                    std::invalid_argument);

  sim::JournalingProtocol protocol;
  sim::Simulator simulator{protocol, {}, 1};
  simulator.run_until(Instant{milliseconds{100}});
  BOOST_CHECK_THROW(simulator.add(sim::Fault{.who = "1"}), std::invalid_argument);
  BOOST_CHECK_THROW(simulator.add(sim::Asked{.who = "1", .key = "k"}), std::invalid_argument);
  const Duration later = milliseconds{200};
  const sim::Fault cut_to_nobody{.kind = sim::FaultKind::cut, .at = later, .who = "1", .to = "9"};
  BOOST_CHECK_THROW(simulator.add(cut_to_nobody), std::invalid_argument);
  BOOST_CHECK_THROW(simulator.add(sim::Asked{.at = later, .who = "9", .key = "k"}),
                    std::invalid_argument);
  BOOST_TEST(simulator.run().fingerprint == run({}, 1).fingerprint);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
