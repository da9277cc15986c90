// Restarts of a replica and of its roles, as its host sees them.
#include <boost/test/unit_test.hpp>

#include "common/replica/members/handshake.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase4_paxos/sim/late_roles.h"
#include "tests/common/kv/replica_cluster.h"
#include "tests/phase4_paxos/role_step.h"

namespace kv::paxos {
BOOST_AUTO_TEST_SUITE(phase4_replica_recovery)

namespace {

/// A cluster of one, which starts with the records `before`.
struct World {
  explicit World(const std::vector<Bytes>& before = {}, ReadsBy reads = ReadsBy::majority)
      : cluster{1,
                [reads](NodeId self) {
                  const PaxosOptions options{.seed = 5, .log_level = Level::error, .reads = reads};
                  return std::make_unique<PaxosReplica>(self, std::vector{self}, options);
                },
                {.ticks = test::Ticks::separate}},
        replica(start_from(before)) {
    pass(std::chrono::milliseconds{500});  // no other replica objects to a new cluster
  }

  PaxosReplica& start_from(const std::vector<Bytes>& before) {
    cluster.node(one).records = before;
    cluster.start(one);
    cluster.deliver_all();
    return cluster.replica_as<PaxosReplica>(one);
  }
  /// The clock jumps, and then the replica acts.
  void pass(Duration time) {
    cluster.idle(time);
    cluster.settle();
  }
  void put() {
    cluster.ask(one, Command{.verb = Verb::put, .origin = {"", 1, 1}, .key = "k", .value = "v"});
    cluster.deliver_all();
  }
  /// A role crashes, and restarts with what is durable.
  void kill(const char* role) { cluster.kill_role(one, role); }
  void restart_role(const char* role) {
    cluster.start_role(one, role);
    cluster.deliver_all();
  }
  bool promises_to(NodeId node) {
    Effects out;
    replica.receive(cluster.now(), node, pack(Prepare{ballot(99, node.value), {1}}), out);
    return std::ranges::any_of(
        out.sends, [](const Send& send) { return kind_of(send.message) == Kind::promise; });
  }
  std::uint64_t ballots_boot() const { return replica.proposer()->ballot().boot; }

