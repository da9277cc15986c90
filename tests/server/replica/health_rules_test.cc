#include "server/replica/health/health_rules.h"

#include <boost/test/unit_test.hpp>

#include "common/core/turn_budget.h"

namespace kv::server {
BOOST_AUTO_TEST_SUITE(replica_server_health)

namespace {

using namespace std::chrono_literals;
using Offer = ServerHealth::Offer;
using Whom = Dismissals::Whom;

/// Node 1 in a cluster of three, in virtual time. At first the node is healthy.
struct WatchedNode {
  WatchedNode() {
    signs.now = Instant{} + 1min;
    signs.serving = true;
    signs.members.handshake.state = DiskMemberState::member;
    signs.members.members = {{.node = {1}}, {.node = {2}}, {.node = {3}}};
    signs.contacts.links = {{.node = {2}, .connected_since = Instant{}},
                            {.node = {3}, .connected_since = Instant{}}};
    run(1s);
  }

  void run(Duration time) {
    for (const Instant end = signs.now + time; signs.now < end;) {
      signs.now += 100ms;
      counts.served += clients_are_served ? 1 : 0;
      history.look(signs.now, counts);
      if (history.begin_probe(signs.now)) {
        history.on_probe(signs.now, signs.now, probe_reply);
      }
      for (PeerContact& link : signs.contacts.links) {
        link.heard = signs.now;
        link.answered = link.node == deaf ? link.answered : signs.now;
      }
    }
  }
  ServerHealth health() {
    signs.history = history.summary(signs.now);
    return health_of(setup, signs);
  }
  std::string why() { return health().why.value_or("healthy"); }
  void report(std::uint32_t node, PeerTrouble trouble, Duration lasted = 1s) {
    signs.contacts.calls[{node}] = {
        .trouble = trouble, .trouble_at = signs.now, .trouble_since = signs.now - lasted};
  }

