// Paxos and Raft in the simulator, when a port refuses connections.
#include <array>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "phase5_raft/sim/sim_protocol.h"
#include "tests/phase4_paxos/paxos_protocol.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(failover)

namespace {

using std::chrono::milliseconds;

constexpr Instant fault_at = Instant{} + std::chrono::seconds{2};
constexpr std::uint64_t failover_seeds = 10;
/// Less than half of the shortest election timeout.
constexpr Duration quick = milliseconds{50};
constexpr Duration timeout_min = milliseconds{125};

enum class Cluster : std::uint8_t { raft, paxos, paxos_apart, paxos_with_leases };
constexpr std::array without_leases{Cluster::raft, Cluster::paxos, Cluster::paxos_apart};

std::unique_ptr<sim::Protocol> protocol_of(Cluster cluster) {
  if (cluster == Cluster::raft) {
    return raft::make_simulated_raft(Level::info, false);
  }
  paxos::PaxosOptions options;
  options.reads = cluster == Cluster::paxos_with_leases ? paxos::ReadsBy::lease : options.reads;
  auto protocol = std::make_unique<paxos::PaxosProtocol>(options, cluster == Cluster::paxos_apart
                                                                      ? paxos::RolesLive::apart
                                                                      : paxos::RolesLive::together);
  protocol->log_from(Level::info);
  return protocol;
}

/// What happened after the fault.
struct Succession final : sim::NoteSink {
  void line(Instant at, NodeId node, Level, std::string_view fields) override {
    const auto has = [&](std::string_view text) { return fields.find(text) != fields.npos; };
    given_up += has("event=leader_given_up") ? 1 : 0;
    if (has("event=leader ") && at < fault_at) {
      old_leader = node;
    } else if (has("event=leader ") && node != old_leader) {
      leaders.push_back(node);
      took = at - fault_at;
    }
  }

  NodeId old_leader;
  int given_up = 0;
  std::vector<NodeId> leaders;
  Duration took{};
};

/// `faults` begin at 2 s. `load` has settings of that directive.
std::unique_ptr<Succession> play(Cluster cluster, std::uint64_t seed, const std::string& faults,
                                 const std::string& load = "operations=10") {
  const auto scenario = std::get<sim::Scenario>(
      sim::parse_scenario("nodes 5\nload " + load + "\n" + faults +
                          "\nat 2800ms ask follower get k\nend 3s\nexpect linearizable\n"));
  const auto protocol = protocol_of(cluster);
  auto succession = std::make_unique<Succession>();
  BOOST_TEST(!sim::Simulator(*protocol, scenario, seed, succession.get()).run().violation);
  return succession;
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_lowest_number_succeeds_a_leader_whose_port_refuses) {
  for (const Cluster cluster : {Cluster::raft, Cluster::paxos}) {
    for (std::uint64_t seed = 1; seed <= failover_seeds; ++seed) {
      const auto after =
          play(cluster, seed, "network delay=50us..300us\nat 2s crash leader refusals=100%");
      BOOST_REQUIRE(after->leaders.size() == 1U);
      BOOST_TEST(after->leaders.front().value == (after->old_leader.value == 1 ? 2U : 1U));
      BOOST_TEST((after->took < quick));
    }
  }
}

BOOST_AUTO_TEST_CASE(it_is_as_quick_under_load_when_the_logs_differ) {
  for (const Cluster cluster : without_leases) {
    for (std::uint64_t seed = 1; seed <= failover_seeds; ++seed) {
      const auto after = play(cluster, seed, "at 2s crash leader refusals=100%",
                              "operations=100000 think=0s..8ms");
      BOOST_TEST((!after->leaders.empty() && after->took < timeout_min));
    }
  }
}

BOOST_AUTO_TEST_CASE(a_silent_leader_is_waited_for) {
  for (const Cluster cluster : without_leases) {
    const auto after = play(cluster, 1, "at 2s crash leader");
    BOOST_TEST(after->given_up == 0);
    BOOST_TEST((after->took >= timeout_min));
  }
}

BOOST_AUTO_TEST_CASE(a_lease_is_waited_out) {
  const auto after = play(Cluster::paxos_with_leases, 1, "at 2s crash leader refusals=100%");
  BOOST_TEST((after->took >= timeout_min));
}

BOOST_AUTO_TEST_CASE(a_living_leader_stays_if_only_a_minority_is_refused) {
  for (const Cluster cluster : without_leases) {
    for (std::uint64_t seed = 1; seed <= failover_seeds; ++seed) {
      const auto after = play(cluster, seed, "at 2s for 500ms cut follower leader refusals=100%");
      BOOST_TEST(after->given_up == 1);
      BOOST_TEST(after->leaders.empty());
    }
  }
}

BOOST_AUTO_TEST_CASE(a_follower_whose_port_refuses_causes_no_election) {
  for (const Cluster cluster : without_leases) {
    const auto after = play(cluster, 1, "at 2s crash follower refusals=100%");
    BOOST_TEST(after->given_up == 0);
    BOOST_TEST(after->leaders.empty());
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
