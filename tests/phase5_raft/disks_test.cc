// Raft thesis, 3.8: a server that lost its persistent state must not return under its old identity.
#include <boost/test/unit_test.hpp>

#include "common/core/check.h"
#include "tests/phase5_raft/raft_group.h"

namespace kv::raft {
namespace {

using std::chrono::seconds;

/// How often `node` reported it.
int noted(RaftGroup& group, std::uint32_t node, const std::string& words) {
  int count = 0;
  for (const NotedLine& line : group.notes()) {
    count += line.node.value == node && line.fields.contains(words) ? 1 : 0;
  }
  return count;
}

void add(RaftGroup& group, std::uint32_t leader, std::uint32_t node) {
  const RequestId id{1'000'000 + node};
  group.step(leader, [&](RaftReplica& replica, Instant now, Effects& out) {
    replica.change_members(
        now, id, {.verb = MemberVerb::add, .node = {node}, .address = std::to_string(node)}, out);
  });
  BOOST_REQUIRE(group.run_until([&] { return group.answer(id) != nullptr; }));
  BOOST_REQUIRE(group.is(id, Status::ok));
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase5_disks)

BOOST_AUTO_TEST_CASE(an_acknowledged_write_outlives_a_disk_that_comes_back_empty) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.cut(3);
  const RequestId put = group.put(1, "k", "acknowledged");
  group.settle();
  BOOST_TEST(group.is(put, Status::ok));  // by nodes 1 and 2
  group.crash(1);
  group.crash(2);
  group.wipe(2);
  group.start(2);
  group.heal();
  group.run(seconds{10});
  // 2 with its new disk, and 3, would be a majority that knows nothing of the write.
  BOOST_TEST(!group.raft(2).leads());
  BOOST_TEST(!group.raft(3).leads());
  group.start(1);
  const std::uint32_t leader = group.elect();
  BOOST_TEST(leader != 0U);
  BOOST_TEST(leader != 2U);
  const RequestId get = group.get(leader, "k");
  group.settle();
  BOOST_TEST(group.is(get, Status::ok, "acknowledged"));
}

// Otherwise a replica with --seed would return on an empty disk under its old identity.
BOOST_AUTO_TEST_CASE(a_new_disk_gets_its_own_disk_id_even_with_the_same_seed) {
  const auto disk_id_at = [](Instant start) {
    RaftReplicaOptions options;
    options.seed = 5;
    RaftReplica replica{NodeId{1}, {NodeId{1}, NodeId{2}, NodeId{3}}, options};
    Effects out;
    replica.start(start, out);
    BOOST_REQUIRE(!out.records.empty());
    return out.records.front();
  };
  const Instant first{seconds{1}};
  BOOST_TEST(disk_id_at(first) == disk_id_at(first));
  BOOST_TEST(disk_id_at(first) != disk_id_at(first + seconds{1}));
}

BOOST_AUTO_TEST_CASE(a_disk_that_came_back_empty_is_refused_with_one_line_that_says_what_to_do) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.crash(3);
  group.wipe(3);
  group.start(3);
  group.run(seconds{5});
  BOOST_TEST(!group.speaks(3));
  BOOST_TEST(noted(group, 3, "event=refused by=") == 1);
  BOOST_TEST(noted(group, 3, "quintet ctl remove, then add") == 1);
  const RequestId get = group.get(3, "k");
  BOOST_REQUIRE(group.answer(get) != nullptr);
  BOOST_TEST((group.answer(get)->status == Status::unavailable));
  BOOST_TEST(group.raft(1).leads());  // the others continue
}

BOOST_AUTO_TEST_CASE(a_new_cluster_begins_when_a_majority_of_the_others_has_met_each_disk) {
  RaftGroup group{5};
  group.crash(1);
  group.wipe(1);
  for (const std::uint32_t node : {2U, 3U, 4U, 5U}) {
    group.crash(node);
    group.wipe(node);
  }
  for (const std::uint32_t node : {1U, 2U, 3U}) {
    group.start(node);
  }
  group.run(seconds{3});
  BOOST_TEST(!group.speaks(1));  // two of four others are no majority
  group.start(4);
  group.run(seconds{3});
  for (const std::uint32_t node : {1U, 2U, 3U, 4U}) {
    BOOST_TEST(group.speaks(node));
  }
  BOOST_TEST(group.elect() != 0U);
}

BOOST_AUTO_TEST_CASE(who_was_met_once_takes_part_after_a_restart_alone) {
  RaftGroup group{3};
  group.cut(2);
  group.restart(2);
  BOOST_TEST(group.speaks(2));
  for (int i = 0; i < 2; ++i) {  // and after a snapshot replaced its records
    BOOST_REQUIRE(group.snapshot(2));
    group.restart(2);
    BOOST_TEST(group.speaks(2));
  }
}