  test::ReplicaCluster cluster;
  PaxosReplica& replica;
  const std::vector<Bytes>& records = cluster.records(one);
  const std::map<RequestId, Reply>& answers = cluster.answers;
};

constexpr Duration long_enough = std::chrono::seconds{1};

/// The other founders have recorded the first disk of this node, and nobody objects.
void found(PaxosReplica& replica, const std::vector<NodeId>& others, Effects& out) {
  for (const NodeId other : others) {
    const Handshake answer{
        .disk = other.value, .answers = true, .noted = replica.disk().identity().disk()};
    replica.receive(at(0), other, wire::encode_handshake(answer), out);
  }
  replica.tick(at(500), out);
}

}  // namespace

BOOST_AUTO_TEST_CASE(each_boot_has_ballots_of_its_own) {
  World first;
  first.pass(long_enough);
  BOOST_TEST(first.replica.plays("leader"));
  World second{first.records};
  second.pass(long_enough);
  BOOST_TEST(second.ballots_boot() > first.ballots_boot());
  second.kill("proposer");
  second.restart_role("proposer");
  second.pass(long_enough);
  BOOST_TEST(second.ballots_boot() > first.ballots_boot() + 1);
}

BOOST_AUTO_TEST_CASE(an_acceptor_that_returns_promises_nothing_while_an_earlier_grant_may_last) {
  World world{{}, ReadsBy::lease};
  world.pass(long_enough);
  world.kill("proposer");
  world.pass(long_enough);
  world.kill("acceptor");
  world.restart_role("acceptor");
  BOOST_TEST(!world.promises_to(two));
  world.pass(PaxosOptions{}.grant());
  BOOST_TEST(world.promises_to(two));
}

BOOST_AUTO_TEST_CASE(a_new_boot_applies_what_the_last_one_had_chosen) {
  World first;
  first.pass(long_enough);
  first.put();
  first.pass(long_enough);
  BOOST_REQUIRE(first.answers.size() == 1U);
  World second{first.records};
  second.pass(long_enough);
  BOOST_TEST(second.replica.learner()->checksum() == first.replica.learner()->checksum());
}

BOOST_AUTO_TEST_CASE(who_waits_while_the_learner_is_dead_is_answered_by_its_next_boot) {
  World world;
  world.pass(long_enough);
  world.kill("learner");
  world.put();
  world.pass(std::chrono::milliseconds{50});
  BOOST_TEST(world.answers.empty());
  world.restart_role("learner");
  world.pass(long_enough);
  BOOST_REQUIRE(world.answers.size() == 1U);
  BOOST_TEST((world.answers.at({1}).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_snapshot_keeps_the_promise_of_an_acceptor_that_may_not_speak_yet) {
  const PaxosOptions options{.seed = 5, .log_level = Level::error};
  Effects out;
  PaxosReplica waiting{one, {one, two}, options};
  waiting.recover(pack(Promised{ballot(7, 2)}));
  waiting.start(at(0), out);
  BOOST_REQUIRE(!waiting.may_vote());
  BOOST_REQUIRE(waiting.begin_snapshot());

  PaxosReplica restarted{one, {one, two}, options};
  for (Bytes chunk; !(chunk = waiting.next_snapshot_piece()).empty();) {
    restarted.restore(chunk);
  }
  restarted.start(at(0), out);
  found(restarted, {two}, out);
  BOOST_REQUIRE(restarted.acceptor() != nullptr);
  BOOST_TEST((restarted.acceptor()->promised() >= ballot(7, 2)));
}

// Another disk of this node may have sent a batch with that number. Its replies are not ours.
BOOST_AUTO_TEST_CASE(nothing_is_handed_in_before_it_is_known_whether_this_disk_may_speak) {
  PaxosReplica replica{one, {one, two, three}, {.seed = 5, .log_level = Level::error}};
  const auto forwarded = [](const Effects& out) {
    return std::ranges::any_of(
        out.sends, [](const Send& send) { return kind_of(send.message) == Kind::forward; });
  };
  Effects out;
  replica.start(at(0), out);
  replica.receive(at(1), one, pack(Booted{1}), out);
  replica.receive(at(1), two, pack(Heartbeat{.ballot = ballot(3, 2)}), out);
  replica.request(at(1), {1}, {.verb = Verb::put, .key = "k", .value = "v"}, out);
  replica.tick(at(1), out);
  BOOST_TEST(!forwarded(out));
  BOOST_TEST(out.answers.empty());
  found(replica, {two, three}, out);
  BOOST_TEST(!forwarded(out));  // that leader may have been of another cluster
  replica.receive(at(500), two, pack(Heartbeat{.ballot = ballot(3, 2)}), out);
  replica.tick(at(500), out);
  BOOST_TEST(forwarded(out));
}

BOOST_AUTO_TEST_CASE(a_disk_that_is_let_in_numbers_its_boots_as_no_other_of_its_node_did) {
  const std::vector<NodeId> founders{two, three};
  PaxosReplica replica{one, founders, {.seed = 5, .log_level = Level::error}};
  Effects out;
  replica.start(at(0), out);
  Configurations all{founders};
  const std::vector<Voter> before = all.latest().voters;
  std::vector<Voter> voters = before;
  voters.insert(voters.begin(), {one, 1, replica.disk().identity().disk(), {}});
  all.apply({5}, {.base = 0, .before = before, .voters = voters, .cluster = 7}, 10);
  replica.receive(at(1), one, pack(VotersChanged{{5}, all}), out);
  std::uint64_t boot = 0;
  for (const Bytes& record : out.records) {
    const auto booted = unpack<Booted>(record);
    boot = booted ? booted->boot : boot;
  }
  BOOST_TEST(boot > std::uint64_t{1} << 32);
}

namespace {

/// Node 1 of two. Node 2 leads until it leaves: its removal is chosen in slot 1 and takes effect in
/// slot 5.
struct Left {
  explicit Left(const std::vector<Bytes>& before = {}) {
    for (const Bytes& record : before) {
      replica.recover(record);
    }
    replica.start(at(0), out);
    found(replica, {two}, out);
  }

  template <typename M>
  void hear(const M& message) {
    replica.receive(at(501), two, pack(message), out);
  }
  void accept(Slot slot, std::uint64_t round = 2) {
    Bytes value;
    if (slot == Slot{1}) {
      const std::vector<Voter> both = Configurations{{one, two}}.latest().voters;
      value = begin_value({});
      append_batch(value, pack_change({.base = 0, .before = both, .voters = {both[0]}}));
    }
    replica.receive(at(501), two, pack(Accept{ballot(round, 2), slot, {}}, value), out);
  }
  /// Its acceptor says that this is applied here.
  Slot confirmed() {
    out.clear();
    hear(Heartbeat{.ballot = ballot(2, 2), .chosen = {5}, .round = 1});
    for (const Send& send : out.sends) {
      if (const auto confirmed = unpack<Confirmed>(send.message)) {
        return confirmed->applied;
      }
    }
    return {};
  }

  static PaxosOptions options() {
    return {.seed = 5, .log_level = Level::error, .pipeline_slots = 4, .window_slots = 4};
  }
  PaxosReplica replica{one, {one, two}, options()};
  Effects out;
};

}  // namespace

BOOST_AUTO_TEST_CASE(who_is_left_needs_nobody_who_left_to_know_what_they_chose) {
  Left first;
  for (std::uint64_t slot = 1; slot <= 5; ++slot) {
    first.accept({slot});
  }
  first.hear(Heartbeat{.ballot = ballot(2, 2), .chosen = {5}});
  BOOST_TEST((first.replica.applied() == Slot{5}));
  const Left second{first.out.records};
  BOOST_TEST((second.replica.applied() == Slot{5}));
  BOOST_TEST(second.replica.configurations().latest().voters.size() == 1U);
}

BOOST_AUTO_TEST_CASE(what_was_applied_counts_for_others_when_it_is_durable) {
  Left left;
  for (std::uint64_t slot = 1; slot <= 5; ++slot) {
    left.accept({slot});
  }
  BOOST_TEST((left.confirmed() == Slot{}));
  left.replica.receive(at(501), one, pack(Applied{{5}}), left.out);
  BOOST_TEST((left.confirmed() == Slot{5}));
}

BOOST_AUTO_TEST_CASE(nothing_is_applied_that_the_acceptor_here_did_not_persist) {
  Left left;
  left.hear(Prepare{ballot(9, 2), {1}});
  left.accept({1});  // of a ballot that is too low here
  left.hear(Heartbeat{.ballot = ballot(2, 2), .chosen = {1}});
  BOOST_TEST((left.replica.applied() == Slot{}));
  left.replica.kill_role("acceptor");
  left.accept({1}, 9);
  left.hear(Heartbeat{.ballot = ballot(9, 2), .chosen = {1}});
  BOOST_TEST((left.replica.applied() == Slot{}));
  const std::size_t records = left.out.records.size();
  left.hear(Learned{.first = {1}, .values = {""}, .kept_from = {1}, .applied = {1}});
  BOOST_TEST((left.replica.applied() == Slot{1}));
  BOOST_TEST(left.out.records.size() > records);
}

BOOST_AUTO_TEST_CASE(a_snapshot_from_before_members_changed_is_read) {
  World first;
  first.pass(long_enough);
  first.put();
  first.pass(long_enough);
  BOOST_REQUIRE(first.replica.begin_snapshot());
  PaxosReplica later{one, {one}, {.seed = 5, .log_level = Level::error}};
  for (Bytes chunk = first.replica.next_snapshot_piece(); !chunk.empty();
       chunk = first.replica.next_snapshot_piece()) {
    if (const auto head = unpack_with_body<Head>(chunk)) {
      ByteView body = head->second;
      chunk = pack(head->first, *read_string(body));  // only the batch windows
    }
    later.restore(chunk);
  }
  Effects out;
  later.start(first.cluster.now(), out);
  BOOST_TEST(later.learner()->checksum() == first.replica.learner()->checksum());
  BOOST_TEST((later.configurations() == Configurations{{one}}));
}

BOOST_AUTO_TEST_CASE(while_a_role_is_dead_no_snapshot_is_taken) {
  World world;
  world.pass(long_enough);
  world.kill("acceptor");
  BOOST_TEST(!world.replica.begin_snapshot());
  world.restart_role("acceptor");
  BOOST_TEST(world.replica.begin_snapshot());
}

BOOST_AUTO_TEST_CASE(a_snapshot_goes_on_when_its_learner_dies) {
  World world;
  world.pass(long_enough);
  world.put();
  world.pass(long_enough);
  const std::uint64_t checksum = world.replica.learner()->checksum();
  BOOST_TEST(world.replica.begin_snapshot());
  world.kill("learner");
  PaxosReplica restored{one, {one}, {}};
  for (Bytes chunk = world.replica.next_snapshot_piece(); !chunk.empty();
       chunk = world.replica.next_snapshot_piece()) {
    restored.restore(chunk);
  }
  Effects out;
  restored.start(world.cluster.now(), out);
  BOOST_TEST(restored.learner()->checksum() == checksum);
  BOOST_TEST((restored.acceptor()->promised() == world.replica.acceptor()->promised()));
}

BOOST_AUTO_TEST_CASE(a_ping_needs_nobody_and_a_get_needs_a_leader) {
  World world;
  world.cluster.ask(one, {Command{.verb = Verb::ping}, Command{.verb = Verb::get, .key = "k"}});
  world.cluster.deliver_all();
  BOOST_TEST(world.answers.size() == 1U);
  world.pass(long_enough);
  BOOST_REQUIRE(world.answers.size() == 2U);
  BOOST_TEST((world.answers.at({2}).status == Status::not_found));
}

BOOST_AUTO_TEST_CASE(a_replica_serves_on_after_damaged_messages) {
  World world;
  world.pass(long_enough);
  for (int kind = 0; kind < 40; ++kind) {
    for (const char* rest : {"", "\x05", "\xff\xff\xff", "\x01\x02\x03\x04\x05\x06\x07"}) {
      world.cluster.inject({one, one, std::string(1, static_cast<char>(kind)) + rest});
    }
  }
  world.cluster.deliver_all();  // checks the invariants after each
  world.put();
  world.pass(long_enough);
  BOOST_REQUIRE(world.answers.size() == 1U);
  BOOST_TEST((world.answers.at({1}).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_snapshot_keeps_learned_values_that_wait_behind_a_gap) {
  const auto learned = [](std::uint64_t slot) {
    return pack(Learned{.first = {slot}, .values = {begin_value({})}});
  };
  Effects out;
  PaxosReplica before{one, {one, two}, {}};
  before.recover(learned(2));
  before.start(at(0), out);
  BOOST_REQUIRE(before.begin_snapshot());
  PaxosReplica after{one, {one, two}, {}};
  for (Bytes chunk = before.next_snapshot_piece(); !chunk.empty();
       chunk = before.next_snapshot_piece()) {
    after.restore(chunk);
  }
  after.recover(learned(1));
  after.start(at(0), out);
  BOOST_TEST(after.learner()->applied().value == 2U);
}

BOOST_AUTO_TEST_CASE(roles_of_a_joining_node_restart_from_the_disk_alone) {
  Effects out;
  PaxosReplica joining{three, {one, two}, {}};
  joining.start(at(0), out);
  joining.kill_role("all");
  joining.recover_role("acceptor", pack(Learned{.first = {1}, .values = {begin_value({})}}));
  joining.start_role("acceptor", at(0), out);
  joining.start_role("learner", at(0), out);  // it is given nothing
  BOOST_TEST(joining.learner()->applied().value == 0U);
}

// Only a Heartbeat said that slot 1 is chosen, and Heartbeats are not recorded.
BOOST_AUTO_TEST_CASE(a_restart_keeps_every_value_after_a_slot_that_it_does_not_know_as_chosen) {
  Effects out;
  PaxosReplica replica{one, {one, two}, {.slots_ahead_max = 8}};
  replica.recover(pack(Accept{ballot(1, 2), {1}, {}}, ""));
  for (std::uint64_t slot = 2; slot <= 30; ++slot) {
    replica.recover(pack(Accept{ballot(2, 2), {slot}, {slot - 1}}, ""));
  }
  replica.start(at(0), out);
  found(replica, {two}, out);
  BOOST_TEST(replica.acceptor()->accepted_after({}).size() == 30U);
  replica.receive(at(501), two, pack(Learned{.first = {1}, .values = {""}, .applied = {1}}), out);
  BOOST_TEST(replica.applied().value == 29U);
}

BOOST_AUTO_TEST_CASE(a_restart_knows_the_last_slot_of_an_earlier_leader_as_chosen) {
  Left first;
  first.accept({1}, 1);
  first.hear(Heartbeat{.ballot = ballot(1, 2), .chosen = {1}});
  first.accept({2}, 2);
  BOOST_TEST(Left{first.out.records}.replica.applied().value == 1U);
}

// A leader can know from a snapshot what a much later ballot chose. A ballot between the two may
// have proposed something else.
BOOST_AUTO_TEST_CASE(a_leaders_word_makes_no_value_of_another_ballot_chosen) {
  Left left;
  left.hear(Heartbeat{.ballot = ballot(1, 2), .chosen = {2}});
  left.accept({2}, 2);
  left.accept({1}, 2);
  BOOST_TEST(left.replica.applied().value == 0U);
  left.hear(Heartbeat{.ballot = ballot(2, 2), .chosen = {1}});
  BOOST_TEST(left.replica.applied().value == 1U);
}

BOOST_AUTO_TEST_CASE(no_transfer_waits_for_a_snapshot_that_waits_for_the_acceptor) {
  Left left;
  const Learned gone{.first = {1}, .kept_from = {5}, .applied = {9}};
  const Bytes first_chunk =
      pack(SnapshotChunk{7, 0, 2}, pack(Head{.applied = {9}}, left.replica.learner()->head_body()));
  left.hear(gone);
  left.replica.receive(at(0), two, first_chunk, left.out);
  BOOST_TEST(!left.replica.begin_snapshot());
  left.replica.kill_role("acceptor");
  for (int second = 1; second < 10; ++second) {
    left.replica.tick(at(1000 * second), left.out);
  }
  BOOST_TEST(!left.replica.learner()->receives_snapshot());
  BOOST_TEST(!left.replica.begin_snapshot());
  left.replica.receive(at(10'000), two, pack(gone), left.out);
  left.replica.receive(at(10'000), two, first_chunk, left.out);
  BOOST_TEST(left.replica.learner()->receives_snapshot());
}

BOOST_AUTO_TEST_CASE(a_diskless_restart_keeps_no_state_for_the_slots_that_were_never_recorded) {
  Effects out;
  PaxosReplica replica{one, {one, two}, {.acceptor = AcceptorMemory::diskless}};
  replica.recover(pack(Learned{.first = {100'000}, .values = {""}}));
  replica.start(at(0), out);
  BOOST_TEST(replica.learner()->learned_ahead().empty());
}

BOOST_AUTO_TEST_CASE(a_restart_knows_such_a_slot_as_chosen_that_waited_behind_a_gap) {
  Left first;
  first.accept({2}, 1);
  first.hear(Heartbeat{.ballot = ballot(1, 2), .chosen = {2}});
  first.accept({3}, 2);
  first.hear(Learned{.first = {1}, .values = {""}, .applied = {1}});
  BOOST_TEST(Left{first.out.records}.replica.applied().value == 2U);
}

BOOST_AUTO_TEST_CASE(a_restarted_acceptor_keeps_no_state_for_slots_that_a_snapshot_skipped) {
  const Slot far{20'000'000};
  Left left;
  left.hear(Learned{.first = {1}, .kept_from = far, .applied = far});
  StateMachine machine;
  OutgoingSnapshot snapshot{
      machine, far, pack(Head{.applied = far}, left.replica.learner()->head_body()), 7, one, at(0)};
  for (std::uint64_t i = 0; snapshot.chunk(i, 0) != nullptr; ++i) {
    left.replica.receive(at(501), two, pack(SnapshotChunk{7, i, 2}, *snapshot.chunk(i, 0)),
                         left.out);
  }
  left.accept(far + 1);
  left.replica.kill_role("all");
  for (const Bytes& record : left.out.records) {
    left.replica.recover_role("acceptor", record);
  }
  left.replica.start_role("acceptor", at(502), left.out);
  BOOST_TEST((left.replica.acceptor()->floor() == far));
  BOOST_TEST(left.replica.acceptor()->accepted_after({}).size() == 1U);
}

// A diskless acceptor may have accepted another value since, without a record.
BOOST_AUTO_TEST_CASE(a_diskless_acceptors_value_in_a_snapshot_is_never_applied) {
  Effects out;
  PaxosReplica replica{one, {one, two}, {.acceptor = AcceptorMemory::diskless}};
  replica.restore(pack(Accept{ballot(1, 2), {1}, {}}, ""));
  replica.recover(pack(Applied{{1}}));
  replica.start(at(0), out);
  BOOST_TEST(replica.learner()->applied().value == 0U);
}

BOOST_AUTO_TEST_CASE(separate_roles_record_a_slot_as_applied_only_after_its_value) {
  Slot furthest;
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    Effects out;
    LateRoles replica{one, {one, two}, {.seed = seed}};
    replica.start(at(0), out);
    found(replica, {two}, out);
    for (std::uint64_t slot = 1; slot <= 50; ++slot) {
      replica.receive(at(501), two, pack(Accept{ballot(2, 2), {slot}, {slot}}, ""), out);
      replica.tick(at(501), out);
      replica.receive(at(501), one, pack(Ask{}), out);  // the learner records how far it is
      if (slot == 10 + seed) {
        replica.kill_role("acceptor");
      }
      replica.tick(at(501), out);
    }
    Slot accepted;
    for (const Bytes& record : out.records) {
      if (const auto accept = unpack_with_body<Accept>(record)) {
        accepted = accept->first.slot;
      } else if (const auto applied = unpack<Applied>(record)) {
        BOOST_REQUIRE_LE(applied->slot.value, accepted.value);
        furthest = std::max(furthest, applied->slot);
      }
    }
  }
  BOOST_TEST(furthest.value > 10U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos
