#include "replica_server/health/health_rules.h"

#include <boost/test/unit_test.hpp>

#include "common/core/turn_budget.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(replica_server_health)

namespace {

using namespace std::chrono_literals;
using Offer = ServerHealth::Offer;
using Whom = Dismissals::Whom;

/// Node 1 of three in virtual time. At first it is healthy.
struct WatchedNode {
  WatchedNode() {
    signs.now = Instant{} + 1min;
    signs.serving = true;
    signs.members.introduction.standing = DiskStanding::member;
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
  NodeId deaf;  // it is heard, but does not hear node 1
};

const Reply probe_timeout{.status = Status::unavailable, .why = "too late"};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_long_turn_of_any_replica_is_no_silence, WatchedNode) {
  probe_reply = probe_timeout;
  run(4s);
  report(2, PeerTrouble::none);
  BOOST_TEST(health().is_out);
  signs.contacts.any_stall_at = signs.now;
  BOOST_TEST(!health().is_out);
  BOOST_TEST(health().why.empty());
  run(5s);
  report(2, PeerTrouble::none);
  BOOST_TEST(health().is_out);
}

BOOST_FIXTURE_TEST_CASE(long_turns_in_which_no_request_ends_are_unhealthy, WatchedNode) {
  probe_reply = probe_timeout;
  run(5s);
  signs.contacts.any_stall_at = signs.now;
  BOOST_TEST(health().why.starts_with("a replica is too busy"));
  BOOST_TEST(!health().is_out);
}

BOOST_FIXTURE_TEST_CASE(one_burst_of_reads_sends_no_client_away, WatchedNode) {
  probe_reply = {.status = Status::unavailable, .why = why_reads_are_late};
  for (const bool lasts : {false, true}) {
    run(4s);
    report(2, PeerTrouble::none);
    BOOST_TEST((!health().why.empty() && health().is_out == lasts));
  }
}

BOOST_FIXTURE_TEST_CASE(slow_disks_are_healthy_until_writes_fail, WatchedNode) {
  signs.ailments = {.usual_sync = 1s, .disk_delay = 1s};
  probe_reply = probe_timeout;
  counts.records_wait = true;
  run(2s);
  BOOST_TEST(health().why.empty());
  signs.ailments.writes_fail = true;
  BOOST_TEST(health().why.starts_with("writes fail while a disk is slow"));
  run(2s);
  BOOST_TEST(health().why.starts_with("the disk hangs"));
}

BOOST_FIXTURE_TEST_CASE(a_known_leader_is_not_enough_without_round_trips, WatchedNode) {
  BOOST_TEST(health().why.empty());
  BOOST_TEST(health().other_voters == 2U);
  probe_reply = probe_timeout;
  run(1200ms);
  BOOST_TEST(health().why.empty());
  run(300ms);
  BOOST_TEST(health().why.starts_with("no round trip to a majority for 1"));
  report(2, PeerTrouble::none);
  BOOST_TEST((health().offer == Offer::nothing && !health().is_out));
  run(1500ms);
  report(2, PeerTrouble::none);
  BOOST_TEST((health().is_out && health().dismisses_clients));
}

BOOST_FIXTURE_TEST_CASE(a_cluster_that_is_slow_everywhere_keeps_its_clients, WatchedNode) {
  BOOST_TEST((health().why.empty() && trouble_of(setup, signs) == PeerTrouble::none));
  probe_reply = probe_timeout;
  run(1min);
  report(2, PeerTrouble::other);
  report(3, PeerTrouble::none, 500ms);  // it is only the first to recover
  BOOST_TEST((!health().why.empty() && !health().dismisses_clients));
  BOOST_TEST((trouble_of(setup, signs) == PeerTrouble::other));
}

BOOST_FIXTURE_TEST_CASE(silent_peers_send_no_client_away_during_a_long_command, WatchedNode) {
  probe_reply = probe_timeout;
  signs.outage = {.why = "no majority", .refuses = true};
  run(2s);
  BOOST_TEST((health().why == "no majority" && !health().dismisses_clients));
  run(1s);
  BOOST_TEST(health().dismisses_clients);
}

BOOST_FIXTURE_TEST_CASE(during_a_short_election_clients_stay, WatchedNode) {
  signs.serving = false;
  probe_reply = probe_timeout;
  run(700ms);
  BOOST_TEST(health().why.starts_with("no leader"));
  BOOST_TEST((health().offer == Offer::writes));
  run(300ms);
  BOOST_TEST((health().offer == Offer::nothing && !health().dismisses_clients));
}

BOOST_FIXTURE_TEST_CASE(under_load_answers_stand_in_for_probes_but_not_for_ever, WatchedNode) {
  probe_reply = probe_timeout;
  clients_are_served = true;
  signs.lag_entries = 70'000;
  run(5s);
  BOOST_TEST(health().why.empty());
  run(2s);
  BOOST_TEST(health().why == "this replica is behind by 70000 entries; a read failed: too late");
}

BOOST_FIXTURE_TEST_CASE(after_a_pause_only_a_new_probe_counts, WatchedNode) {
  const Instant before = signs.now += 200ms;
  BOOST_REQUIRE(history.begin_probe(before));
  signs.now += 700ms;
  BOOST_TEST(!health().why.empty());
  history.look(signs.now, counts);
  history.on_probe(signs.now, before, probe_reply);
  history.look(signs.now, {.served = 10});
  BOOST_TEST((!health().why.empty() && !health().is_out));
  run(100ms);
  BOOST_TEST(health().why.empty());
}

BOOST_FIXTURE_TEST_CASE(unanswered_probes_are_limited, WatchedNode) {
  std::size_t sent = 0;
  while (history.begin_probe(signs.now += 1s)) {
    ++sent;
  }
  BOOST_TEST(sent == HealthHistory::probes_open_max);
}

BOOST_FIXTURE_TEST_CASE(a_follower_that_reaches_only_its_leader_is_healthy, WatchedNode) {
  signs.outage = {.why = "no majority", .refuses = true};
  BOOST_TEST(health().why.empty());
  signs.serving = false;
  BOOST_TEST((health().why == "no majority" && health().is_out));
}

BOOST_FIXTURE_TEST_CASE(a_disk_hangs_only_while_nothing_becomes_durable, WatchedNode) {
  counts.records_wait = true;
  for (int i = 0; i < 5; ++i) {
    ++counts.durable_records;
    run(1s);
    BOOST_TEST(health().why.empty());
  }
  run(1s);
  BOOST_TEST(health().why.starts_with("the disk hangs"));
  BOOST_TEST((trouble_of(setup, signs) == PeerTrouble::disk_hangs));
}

BOOST_FIXTURE_TEST_CASE(the_disks_of_peers_matter_when_no_majority_is_left, WatchedNode) {
  report(2, PeerTrouble::disk_hangs);
  BOOST_TEST(health().why.empty());
  signs.contacts.links[1] = {.node = {3}};
  BOOST_TEST(health().why == "no majority can write: the disk of replica 2 is hung");
  run(1s);
  BOOST_TEST(health().why.empty());  // the report is old
}

BOOST_FIXTURE_TEST_CASE(a_full_disk_sends_clients_away_only_if_others_can_write, WatchedNode) {
  signs.why_no_space = "the disk is full";
  signs.serving = false;
  report(2, PeerTrouble::disk_full);
  BOOST_TEST((health().offer == Offer::reads && !health().dismisses_clients));
  report(3, PeerTrouble::none);
  BOOST_TEST((health().offer == Offer::reads && health().dismisses_clients && !health().is_out));
  setup.quorum = Quorum::all;
  BOOST_TEST((health().why == "the disk is full" && !health().dismisses_clients));
}

BOOST_FIXTURE_TEST_CASE(two_phase_commit_needs_an_answer_of_every_member, WatchedNode) {
  setup.quorum = Quorum::all;
  BOOST_TEST(health().why.empty());
  deaf = {3};
  run(1100ms);
  BOOST_TEST(health().why == "two-phase commit needs all replicas: replica 3 does not answer");
  BOOST_TEST((health().offer == Offer::reads && !health().dismisses_clients));
}

BOOST_FIXTURE_TEST_CASE(a_replica_that_stops_or_is_no_member_offers_nothing, WatchedNode) {
  signs.members.introduction.standing = DiskStanding::waiting;
  BOOST_TEST((health().why.starts_with("this replica is no member") && health().is_out));
  signs.stopping = true;
  BOOST_TEST((health().why == "the server is stopping" && health().offer == Offer::nothing));
}

BOOST_AUTO_TEST_CASE(all_clients_are_dismissed_once_and_later_ones_after_a_while) {
  const ServerHealth out{.offer = Offer::nothing, .is_out = true, .dismisses_clients = true};
  const Instant start = Instant{} + 1min;
  Dismissals dismissals;
  BOOST_TEST((dismissals.due(start - Dismissals::delay, out) == Whom::nobody));
  BOOST_TEST((dismissals.due(start, out) == Whom::earlier));  // it has never served
  BOOST_TEST((dismissals.due(start + 1s, {}) == Whom::nobody));
  BOOST_TEST((dismissals.due(start + 2s - Dismissals::delay, out) == Whom::nobody));
  BOOST_TEST((dismissals.due(start + 2s, out) == Whom::all));
  BOOST_TEST((dismissals.due(start + 6s, out) == Whom::nobody));
  BOOST_TEST((dismissals.due(start + 7s, out) == Whom::earlier));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