BOOST_AUTO_TEST_CASE(a_snapshot_keeps_the_disk_ids_of_the_peers) {
  RaftGroup group{3};
  for (const std::uint32_t node : {1U, 2U}) {
    BOOST_REQUIRE(group.snapshot(node));
    group.restart(node);
  }
  group.crash(3);
  group.wipe(3);
  group.start(3);
  group.run(seconds{1});
  BOOST_TEST(!group.speaks(3));
}

BOOST_AUTO_TEST_CASE(a_replica_that_may_not_take_part_neither_votes_nor_acknowledges) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.crash(3);
  group.wipe(3);
  group.cut(3);  // it hears only us
  group.start(3);
  group.drop_mail();
  group.post(1, 3, RequestVote{.term = {99}, .last_index = {99}, .last_term = {99}});
  group.post(1, 3, AppendEntries{.term = {99}, .previous = {}, .previous_term = {}, .commit = {}});
  group.heal();
  for (int i = 0; i < 2; ++i) {
    group.deliver_one();
  }
  BOOST_TEST(group.raft(3).term().value == 0U);
  BOOST_TEST(!group.take_mail<Vote>(3, 1).has_value());
  BOOST_TEST(!group.take_mail<Appended>(3, 1).has_value());
}

BOOST_AUTO_TEST_CASE(a_cluster_has_an_id_and_knows_its_disks_from_its_first_leader_on) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(seconds{1});
  const Membership& members = group.raft(2).membership();
  BOOST_TEST(members.cluster != 0U);
  for (const std::uint32_t node : {1U, 2U, 3U}) {
    BOOST_TEST(members.disk_of({node}) == group.disk(node));
  }
  BOOST_TEST((group.raft(1).log().last() == Index{1}));  // it is the first entry
}

BOOST_AUTO_TEST_CASE(founders_that_lost_their_disks_found_no_second_cluster) {
  RaftGroup group{5, {}, 2};
  const std::uint32_t leader = group.elect();
  BOOST_REQUIRE(leader != 0U);
  for (const std::uint32_t node : {3U, 4U, 5U}) {
    add(group, leader, node);
  }
  const RequestId put = group.put(leader, "k", "acknowledged");
  group.settle();
  BOOST_REQUIRE(group.is(put, Status::ok));
  for (const std::uint32_t node : {1U, 2U}) {
    group.crash(node);
    group.wipe(node);
  }
  group.start(1);
  group.start(2);
  group.run(seconds{5});
  BOOST_TEST(!group.speaks(1));
  BOOST_TEST(!group.speaks(2));
  const std::uint32_t next = group.elect();
  BOOST_TEST(next > 2U);
  const RequestId get = group.get(next, "k");
  group.run(seconds{1});
  BOOST_TEST(group.is(get, Status::ok, "acknowledged"));
}

BOOST_AUTO_TEST_CASE(a_node_that_comes_back_on_a_new_disk_votes_when_it_knows_that_it_is_a_member) {
  RaftReplicaOptions options;
  options.log_bytes_kept = 1024;
  options.log_bytes_worth = 1024;
  RaftGroup group{4, options, 3};
  BOOST_REQUIRE(group.make_leader(1));
  for (int i = 0; i < 400; ++i) {
    group.put(1, "k" + std::to_string(i), std::string(2000, 'v'));
    group.settle();
  }
  const RequestId added{5'000'000};
  group.step(1, [&](RaftReplica& replica, Instant now, Effects& out) {
    replica.change_members(now, added, {.verb = MemberVerb::add, .node = {4}, .address = "a:1"},
                           out);
  });
  BOOST_REQUIRE(group.run_until([&] { return group.raft(1).sending_snapshot(); }));
  BOOST_TEST(!group.speaks(4));
  group.post(2, 4,
             RequestVote{.term = {99}, .last_index = {9999}, .last_term = {98}, .transfer = true});
  group.run(std::chrono::milliseconds{5});
  BOOST_TEST((group.raft(4).term() < Term{99}));
  BOOST_REQUIRE(group.run_until([&] { return group.answer(added) != nullptr; }));
  BOOST_TEST(group.speaks(4));
}

BOOST_AUTO_TEST_CASE(the_only_member_that_is_left_starts_though_it_had_joined) {
  RaftGroup group{2, {}, 1};
  BOOST_REQUIRE(group.make_leader(1));
  add(group, 1, 2);
  group.step(1, [](RaftReplica& replica, Instant now, Effects& out) {
    replica.change_members(now, {7}, {.verb = MemberVerb::transfer, .node = {2}, .address = {}},
                           out);
  });
  BOOST_REQUIRE(group.run_until([&] { return group.raft(2).knows_commit(); }));
  group.step(2, [](RaftReplica& replica, Instant now, Effects& out) {
    replica.change_members(now, {8}, {.verb = MemberVerb::remove, .node = {1}, .address = {}}, out);
  });
  group.run(seconds{1});
  group.crash(1);
  group.crash(2);
  group.start(2, std::vector<NodeId>{});
  BOOST_TEST(group.elect() == 2U);
}

