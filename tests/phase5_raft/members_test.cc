// An operator changes the members: kv::Members in Raft.
#include "common/replica/members/members.h"

#include <boost/test/unit_test.hpp>

#include "tests/phase5_raft/raft_group.h"

namespace kv::raft {
namespace {

using std::chrono::seconds;

constexpr std::uint64_t first_id = 1'000'000;

struct Operator {
  explicit Operator(RaftGroup& its_group) : group(its_group) {}

  /// One request. Its answer comes later.
  RequestId ask(std::uint32_t node, MemberVerb verb, std::uint32_t whom) {
    const RequestId id{first_id + ++asked};
    const MemberChange change{
        .verb = verb,
        .node = {whom},
        .address = verb == MemberVerb::add ? "10.0.0." + std::to_string(whom) + ":7111" : ""};
    group.step(node, [&](RaftReplica& replica, Instant now, Effects& out) {
      replica.change_members(now, id, change, out);
    });
    return id;
  }
  /// How it ended within some seconds.
  std::string outcome(RequestId id) {
    group.run(seconds{5});
    const Reply* const reply = group.answer(id);
    return reply == nullptr ? "no answer" : std::string{name_of(reply->status)} + " " + reply->why;
  }
  std::string change(std::uint32_t node, MemberVerb verb, std::uint32_t whom) {
    return outcome(ask(node, verb, whom));
  }

