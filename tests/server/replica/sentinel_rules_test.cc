#include "server/replica/health/sentinel_rules.h"

#include <set>
#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::server {
BOOST_AUTO_TEST_SUITE(replica_server_sentinel)

namespace {

using namespace std::chrono_literals;

/// Node 2 in a cluster of five, in virtual time. Node N has the Redis port N. At first, all nodes
/// accept writes.
struct SentinelNode {
  SentinelNode() {
    signs.now = Instant{} + 1min;
    signs.members.handshake.list.cluster = 7;
    for (const std::uint32_t node : {1U, 3U, 4U, 5U}) {
      signs.contacts.links.push_back({.node = {node}});
      peer(node) = {
          .report = RespReport{.host = "10.0.0.9", .port = static_cast<std::uint16_t>(node)},
          .takes_writes = true,
          .cluster = 7,
          .rpc_address = "kv:7111"};
    }
    BOOST_TEST(run(5s) == "");
  }

  PeerResp& peer(std::uint32_t node) { return signs.contacts.resps[{node}]; }
  /// Advances the time, and returns the switches that were published, each as "FROM>TO ".
  std::string run(Duration time) {
    const auto port = [](const std::optional<RespAddress>& at) {
      return std::to_string(at ? at->port : 2);
    };
    std::string switches;
    for (const Instant end = signs.now + time; signs.now < end;) {
      signs.now += 100ms;
      for (auto& [node, resp] : signs.contacts.resps) {
        resp.at = silent.contains(node.value) ? resp.at : signs.now;
      }
      const SentinelRules::Verdict verdict = rules.look(setup, signs, takes_writes);
      others = verdict.view.others;
      for (const MasterSwitch& change : verdict.switches) {
        switches += port(change.from) + ">" + port(change.to.at(0)) + " ";
      }
    }
    return switches;
  }
  /// Returns the Redis address that clients get for a peer whose Redis port listens at `listens`,
  /// and whose RPC is at `rpc_address`.
  RespAddress address(const std::string& listens, const std::string& rpc_address) {
    peer(1).report->host = listens;
    peer(1).rpc_address = rpc_address;
    run(100ms);
    return others.at(0).address;
  }