  ReplicaSetup setup{.self = {1}, .quorum = Quorum::majority};
  HealthSigns signs;
  HealthHistory history;
  HealthHistory::Counts counts;
  Reply probe_reply{.status = Status::not_found};
  bool clients_are_served = false;
  NodeId deaf;  // a peer whose messages reach node 1, but which gets none from node 1
};

const Reply probe_timeout{.status = Status::unavailable, .why = "too late"};

}  // namespace

// The replica's probes (test reads) time out. That is tolerated while some replica is busy with a
// long iteration of its loop, which delays the probes.
BOOST_FIXTURE_TEST_CASE(a_busy_cluster_does_not_take_a_replica_out_of_service, WatchedNode) {
  probe_reply = probe_timeout;
  run(4s);
  report(2, PeerTrouble::none);
  BOOST_TEST(health().is_out);
  signs.contacts.any_stall_at = signs.now;
  BOOST_TEST(!health().is_out);
  BOOST_TEST(!health().why);
  run(5s);
  report(2, PeerTrouble::none);
  BOOST_TEST(health().is_out);
}

BOOST_FIXTURE_TEST_CASE(
    a_replica_is_unhealthy_if_a_busy_loop_lets_no_request_finish_for_five_seconds, WatchedNode) {
  probe_reply = probe_timeout;
  run(5s);
  signs.contacts.any_stall_at = signs.now;
  BOOST_TEST(why().starts_with("a replica is too busy"));
  BOOST_TEST(!health().is_out);
}

// The replica's probes (test reads) fail because they wait behind clients' reads. The test looks
// after 4 and after 8 seconds.
BOOST_FIXTURE_TEST_CASE(a_replica_that_is_overloaded_with_reads_stays_in_service_for_five_seconds,
                        WatchedNode) {
  probe_reply = Reply::failure(Status::unavailable, FailureReason::reads_are_late);
  for (const bool lasts : {false, true}) {
    run(4s);
    report(2, PeerTrouble::none);
    BOOST_TEST((health().why.has_value() && health().is_out == lasts));
  }
}

BOOST_FIXTURE_TEST_CASE(a_replica_with_a_slow_disk_is_healthy_until_writes_fail, WatchedNode) {
  signs.ailments = {.usual_sync = 1s, .disk_delay = 1s};
  probe_reply = probe_timeout;
  counts.records_wait = true;
  run(2s);
  BOOST_TEST(!health().why);
  signs.ailments.writes_fail = true;
  BOOST_TEST(why().starts_with("writes fail while a disk is slow"));
  run(2s);
  BOOST_TEST(why().starts_with("the disk hangs"));
}

BOOST_FIXTURE_TEST_CASE(
    a_replica_that_knows_a_leader_becomes_unhealthy_when_its_probes_keep_failing, WatchedNode) {
  BOOST_TEST(!health().why);
  BOOST_TEST(health().other_voters == 2U);
  probe_reply = probe_timeout;
  run(1200ms);
  BOOST_TEST(!health().why);
  run(300ms);
  BOOST_TEST(why().starts_with("no round trip to a majority for 1"));
  report(2, PeerTrouble::none);
  BOOST_TEST((health().offer == Offer::nothing && !health().is_out));
  run(1500ms);
  report(2, PeerTrouble::none);
  BOOST_TEST((health().is_out && health().dismisses_clients));
}

BOOST_FIXTURE_TEST_CASE(a_replica_keeps_its_clients_if_all_replicas_are_slow, WatchedNode) {
  BOOST_TEST((!health().why && trouble_of(setup, signs) == PeerTrouble::none));
  probe_reply = probe_timeout;
  run(1min);
  report(2, PeerTrouble::other);
  report(3, PeerTrouble::none, 500ms);  // node 3 has been healthy too briefly to count
  BOOST_TEST((health().why.has_value() && !health().dismisses_clients));
  BOOST_TEST((trouble_of(setup, signs) == PeerTrouble::other));
}

BOOST_FIXTURE_TEST_CASE(a_replica_keeps_its_clients_while_its_peers_may_be_busy_with_a_long_command,
                        WatchedNode) {
  probe_reply = probe_timeout;
  signs.outage = {.why = "no majority", .refuses = true};
  run(2s);
  BOOST_TEST((why() == "no majority" && !health().dismisses_clients));
  run(1s);
  BOOST_TEST(health().dismisses_clients);
}

BOOST_FIXTURE_TEST_CASE(a_replica_keeps_its_clients_during_a_short_election, WatchedNode) {
  signs.serving = false;
  probe_reply = probe_timeout;
  run(700ms);
  BOOST_TEST(why().starts_with("no leader"));
  BOOST_TEST((health().offer == Offer::writes));
  run(300ms);
  BOOST_TEST((health().offer == Offer::nothing && !health().dismisses_clients));
}

// The replica's probes (test reads) time out, but its clients get answers. The replica is still
// healthy after 5 seconds, and unhealthy after 7.
BOOST_FIXTURE_TEST_CASE(answered_requests_outweigh_failed_health_probes_for_a_limited_time,
                        WatchedNode) {
  probe_reply = probe_timeout;
  clients_are_served = true;
  signs.lag_entries = 70'000;
  run(5s);
  BOOST_TEST(!health().why);
  run(2s);
  BOOST_TEST(why() == "this replica is behind by 70000 entries; a read failed: too late");
}

// The process is paused for 700 ms. A probe (test read) that was sent before the pause does not
// count.
BOOST_FIXTURE_TEST_CASE(a_resumed_replica_is_unhealthy_until_a_new_probe_succeeds, WatchedNode) {
  const Instant before = signs.now += 200ms;
  BOOST_REQUIRE(history.begin_probe(before));
  signs.now += 700ms;
  BOOST_TEST(health().why.has_value());
  history.look(signs.now, counts);
  history.on_probe(signs.now, before, probe_reply);
  history.look(signs.now, {.served = 10});
  BOOST_TEST((health().why.has_value() && !health().is_out));
  run(100ms);
  BOOST_TEST(!health().why);
}

BOOST_FIXTURE_TEST_CASE(the_number_of_unanswered_health_probes_is_limited, WatchedNode) {
  std::size_t sent = 0;
  while (history.begin_probe(signs.now += 1s)) {
    ++sent;
  }
  BOOST_TEST(sent == HealthHistory::probes_open_max);
}

BOOST_FIXTURE_TEST_CASE(a_follower_that_reaches_only_its_leader_is_healthy, WatchedNode) {
  signs.outage = {.why = "no majority", .refuses = true};
  BOOST_TEST(!health().why);
  signs.serving = false;
  BOOST_TEST((why() == "no majority" && health().is_out));
}

BOOST_FIXTURE_TEST_CASE(a_disk_counts_as_hung_only_while_no_record_becomes_durable, WatchedNode) {
  counts.records_wait = true;
  for (int i = 0; i < 5; ++i) {
    ++counts.durable_records;
    run(1s);
    BOOST_TEST(!health().why);
  }
  run(1s);
  BOOST_TEST(why().starts_with("the disk hangs"));
  BOOST_TEST((trouble_of(setup, signs) == PeerTrouble::disk_hangs));
}

BOOST_FIXTURE_TEST_CASE(a_hung_disk_at_a_peer_is_harmless_while_a_majority_can_write, WatchedNode) {
  report(2, PeerTrouble::disk_hangs);
  BOOST_TEST(!health().why);
  signs.contacts.links[1] = {.node = {3}};
  BOOST_TEST(why() == "no majority can write: the disk of replica 2 is hung");
  run(1s);
  BOOST_TEST(!health().why);  // the report of the hung disk has expired
}

BOOST_FIXTURE_TEST_CASE(
    a_replica_with_a_full_disk_disconnects_its_clients_only_if_other_replicas_can_write,
    WatchedNode) {
  signs.why_no_space = "the disk is full";
  signs.serving = false;
  report(2, PeerTrouble::disk_full);
  BOOST_TEST((health().offer == Offer::reads && !health().dismisses_clients));
  report(3, PeerTrouble::none);
  BOOST_TEST((health().offer == Offer::reads && health().dismisses_clients && !health().is_out));
  setup.quorum = Quorum::all;
  BOOST_TEST((why() == "the disk is full" && !health().dismisses_clients));
}

BOOST_FIXTURE_TEST_CASE(a_two_phase_commit_replica_is_healthy_only_if_every_member_answers,
                        WatchedNode) {
  setup.quorum = Quorum::all;
  BOOST_TEST(!health().why);
  deaf = {3};
  run(1100ms);
  BOOST_TEST(why() == "two-phase commit needs all replicas: replica 3 does not answer");
  BOOST_TEST((health().offer == Offer::reads && !health().dismisses_clients));
}

BOOST_FIXTURE_TEST_CASE(a_replica_that_is_stopping_or_is_not_a_member_serves_no_requests,
                        WatchedNode) {
  signs.members.handshake.state = DiskMemberState::waiting;
  BOOST_TEST((why().starts_with("this replica is no member") && health().is_out));
  signs.stopping = true;
  BOOST_TEST((why() == "the server is stopping" && health().offer == Offer::nothing));
}

// The first round closes all connections. Later rounds spare the clients that have connected since
// the previous round, so that they can read the reason.
BOOST_AUTO_TEST_CASE(a_replica_that_is_out_of_service_disconnects_its_clients_periodically) {
  const ServerHealth out{.offer = Offer::nothing, .is_out = true, .dismisses_clients = true};
  const Instant start = Instant{} + 1min;
  Dismissals dismissals;
  BOOST_TEST((dismissals.due(start - Dismissals::delay, out) == Whom::nobody));
  // The replica has never served, so it spares the newly connected clients even the first time.
  BOOST_TEST((dismissals.due(start, out) == Whom::earlier));
  BOOST_TEST((dismissals.due(start + 1s, {}) == Whom::nobody));
  BOOST_TEST((dismissals.due(start + 2s - Dismissals::delay, out) == Whom::nobody));
  BOOST_TEST((dismissals.due(start + 2s, out) == Whom::all));
  BOOST_TEST((dismissals.due(start + 6s, out) == Whom::nobody));
  BOOST_TEST((dismissals.due(start + 7s, out) == Whom::earlier));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::server