  RaftGroup& group;
  std::uint64_t asked = 0;
};

std::string listed(RaftGroup& group, std::uint32_t node) {
  std::string text;
  for (const Member& member : group.replica(node).members().members) {
    text += (text.empty() ? "" : " ") + std::to_string(member.node.value) + "=" +
            std::string{name_of(member.state)};
  }
  return text;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase5_members)

BOOST_AUTO_TEST_CASE(a_node_that_is_added_learns_first_and_then_votes) {
  RaftGroup group{4, {}, 3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  for (int i = 0; i < 50; ++i) {
    group.put(1, "k" + std::to_string(i), "v");
  }
  group.settle();
  BOOST_TEST(op.change(1, MemberVerb::add, 4) == "ok ");
  for (std::uint32_t node = 1; node <= 4; ++node) {
    BOOST_TEST(group.raft(node).membership().text() == "1,2,3,4");
    BOOST_TEST(listed(group, node) == "1=voter 2=voter 3=voter 4=voter");
  }
  // All replicas have its address from the log.
  BOOST_TEST(group.replica(2).members().members.back().address == "10.0.0.4:7111");
  BOOST_TEST(op.change(1, MemberVerb::add, 4) == "ok ");  // done already
  // Two of the four others may be missing now: three with the new one are a majority.
  group.crash(2);
  const RequestId put = group.put(1, "k", "with the newcomer");
  group.run(seconds{1});
  BOOST_TEST(group.is(put, Status::ok));
}

BOOST_AUTO_TEST_CASE(one_that_gets_its_vote_by_the_leaders_last_message_can_be_elected) {
  RaftGroup group{4, {}, 3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(seconds{1});
  op.ask(1, MemberVerb::add, 4);
  BOOST_REQUIRE(group.run_until([&] { return group.raft(1).membership().joint(); }));
  group.cut(1, 4);
  BOOST_REQUIRE(group.run_until([&] {
    return group.raft(2).membership().votes({4}) && !group.raft(2).membership().joint() &&
           !group.raft(3).membership().joint();
  }));
  group.settle();
  group.heal();
  group.cut(1, 2);
  group.cut(1, 3);
  group.put(1, "k", "v");  // 4 has more than 2 and 3: they need it, and only it can win
  BOOST_REQUIRE(group.run_until([&] { return group.raft(4).membership().votes({4}); }));
  group.crash(1);
  group.drop_mail();
  group.heal();
  BOOST_TEST(group.elect() == 4U);
}

BOOST_AUTO_TEST_CASE(a_learner_that_is_silent_is_given_no_vote_however_much_it_has) {
  RaftGroup group{4, {}, 3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(seconds{1});
  op.ask(1, MemberVerb::add, 4);
  BOOST_TEST(group.run_until([&] { return group.raft(1).membership().has_learner({4}); }));
  group.cut(4);  // the first attempt ends here
  group.run(seconds{5});
  group.heal();
  group.run(seconds{5});
  group.crash(4);
  group.run(seconds{5});
  group.crash(3);
  group.run(seconds{5});
  BOOST_TEST(op.change(1, MemberVerb::add, 4) == "unavailable node 4 has not caught up yet");
  BOOST_TEST(group.raft(1).membership().text() == "1,2,3 learners 4");
  const RequestId put = group.put(1, "k", "v");  // two of three are up
  group.run(seconds{1});
  BOOST_TEST(group.is(put, Status::ok));
}

BOOST_AUTO_TEST_CASE(a_leader_that_is_cut_off_does_not_say_that_a_node_is_no_member) {
  RaftGroup group{4, {}, 3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  BOOST_TEST(op.change(1, MemberVerb::remove, 4) == "ok ");
  group.cut(1);
  BOOST_TEST(op.change(1, MemberVerb::remove, 4).starts_with("unavailable"));
}

BOOST_AUTO_TEST_CASE(a_follower_refuses_a_member_change_and_names_the_leader) {
  RaftGroup group{3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(2));
  BOOST_TEST(op.change(1, MemberVerb::remove, 3) ==
             "unavailable node 2 leads: send the request there");
}

BOOST_AUTO_TEST_CASE(a_leader_that_is_removed_hands_over_first) {
  RaftGroup group{3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  const std::string first = op.change(1, MemberVerb::remove, 1);
  const std::uint32_t next = group.elect();
  BOOST_TEST(next != 1U);
  BOOST_TEST(first ==
             "unavailable node " + std::to_string(next) + " leads: send the request there");
  BOOST_TEST(op.change(next, MemberVerb::remove, 1) == "ok ");
  BOOST_TEST(group.raft(next).membership().text() == "2,3");
  BOOST_TEST(listed(group, next) == "2=voter 3=voter");
}

BOOST_AUTO_TEST_CASE(who_missed_its_removal_is_told_when_it_wants_votes) {
  RaftGroup group{3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(seconds{1});
  group.cut(3);
  BOOST_TEST(op.change(1, MemberVerb::remove, 3) == "ok ");
  BOOST_TEST(group.replica(3).raft_store()->identity().may_vote());
  group.heal();
  group.run(seconds{5});
  BOOST_TEST(!group.replica(3).raft_store()->identity().may_vote());
}

BOOST_AUTO_TEST_CASE(leadership_goes_to_whom_it_is_transferred) {
  RaftGroup group{3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  const RequestId transfer = op.ask(1, MemberVerb::transfer, 3);
  group.settle();
  BOOST_TEST(group.raft(3).leads());
  BOOST_TEST(op.outcome(transfer) == "ok ");
  BOOST_TEST(op.change(3, MemberVerb::transfer, 7) ==
             "bad_request node 7 has no vote, so it cannot lead: choose a voting member");
  group.cut(2);
  BOOST_TEST(op.change(3, MemberVerb::transfer, 2) ==
             "aborted node 2 did not take over in time: check that it is running, "
             "and try again");
  BOOST_TEST(op.change(3, MemberVerb::transfer, 2) ==
             "aborted node 2: it has not answered lately, so it can't take over");
  BOOST_TEST(group.raft(3).leads());
}

BOOST_AUTO_TEST_CASE(a_leader_that_resigns_passes_over_voters_that_are_stopping_or_have_ended) {
  for (const bool has_ended : {false, true}) {
    RaftGroup group{5};
    Operator op{group};
    BOOST_REQUIRE(group.make_leader(1));
    BOOST_TEST(op.change(2, MemberVerb::resign, 0) == "ok ");
    if (has_ended) {
      group.crash(2);
    }
    const RequestId before = group.put(1, "k", "1");
    const RequestId resigned = op.ask(1, MemberVerb::resign, 0);
    const RequestId here = group.put(1, "k", "2");
    const RequestId there = group.put(5, "k", "3");
    group.settle();  // no time passes
    BOOST_TEST(group.raft(3).leads());
    for (const RequestId id : {before, resigned, here, there}) {
      BOOST_TEST(group.is(id, Status::ok));
    }
  }
}

BOOST_AUTO_TEST_CASE(a_successor_that_is_stopped_before_its_election_is_replaced) {
  RaftGroup group{5};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  bool was_chosen = false;
  group.loses = [&](const auto& mail) {
    const auto message = decode_message(mail.message);
    const bool chooses = mail.to.value == 2 && std::holds_alternative<TimeoutNow>(*message);
    was_chosen = was_chosen || chooses;
    return chooses;
  };
  const RequestId resigned = op.ask(1, MemberVerb::resign, 0);
  group.settle();
  BOOST_REQUIRE(was_chosen && group.raft(1).leads());
  op.ask(2, MemberVerb::resign, 0);
  group.settle();
  BOOST_TEST(group.raft(3).leads());
  BOOST_TEST(group.is(resigned, Status::ok));
}

BOOST_AUTO_TEST_CASE(a_leader_does_not_wait_if_all_are_stopping) {
  RaftGroup group{3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  op.ask(2, MemberVerb::resign, 0);
  op.ask(3, MemberVerb::resign, 0);
  const RequestId resigned = op.ask(1, MemberVerb::resign, 0);
  group.settle();
  BOOST_TEST(group.is(resigned, Status::aborted));
  BOOST_TEST(group.raft(1).may_propose());
}

BOOST_AUTO_TEST_CASE(a_leader_that_cannot_be_removed_says_so_before_it_hands_over) {
  RaftGroup group{3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  group.crash(3);
  for (const std::uint32_t node : {1U, 2U}) {
    group.restart(node);  // since its restart it has not heard that disk
  }
  const std::uint32_t leader = group.elect();
  BOOST_REQUIRE(leader != 0U);
  BOOST_TEST(op.change(leader, MemberVerb::remove, leader) ==
             "unavailable no majority of the future members answers, so the cluster could not work "
             "after this change: start the missing members");
  BOOST_TEST(group.raft(leader).leads());
}

BOOST_AUTO_TEST_CASE(a_member_that_moved_is_told_to_all_at_its_new_address) {
  RaftGroup group{3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  BOOST_TEST(op.change(1, MemberVerb::add, 3) == "ok ");
  for (const std::uint32_t node : {1U, 2U}) {
    BOOST_TEST(group.replica(node).members().members.back().address == "10.0.0.3:7111");
  }
}

BOOST_AUTO_TEST_CASE(a_disk_that_was_lost_returns_as_a_new_member_and_not_before) {
  RaftGroup group{4, {}, 3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  BOOST_REQUIRE(op.change(1, MemberVerb::add, 4) == "ok ");
  group.crash(4);
  group.wipe(4);
  group.start(4);
  group.run(seconds{2});
  BOOST_TEST(!group.speaks(4));
  BOOST_TEST(group.raft(4).log().last().value == 0U);
  BOOST_TEST(op.change(1, MemberVerb::remove, 4) == "ok ");
  BOOST_TEST(op.change(1, MemberVerb::add, 4) == "ok ");
  BOOST_TEST(group.speaks(4));
  BOOST_TEST(group.terms(4) == group.terms(1));
}

BOOST_AUTO_TEST_CASE(nodes_added_again_on_empty_disks_elect_no_stale_leader) {
  RaftGroup group{5};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(2));
  group.run(seconds{1});
  group.cut(1);  // it misses all changes, and still counts 4 and 5 as voters
  for (const std::uint32_t node : {5U, 4U}) {
    BOOST_REQUIRE(op.change(2, MemberVerb::remove, node) == "ok ");
    group.crash(node);
    group.wipe(node);
  }
  const RequestId put = group.put(2, "k", "acknowledged");
  group.settle();
  BOOST_REQUIRE(group.is(put, Status::ok));
  for (const std::uint32_t node : {5U, 4U}) {
    group.start(node, {{1}, {2}, {3}});
    op.ask(2, MemberVerb::add, node);
    BOOST_REQUIRE(group.run_until(
        [&] { return group.replica(node).raft_store()->identity().is_expected(); }));
    group.cut(node);  // before it gets the log
    group.run(seconds{5});
    BOOST_REQUIRE(group.raft(node).log().last().value == 0U);
  }
  group.crash(2);
  group.crash(3);
  group.heal();
  BOOST_REQUIRE(!group.run_until([&] { return group.raft(1).leads(); }));
  group.start(2);
  group.start(3);
  BOOST_REQUIRE(group.elect() != 0U);
  const RequestId get = group.get(1, "k");
  group.run(seconds{1});
  BOOST_TEST(group.is(get, Status::ok, "acknowledged"));
}

BOOST_AUTO_TEST_CASE(a_learner_that_died_is_removed_and_its_number_comes_back_on_another_disk) {
  RaftGroup group{4, {}, 3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  const RequestId added = op.ask(1, MemberVerb::add, 4);
  while (!group.raft(1).membership().has_learner({4})) {
    if (group.mail().empty()) {
      group.nudge(1);
    } else {
      group.deliver_one();
    }
  }
  group.crash(4);
  group.wipe(4);
  BOOST_TEST(op.outcome(added).starts_with("unknown node 4 has not caught up yet"));
  BOOST_TEST(op.change(1, MemberVerb::remove, 4) == "ok ");
  BOOST_TEST(listed(group, 1) == "1=voter 2=voter 3=voter");
  group.start(4);
  BOOST_TEST(op.change(1, MemberVerb::add, 4) == "ok ");
  BOOST_TEST(group.speaks(4));
}

BOOST_AUTO_TEST_CASE(nobody_is_removed_whom_the_rest_cannot_do_without) {
  RaftGroup group{3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  group.cut(3);
  group.run(seconds{1});
  BOOST_TEST(op.change(1, MemberVerb::remove, 2) ==
             "unavailable no majority of the future members answers, so the cluster could not work "
             "after this change: start the missing members");
  BOOST_TEST(op.change(1, MemberVerb::remove, 3) == "ok ");
  BOOST_TEST(op.change(1, MemberVerb::remove, 2).starts_with("ok"));
  BOOST_TEST(
      op.change(1, MemberVerb::remove, 1) ==
      "bad_request the last member with a vote can't leave the cluster: add another member first");
}

BOOST_AUTO_TEST_CASE(a_member_that_died_just_before_the_request_is_not_counted_on) {
  RaftGroup group{3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  BOOST_REQUIRE(op.change(1, MemberVerb::add, 3) == "ok ");
  group.crash(3);
  BOOST_TEST(op.change(1, MemberVerb::remove, 2) ==
             "unavailable no majority of the future members answers, so the cluster could not work "
             "after this change: start the missing members");
}

BOOST_AUTO_TEST_CASE(who_was_added_or_removed_is_known_after_snapshots_and_restarts) {
  RaftGroup group{4, {}, 3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  BOOST_REQUIRE(op.change(1, MemberVerb::add, 4) == "ok ");
  BOOST_REQUIRE(op.change(1, MemberVerb::remove, 3) == "ok ");
  for (const std::uint32_t node : {1U, 2U, 4U}) {
    BOOST_REQUIRE(group.snapshot(node));
    group.restart(node);
    BOOST_TEST(listed(group, node) == "1=voter 2=voter 4=voter");
  }
  BOOST_TEST(group.elect() != 0U);
}

BOOST_AUTO_TEST_CASE(a_node_is_added_however_many_were_removed_before) {
  constexpr std::uint32_t last = members_max + 4;
  RaftGroup group{last, {}, 3};
  Operator op{group};
  for (std::uint32_t node = 4; node <= last; ++node) {
    group.crash(node);
  }
  group.restart(1);  // it has heard of none of them now
  group.settle();
  BOOST_REQUIRE(group.make_leader(1));
  for (std::uint32_t node = 4; node <= last; ++node) {
    group.start(node);
    BOOST_TEST_REQUIRE(op.change(1, MemberVerb::add, node) == "ok ");
    BOOST_TEST_REQUIRE(op.change(1, MemberVerb::remove, node) == "ok ");
    group.send_handshake(node, 1);  // it connects once more before it is stopped
    group.settle();
    group.crash(node);
  }
}

BOOST_AUTO_TEST_CASE(a_voter_that_is_down_is_not_called_added_until_a_new_disk_replaces_it) {
  RaftGroup group{3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(seconds{1});
  group.crash(3);
  BOOST_TEST(op.change(1, MemberVerb::add, 3) ==
             "unavailable node 3 is a member, but does not answer");
  group.wipe(3);
  group.start(3);
  BOOST_TEST(op.change(1, MemberVerb::add, 3) == "ok ");
  BOOST_TEST(group.speaks(3));
}

BOOST_AUTO_TEST_CASE(a_node_that_was_never_heard_is_not_listed_after_its_removal) {
  RaftGroup group{4, {}, 3};
  Operator op{group};
  BOOST_REQUIRE(group.make_leader(1));
  group.crash(4);
  group.run(seconds{1});
  BOOST_TEST(op.change(1, MemberVerb::add, 4) ==
             "unavailable node 4 does not answer: start it on an empty disk, with --join");
  BOOST_TEST(op.change(1, MemberVerb::remove, 4) == "ok ");
  BOOST_TEST(listed(group, 1) == "1=voter 2=voter 3=voter");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::raft