  ReplicaSetup setup{.self = {2}, .quorum = Quorum::majority};
  HealthSigns signs;
  SentinelRules rules;
  bool takes_writes = true;
  std::set<std::uint32_t> silent;
  std::vector<OtherReplica> others;
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(
    sentinel_clients_get_one_master_switch_when_a_replica_fails_and_none_when_it_recovers,
    SentinelNode) {
  silent = {1};
  BOOST_TEST(run(1400ms) == "");
  BOOST_TEST(run(200ms) == "1>2 ");
  BOOST_TEST(run(1min) == "");
  silent = {};
  BOOST_TEST(run(1min) == "");
  peer(4).takes_writes = false;
  BOOST_TEST(run(1min) == "4>1 ");
  peer(4).takes_writes = true;
  takes_writes = false;
  BOOST_TEST(run(1min) == "2>1 ");
}

// Node 1, the leader, dies, and no node accepts writes for 10 seconds. The other nodes then recover
// at slightly different times.
BOOST_FIXTURE_TEST_CASE(a_long_election_redirects_only_the_sentinel_clients_of_the_dead_leader,
                        SentinelNode) {
  silent = {1};
  signs.contacts.links[0].port_closed_at = signs.now + 1s;
  takes_writes = peer(3).takes_writes = peer(4).takes_writes = peer(5).takes_writes = false;
  BOOST_TEST(run(10s) == "");
  takes_writes = true;
  BOOST_TEST(run(300ms) == "");
  peer(3).takes_writes = peer(4).takes_writes = peer(5).takes_writes = true;
  BOOST_TEST(run(1min) == "1>2 ");
}

// Some replica is busy with a long iteration of its loop. That can delay the peers' reports,
// although the peers are fine.
BOOST_FIXTURE_TEST_CASE(silent_peers_cause_no_master_switch_while_the_cluster_is_busy,
                        SentinelNode) {
  silent = {1, 3};
  for (int i = 0; i < 50; ++i) {
    signs.contacts.any_stall_at = signs.now;
    BOOST_TEST(run(100ms) == "");
  }
  silent = {};
  BOOST_TEST(run(1min) == "");
}

BOOST_FIXTURE_TEST_CASE(
    a_replica_that_is_cut_off_sends_its_clients_to_a_peer_that_was_healthy_before, SentinelNode) {
  peer(1).takes_writes = false;
  BOOST_TEST(run(5s) == "1>2 ");
  silent = {1, 3, 4, 5};
  BOOST_TEST(run(900ms) == "");
  takes_writes = false;
  BOOST_TEST(run(1min) == "2>3 ");
}

BOOST_FIXTURE_TEST_CASE(
    a_replica_that_is_cut_off_during_an_election_still_redirects_its_clients_to_a_peer,
    SentinelNode) {
  takes_writes = peer(1).takes_writes = peer(3).takes_writes = false;
  peer(4).takes_writes = peer(5).takes_writes = false;
  signs.contacts.calls[{1}].trouble = PeerTrouble::disk_full;
  silent = {1, 3, 4, 5};
  BOOST_TEST(run(1min) == "2>3 ");
}

BOOST_FIXTURE_TEST_CASE(
    clients_are_not_redirected_to_silent_peers_that_are_too_few_to_form_a_quorum, SentinelNode) {
  takes_writes = peer(3).takes_writes = peer(4).takes_writes = peer(5).takes_writes = false;
  peer(1).at -= 1s;
  silent = {1};
  BOOST_TEST(run(1min) == "");
  BOOST_TEST(!others.at(0).takes_writes);
}

// A peer that may still be starting gets first_switch_delay. Node 3 has answered and then falls
// silent, so the shorter switch_delay applies.
BOOST_FIXTURE_TEST_CASE(a_peer_that_dies_while_starting_causes_a_prompt_master_switch,
                        SentinelNode) {
  rules = {};
  peer(3).takes_writes = false;
  silent = {3};
  BOOST_TEST(run(1600ms) == "3>1 ");
}

BOOST_FIXTURE_TEST_CASE(with_two_replicas_down_a_surviving_replica_repeats_its_last_master_switch,
                        SentinelNode) {
  silent = {1, 3};
  BOOST_TEST(run(2500ms) == "1>2 3>2 ");
  BOOST_TEST(run(1min) == "3>2 ");
}

// First node 5 is removed from the cluster. Then node 1 falls silent. It was starting, and has
// reported no Redis port, so the switch names port 0.
BOOST_FIXTURE_TEST_CASE(a_peer_that_disappears_causes_a_master_switch, SentinelNode) {
  signs.contacts.links.pop_back();
  BOOST_TEST(run(1min) == "5>1 ");
  rules = {};
  peer(1).report.reset();
  BOOST_TEST(run(1min) == "");
  silent = {1};
  BOOST_TEST(run(1min) == "0>2 ");
}

// This replica restarts while node 4 is down. Node 4's Redis port is unknown, so the switch names
// port 0.
BOOST_FIXTURE_TEST_CASE(a_member_that_never_answers_causes_a_master_switch, SentinelNode) {
  rules = {};
  signs.contacts.resps.erase({4});
  BOOST_TEST(run(2s) == "");
  BOOST_TEST(run(1min) == "0>1 ");
}

BOOST_FIXTURE_TEST_CASE(replicas_of_other_clusters_are_never_named_to_sentinel_clients,
                        SentinelNode) {
  signs.members.handshake.list.cluster = 0;  // an empty disk has no cluster ID
  peer(1).cluster = 8;
  run(100ms);
  BOOST_TEST(others.empty());
  peer(5).lists_this_replica = true;
  run(100ms);
  BOOST_TEST(others.size() == 3U);
  silent = {3};
  run(1s);
  signs.contacts.links[1].refused_at = signs.now;
  run(100ms);
  BOOST_TEST(others.at(0).address.port == 4);
}

BOOST_FIXTURE_TEST_CASE(clients_are_given_only_a_peer_address_that_they_can_reach, SentinelNode) {
  using enum RespAddress::Reach;
  BOOST_TEST(address("10.0.0.1", "kv1:7").host == "10.0.0.1");
  BOOST_TEST(address("0.0.0.0", "kv1:7").host == "kv1");
  BOOST_TEST(address("::", "[2001:db8::1]:7").host == "2001:db8::1");
  BOOST_TEST(address("0.0.0.0", "[2001:db8::1]:7").port == 0);
  BOOST_TEST(address("127.0.0.1", "kv1:7").port == 0);
  BOOST_TEST((address("127.0.0.1", "127.0.0.1:7").reach == this_machine));
  BOOST_TEST((address("0.0.0.0", "127.0.0.1:7").reach == same_host));
  peer(1).report->is_announced = true;
  BOOST_TEST(address("127.0.0.1", "kv1:7").port == 1);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::server
