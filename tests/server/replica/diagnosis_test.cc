#include "server/replica/diagnosis.h"

#include <boost/test/unit_test.hpp>

#include "server/replica/flag_mistakes.h"

namespace kv::server {
namespace {

/// Node 1 in a cluster of five. At first, every peer answers node 1 and has called it.
struct FirstOfFive {
  FirstOfFive() {
    members.handshake.state = DiskMemberState::member;
    for (std::uint32_t node = 1; node <= 5; ++node) {
      members.members.push_back({.node = {node}});
      if (node > 1) {
        contacts.links.push_back({.node = {node}, .heard = now, .connected_since = Instant{}});
        contacts.calls[{node}] = {};
      }
    }
  }
  void silence(std::initializer_list<std::uint32_t> nodes, Duration time) {
    for (const std::uint32_t node : nodes) {
      contacts.links[node - 2].heard = now - time;
    }
  }
  host::Outage outage() const { return outage_of(setup, members, contacts, now); }

  const Instant now = Instant{} + std::chrono::minutes{1};
  ReplicaSetup setup{.self = {1}, .quorum = Quorum::majority, .listens = "a:2", .address = "a:1"};
  MemberList members;
  PeerContacts contacts;
};

std::string doubt_of_node_1(const host::Endpoint& listens, std::string_view peer_list) {
  host::ServerFlags flags;
  flags.rpc = listens;
  flags.peers = host::read_peers(peer_list).value();
  const Result<> own = check_rpc_is_own(flags);
  return own ? doubt_about(flags, listens).value_or("") : own.error().message;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(replica_server_diagnosis)

BOOST_FIXTURE_TEST_CASE(
    an_outage_begins_only_when_a_majority_has_been_silent_for_the_whole_silence_timeout,
    FirstOfFive) {
  silence({4, 5}, std::chrono::seconds{30});
  BOOST_TEST(!outage().why);
  silence({3}, setup.silence_max - Duration{1});
  BOOST_TEST(!outage().why);
  silence({3}, setup.silence_max);
  BOOST_TEST(outage().refuses);
  BOOST_TEST(outage().why.value() ==
             "no majority: replicas 3, 4 and 5 do not answer. The cluster needs 3 of 5: start or "
             "resume 1 of them");
}

BOOST_FIXTURE_TEST_CASE(the_advice_suspects_the_network_for_a_silent_peer_but_not_for_a_closed_port,
                        FirstOfFive) {
  silence({3, 4, 5}, setup.silence_max);
  for (PeerContact& link : contacts.links) {
    link.failure = Error{"Connection refused", std::make_error_code(std::errc::connection_refused)};
  }
  BOOST_TEST(outage().why.value().ends_with("1 of them"));
  contacts.links.back().fault = LinkFault::silent;
  BOOST_TEST(outage().why.value().ends_with("1 of them, unless the network is cut or slow"));
}

BOOST_FIXTURE_TEST_CASE(learners_are_ignored_when_the_majority_is_counted, FirstOfFive) {
  members.members[3].state = members.members[4].state = MemberState::learner;
  silence({3, 4, 5}, setup.silence_max);
  BOOST_TEST(!outage().why);
  silence({2}, setup.silence_max);
  silence({4, 5}, {});
  BOOST_TEST(outage().why.value().starts_with("no majority: replicas 2 and 3 do not answer"));
}

BOOST_FIXTURE_TEST_CASE(two_phase_commit_still_serves_reads_while_one_replica_is_missing,
                        FirstOfFive) {
  setup.quorum = Quorum::all;
  silence({4}, setup.silence_max);
  BOOST_TEST(outage().why.value() ==
             "two-phase commit needs all 5 replicas: start or resume replica 4");
  BOOST_TEST(outage().why_for_reads.value() == "replica 4 does not answer: start or resume it");
  BOOST_TEST(!outage().refuses);
  members.handshake.state = DiskMemberState::founding;
  BOOST_TEST(outage().why_for_reads.value().starts_with("the first start of two-phase commit"));
  BOOST_TEST(outage().refuses);
}

BOOST_FIXTURE_TEST_CASE(a_refused_read_of_two_phase_commit_needs_three_of_five, FirstOfFive) {
  setup.quorum = Quorum::all;
  silence({4, 5}, setup.silence_max);
  BOOST_TEST(!outage().refuses);
  silence({3}, setup.silence_max);
  BOOST_TEST(outage().refuses);
  BOOST_TEST(outage().why.value().starts_with("two-phase commit needs all 5 replicas"));
  BOOST_TEST(outage().why_for_reads.value() ==
             "no majority: replicas 3, 4 and 5 do not answer. A read needs 3 of 5: start or resume "
             "1 of them");
}

// The replica listens at a:2, but --peers gives its address as a:1. That is an outage only while
// the cluster is being founded.
BOOST_FIXTURE_TEST_CASE(the_advice_suspects_the_rpc_flag_if_no_peer_ever_connects, FirstOfFive) {
  contacts.calls.clear();
  BOOST_TEST(!outage().why);  // a member gets its answers over its own connections
  members.handshake.state = DiskMemberState::founding;
  BOOST_TEST(outage().why.value().ends_with("but it has --rpc a:2. Start it with --rpc a:1"));
}

BOOST_AUTO_TEST_CASE(an_rpc_address_on_loopback_causes_a_warning_if_the_peers_are_remote) {
  BOOST_TEST(doubt_of_node_1({"127.0.0.1", 9}, "1=192.0.2.1:9,2=192.0.2.2:9")
                 .ends_with("start it with --rpc 192.0.2.1:9, and with TLS or --insecure"));
  BOOST_TEST(doubt_of_node_1({"127.0.0.1", 9}, "1=127.0.0.1:9,2=192.0.2.2:9")
                 .starts_with("only this machine can reach --rpc 127.0.0.1:9"));
}

BOOST_AUTO_TEST_CASE(wildcards_and_host_names_that_may_match_the_rpc_address_cause_no_warning) {
  BOOST_TEST(doubt_of_node_1({"0.0.0.0", 9}, "1=192.0.2.1:9,2=192.0.2.2:9") == "");
  BOOST_TEST(doubt_of_node_1({"192.0.2.1", 9}, "1=one:9,2=two:9") == "");
  BOOST_TEST(doubt_of_node_1({"127.0.0.1", 9}, "1=localhost:9,2=localhost:10") == "");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::server