BOOST_AUTO_TEST_CASE(what_another_disk_of_a_member_answers_counts_for_nothing) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.cut(2);
  group.cut(3);
  const RequestId put = group.put(1, "k", "v");
  group.settle();
  const Appended all{.term = {1}, .round = 99, .matched = true, .match = {2}, .disk = 4711};
  group.post(2, 1, all);
  group.heal();
  group.deliver_one();
  BOOST_TEST(group.answer(put) == nullptr);
}

BOOST_AUTO_TEST_CASE(an_older_copy_of_a_disk_is_found_out_by_the_leader_that_heard_it) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(seconds{1});
  const std::vector<Bytes> copy = group.records(2);
  group.put(1, "k", "v");
  group.run(seconds{1});
  group.crash(2);
  group.restore(2, copy);
  group.start(2);
  group.run(seconds{1});
  BOOST_TEST(!group.speaks(2));
  group.restart(2);
  group.run(seconds{1});
  BOOST_TEST(!group.speaks(2));  // and never again
  BOOST_TEST(noted(group, 2, "event=refused") >= 1);
}

namespace {

/// Nodes 1 and 2 acknowledge a write while node 3 is cut off. Then node 1's disk forgets it, and
/// node 3 wins the next term. Node 2 has heard nothing since the write.
void lose_a_write_of_node_2(RaftGroup& group) {
  BOOST_REQUIRE(group.make_leader(1));
  group.run(seconds{1});
  group.cut(3);
  const std::vector<Bytes> copy = group.records(1);
  const RequestId put = group.put(1, "k", "acknowledged");
  group.run(std::chrono::milliseconds{100});
  BOOST_REQUIRE(group.is(put, Status::ok));
  group.heal();
  group.cut(2);
  group.restore(1, copy);
  group.start(1);
  group.settle();
  BOOST_REQUIRE(group.make_leader(3));
}

void expect_halt_of_node_2(RaftGroup& group) {
  BOOST_TEST(noted(group, 2, "event=contradicted") == 1);
  const Reply* const reply = group.answer(group.get(2, "k"));
  check(reply != nullptr);
  BOOST_TEST((reply->status == Status::unavailable));
  BOOST_TEST(reply->why.contains("Keep this replica's directory"));
  BOOST_TEST(group.replica(2).has_halted());
  BOOST_TEST(!group.replica(2).begin_snapshot());
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_follower_whose_committed_entry_is_contradicted_halts_and_keeps_it) {
  RaftGroup group{3};
  lose_a_write_of_node_2(group);
  const std::string terms = group.terms(2);
  for (int start = 0; start < 2; ++start) {
    group.notes().clear();
    group.heal();
    group.run(seconds{1});
    expect_halt_of_node_2(group);
    BOOST_TEST(group.terms(2) == terms);
    group.restart(2);
  }
}

BOOST_AUTO_TEST_CASE(a_leader_can_contradict_entries_that_the_follower_has_discarded) {
  RaftReplicaOptions options;
  options.log_bytes_kept = options.log_bytes_worth = 0;
  RaftGroup group{3, options};
  BOOST_REQUIRE(group.make_leader(1));
  group.put(1, "k", "v");
  group.run(seconds{1});
  BOOST_REQUIRE(group.snapshot(2));
  group.restart(2);
  group.drop_mail();
  const Index base = group.raft(2).log().base();
  group.post(3, 2, AppendEntries{.term = {2}, .previous = base - 1, .previous_term = {2}});
  group.run(seconds{1});
  expect_halt_of_node_2(group);
}

BOOST_AUTO_TEST_CASE(a_snapshot_can_contradict_a_committed_entry) {
  RaftGroup group{3};
  lose_a_write_of_node_2(group);
  group.heal();
  group.drop_mail();
  const Term term = group.raft(3).term();
  group.post(3, 2,
             InstallSnapshot{.term = term,
                             .snapshot = 1,
                             .last_index = group.raft(2).commit(),
                             .last_term = term,
                             .membership = group.raft(3).membership()});
  group.deliver_one();
  expect_halt_of_node_2(group);
}

BOOST_AUTO_TEST_CASE(a_second_leader_in_a_term_halts_a_follower_or_the_first_leader) {
  for (const std::uint32_t first : {1U, 2U}) {
    RaftGroup group{3};
    BOOST_REQUIRE(group.make_leader(first));
    group.post(3, 2, AppendEntries{.term = group.raft(2).term()});
    group.settle();
    expect_halt_of_node_2(group);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::raft
