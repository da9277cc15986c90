// All three protocols in the simulator, on links that are narrow or have long round trips.
#include <memory>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "phase3_2pc/sim/sim_protocol.h"
#include "phase4_paxos/sim/sim_protocol.h"
#include "phase5_raft/sim/sim_protocol.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(quintet_slow_links)

namespace {

std::unique_ptr<sim::Protocol> protocol_of_phase(int phase) {
  if (phase == 3) {
    return two_phase::make_simulated_two_phase({}, false);
  }
  return phase == 4 ? paxos::make_simulated_paxos({}, false, false)
                    : raft::make_simulated_raft(Level::info, false);
}

/// Plays `events` with three nodes, on links that keep the order.
struct SlowRun final : sim::NoteSink {
  SlowRun(int phase, const std::string& events) {
    const auto protocol = protocol_of_phase(phase);
    const auto scenario = std::get<sim::Scenario>(sim::parse_scenario(
        "nodes 3\nnetwork delay=500us\nload clients=1 operations=1\nexpect linearizable\n" +
        events));
    sim::Simulator simulator{*protocol, scenario, 1, this};
    BOOST_TEST(!simulator.run().violation.has_value());
    const checker::Operation& last = simulator.history().back();
    last_result = last.key == "long" ? last.result : Status::unknown;  // otherwise nobody was asked
  }

  void line(Instant at, NodeId, Level, std::string_view fields) override {
    if (fields.contains("event=leader ")) {
      elections.push_back(at.time_since_epoch());
    }
  }
  void departs(const sim::Departure& departure) override {
    long_messages += departure.message.size() > 100'000 ? 1 : 0;
  }

  std::vector<Duration> elections;
  int long_messages = 0;
  Status last_result = Status::unknown;
};

/// The same fault on all three links.
std::string all_links(const std::string& when, const std::string& settings) {
  std::string text;
  for (const char* const link : {" slow 1 2 ", " slow 1 3 ", " slow 2 3 "}) {
    text.append(when).append(link).append(settings).append("\n");
  }
  return text;
}

void check_long_write(int phase, const std::string& per_kib, const std::string& write) {
  BOOST_TEST_CONTEXT("phase " << phase << ", " << per_kib << " for each KiB") {
    const SlowRun run{phase, all_links("at 0s", "per_kib=" + per_kib) + "at 2s ask " + write +
                                 "\nat 15s ask 3 get long\nend 18s\n"};
    BOOST_TEST((run.last_result == Status::ok));
    BOOST_TEST(run.long_messages <= 3);  // to the leader or the key's home, and to the two others
    BOOST_TEST((run.elections.empty() || run.elections.back() < std::chrono::seconds{2}));
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_long_write_crosses_each_narrow_link_once_and_causes_no_election) {
  for (const int phase : {3, 4, 5}) {
    check_long_write(phase, "200us", "1 put long v bytes=5230000");
    check_long_write(phase, "1ms", "2 put long v bytes=5230000");
    check_long_write(phase, "8ms", "3 put long v bytes=500000");
  }
}

BOOST_AUTO_TEST_CASE(a_long_prepare_is_not_refused_while_it_arrives_on_the_narrowest_link) {
  const SlowRun run{3,
                    "at 0s slow 1 3 per_kib=4ms\nat 0s slow 2 3 per_kib=4ms\n"
                    "at 2s ask 1 put long v bytes=1000000\nat 12s ask 3 get long\nend 15s\n"};
  BOOST_TEST((run.last_result == Status::ok));
}

BOOST_AUTO_TEST_CASE(election_timeouts_grow_until_a_leader_works_and_then_are_normal_again) {
  for (const int phase : {4, 5}) {
    BOOST_TEST_CONTEXT("phase " << phase) {
      const std::string events = all_links("at 2s for 38s", "delay=300ms") +
                                 "at 2s for 1s crash leader\nat 30s ask leader put long v\n";
      BOOST_TEST((SlowRun{phase, events + "end 39s\n"}.last_result == Status::ok));
      const SlowRun later{phase, events + "at 42s crash leader\nend 42600ms\n"};
      BOOST_TEST((later.elections.back() > std::chrono::seconds{42}));
    }
  }
}

BOOST_AUTO_TEST_CASE(a_long_partition_does_not_delay_the_election_after_it) {
  for (const int phase : {4, 5}) {
    const SlowRun run{phase,
                      "at 2s for 20s cut 1 2\nat 2s for 20s cut 1 3\nat 2s for 20s cut 2 3\n"
                      "end 22700ms\n"};
    BOOST_TEST((run.elections.back() > std::chrono::seconds{22}), "phase " << phase);
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
