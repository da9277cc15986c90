// While the members change, no data is lost, and no client gets an answer that turns out to be
// wrong.
#include <algorithm>

#include <boost/test/unit_test.hpp>

#include "phase3_2pc/replica/two_phase_replica.h"
#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Sends a request to node `at`, and repeats it while the node says that it can be repeated. Like
/// `ctl --force`, the request calls every node dead that may be silent.
Reply change(Cluster& cluster, std::uint32_t at, MemberVerb verb, std::uint32_t node) {
  Reply reply{.status = Status::unavailable, .value = {}, .why = "not asked"};
  for (int i = 0;
       i < 10 && (reply.status == Status::unavailable || reply.status == Status::unknown); ++i) {
    const RequestId id = cluster.change(
        at, {.verb = verb, .node = {node}, .dead = std::vector<NodeId>{{1}, {2}, {3}, {4}}});
    for (int wait = 0; wait < 50 && !cluster.answers.contains(id); ++wait) {
      cluster.pass(milliseconds{100});
    }
    reply = cluster.answers[id];
  }
  return reply;
}

bool is_listed(Cluster& cluster, std::uint32_t at, std::uint32_t node) {
  return cluster.at(at).changes().now().find({node}) != nullptr;
}

/// Nodes 1 and 2 are lost. Node 3 removes them and reads `key`.
std::string read_of_survivor(Cluster& cluster, const std::string& key) {
  cluster.wipe({1});
  cluster.wipe({2});
  cluster.pass(seconds{2});
  change(cluster, 3, MemberVerb::remove, 1);
  BOOST_TEST((change(cluster, 3, MemberVerb::remove, 2).status == Status::ok));
  return cluster.told(3, get(key)).value;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase3_members)

BOOST_AUTO_TEST_CASE(founders_agree_on_their_disks_and_on_a_name_for_the_cluster) {
  Cluster cluster{3};
  cluster.pass(seconds{1});
  const DisksOfCluster& first = cluster.at(1).changes().now();
  BOOST_TEST(first.cluster != 0U);
  for (std::uint32_t node = 1; node <= 3; ++node) {
    BOOST_TEST((cluster.at(node).changes().now() == first));
    BOOST_TEST(first.find({node})->disk == cluster.at(node).identity().disk());
  }
}

BOOST_AUTO_TEST_CASE(two_foundings_with_the_same_seed_have_different_ids) {
  const auto founded_at = [](Instant now) {
    TwoPhaseReplica replica{{1}, {NodeId{1}}, {.seed = 7, .listen = {}}};
    Effects out;
    replica.start(now, out);
    replica.tick(now, out);
    return replica.changes().now();
  };
  const DisksOfCluster first = founded_at(Instant{seconds{1}});
  const DisksOfCluster second = founded_at(Instant{seconds{2}});
  BOOST_TEST(first.cluster != second.cluster);
  BOOST_TEST(first.members.at(0).disk != second.members.at(0).disk);
}

BOOST_AUTO_TEST_CASE(a_node_is_added_with_all_that_the_others_hold) {
  Cluster cluster{2};
  cluster.pass(seconds{1});
  for (std::uint64_t i = 0; i < 50; ++i) {
    cluster.told(1, put("k" + std::to_string(i), std::string(20'000, 'x'), {"c", 1 + i, 0}));
  }
  cluster.start({3});
  BOOST_TEST((cluster.told(3, get("k1")).status == Status::unavailable));
  BOOST_TEST((change(cluster, 2, MemberVerb::add, 3).status == Status::ok));
  cluster.pass(seconds{1});
  check_alike(cluster, 3);
  BOOST_TEST(cluster.told(3, get("k7")).value.size() == 20'000U);
  BOOST_TEST((cluster.told(3, put("k7", "v")).status == Status::ok));
  BOOST_TEST(cluster.told(1, get("k7")).value == "v");
  for (std::uint32_t node = 1; node <= 3; ++node) {  // everything is on its disk
    cluster.crash({node});
    cluster.start({node});
  }
  cluster.pass(seconds{1});
  check_alike(cluster, 3);
  BOOST_TEST(cluster.told(3, get("k7")).value == "v");
  BOOST_TEST((cluster.told(3, put("k8", "v")).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_vote_that_was_given_under_another_list_does_not_count) {
  Cluster cluster{2};
  Bytes vote;
  cluster.loses = [&vote](const Cluster::Mail& mail) {
    const bool is_vote = mail.is(MessageKind::vote, {2}, {1});
    vote = is_vote ? mail.message : vote;
    return is_vote;
  };
  const RequestId asked = cluster.ask(1, put(cluster.key_of_home(1), "v"));
  cluster.settle();
  auto votes = wire::decode<ListMessage<Vote>>(ByteView{vote}.substr(1)).value();
  const std::uint64_t current = votes.header.list;
  for (const std::uint64_t list : {current - 1, current}) {
    votes.header.list = list;
    Effects out;
    cluster.at(1).receive(cluster.now(), {2}, vote.front() + wire::encode(votes), out);
    cluster.end_turn({1}, out);
    cluster.settle();
    BOOST_TEST(cluster.answers.contains(asked) == (list == current));
  }
}

BOOST_AUTO_TEST_CASE(adding_a_member_at_a_new_address_changes_every_list) {
  Cluster cluster{3};
  const RequestId moved =
      cluster.change(1, {.verb = MemberVerb::add, .node = {3}, .address = "h:3"});
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.answers.at(moved).status == Status::ok));
  for (std::uint32_t node = 1; node <= 3; ++node) {
    BOOST_TEST(cluster.at(node).changes().now().find({3})->address == "h:3");
  }
}

BOOST_AUTO_TEST_CASE(a_snapshot_that_is_about_to_end_takes_no_chunk_of_a_new_members_copy) {
  Cluster cluster{1};
  constexpr int keys = 20;  // more chunks than are sent at once
  for (int i = 0; i < keys; ++i) {
    cluster.told(1, put(std::to_string(i), std::string(200'000, 'x')));
  }
  cluster.start({2});
  cluster.pass(seconds{1});
  BOOST_REQUIRE(cluster.at(1).begin_snapshot());
  while (cluster.at(1).next_snapshot_piece().size() > 1) {  // the last chunk has one byte
  }
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.is(MessageKind::snapshot_ack, {2}, {1});
  };
  cluster.change(1, {.verb = MemberVerb::add, .node = {2}, .address = {}});
  cluster.pass(milliseconds{100});
  BOOST_TEST(cluster.at(1).next_snapshot_piece().empty());
  cluster.loses = [](const Cluster::Mail&) { return false; };
  cluster.pass(seconds{3});
  for (int i = 0; i < keys; ++i) {
    BOOST_TEST(cluster.told(2, get(std::to_string(i))).value.size() == 200'000U);
  }
}

BOOST_AUTO_TEST_CASE(a_node_that_changes_its_disk_during_the_add_is_added_by_the_next_one) {
  Cluster cluster{3};
  cluster.wipe({3});
  cluster.start({3});
  cluster.pass(seconds{2});
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.is(MessageKind::snapshot_chunk, {1}, {3});
  };
  const RequestId add = cluster.change(1, {.verb = MemberVerb::add, .node = {3}, .address = {}});
  cluster.pass(milliseconds{400});
  cluster.wipe({3});
  cluster.start({3});
  cluster.loses = [](const Cluster::Mail&) { return false; };
  cluster.pass(seconds{5});
  BOOST_TEST((cluster.answers[add].status == Status::unavailable));
  BOOST_TEST(cluster.answers[add].why == "it has another disk now");
  BOOST_TEST((change(cluster, 1, MemberVerb::add, 3).status == Status::ok));
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.told(3, put("k", "v")).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_member_that_has_just_lost_its_disk_is_removed_when_first_asked) {
  Cluster cluster{3};
  cluster.wipe({3});
  cluster.start({3});
  cluster.pass(milliseconds{400});
  const RequestId gone =
      cluster.change(1, {.verb = MemberVerb::remove, .node = {3}, .address = {}});
  cluster.pass(seconds{5});
  BOOST_TEST((cluster.answers[gone].status == Status::ok));
  BOOST_TEST(!is_listed(cluster, 2, 3));
}

BOOST_AUTO_TEST_CASE(who_was_dead_when_its_removal_was_asked_for_may_have_come_back) {
  Cluster cluster{3};
  cluster.crash({2});
  cluster.crash({3});
  cluster.pass(seconds{2});
  const RequestId gone =
      cluster.change(1, {.verb = MemberVerb::remove, .node = {2}, .dead = std::vector{NodeId{2}}});
  cluster.start({2});
  cluster.pass(milliseconds{500});
  cluster.cut = {{{2}, {1}}, {{1}, {2}}};  // 2 is up and serves reads
  cluster.pass(seconds{2});
  cluster.start({3});
  cluster.pass(seconds{5});
  BOOST_TEST((cluster.answers[gone].status == Status::aborted));
  BOOST_TEST(is_listed(cluster, 1, 2));
}

BOOST_AUTO_TEST_CASE(who_learns_that_it_was_removed_serves_no_read_in_the_same_turn) {
  Cluster cluster{2};
  cluster.told(1, put("k", "old"));
  cluster.pass(seconds{1});
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.is(MessageKind::list_news, {1}, {2});
  };
  const RequestId gone =
      cluster.change(1, {.verb = MemberVerb::remove, .node = {2}, .address = {}});
  cluster.pass(milliseconds{300});
  BOOST_TEST_REQUIRE((cluster.answers[gone].status == Status::ok));
  BOOST_TEST((cluster.told(1, put("k", "new")).status == Status::ok));
  cluster.loses = {};
  Effects out;
  for (const Cluster::Mail& mail : cluster.sent) {
    if (mail.is(MessageKind::list_news, {1}, {2})) {
      cluster.at(2).receive(cluster.now(), {1}, mail.message, out);
    }
  }
  cluster.at(2).request(cluster.now(), {77}, get("k"), out);
  cluster.at(2).tick(cluster.now(), out);
  BOOST_TEST_REQUIRE(out.answers.size() == 1U);
  BOOST_TEST((out.answers.front().reply.status == Status::unavailable));
}

BOOST_AUTO_TEST_CASE(who_is_added_while_its_participant_is_down_serves_when_that_is_back) {
  Cluster cluster{2};
  cluster.told(1, put("k", "v"));
  cluster.start({3});
  const auto loses_news = [](const Cluster::Mail& mail) {
    return mail.to == NodeId{3} &&
           static_cast<MessageKind>(mail.message.front()) == MessageKind::list_news;
  };
  cluster.loses = loses_news;
  cluster.change(2, {.verb = MemberVerb::add, .node = {3}, .address = {}});
  cluster.pass(seconds{1});
  BOOST_REQUIRE(is_listed(cluster, 2, 3));
  BOOST_REQUIRE(!is_listed(cluster, 3, 3));
  cluster.at(3).kill_role("participant");
  cluster.loses = [](const Cluster::Mail&) { return false; };
  cluster.pass(seconds{1});
  BOOST_REQUIRE(is_listed(cluster, 3, 3));
  BOOST_TEST((cluster.told(3, get("k")).status == Status::unavailable));
  cluster.start_role(3, "participant");
  cluster.pass(seconds{1});
  BOOST_TEST(cluster.told(3, get("k")).value == "v");
  BOOST_TEST((cluster.told(3, put("k", "w")).status == Status::ok));
  check_alike(cluster, 3);
}

BOOST_AUTO_TEST_CASE(
    an_older_copy_of_a_newcomers_disk_serves_nothing_when_it_hears_the_list_again) {
  Cluster cluster{2};
  cluster.told(1, put("k", "old"));
  cluster.start({3});
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.to == NodeId{3} &&
           static_cast<MessageKind>(mail.message.front()) == MessageKind::list_news;
  };
  cluster.change(2, {.verb = MemberVerb::add, .node = {3}, .address = {}});
  cluster.pass(seconds{1});
  const std::vector<Bytes> copy = cluster.node(3).records;
  cluster.loses = [](const Cluster::Mail&) { return false; };
  cluster.pass(seconds{1});
  BOOST_REQUIRE((cluster.told(1, put("k", "new")).status == Status::ok));
  cluster.crash({3});
  cluster.node(3).records = copy;
  cluster.loses = [](const Cluster::Mail& mail) {  // only the list arrives for now
    return mail.to == NodeId{3} &&
           static_cast<MessageKind>(mail.message.front()) == MessageKind::heartbeat;
  };
  cluster.start({3});
  cluster.pass(milliseconds{200});
  BOOST_REQUIRE(is_listed(cluster, 3, 3));
  BOOST_TEST(cluster.told(3, get("k")).value != "old");
  cluster.loses = [](const Cluster::Mail&) { return false; };
  cluster.pass(seconds{1});
  BOOST_TEST(!cluster.at(3).serves());
}

BOOST_AUTO_TEST_CASE(a_replica_that_lost_its_disk_comes_back_on_another) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(3);
  BOOST_TEST((cluster.told(1, put(key, "v")).status == Status::ok));
  cluster.wipe({3});
  cluster.start({3});
  cluster.pass(seconds{2});
  BOOST_TEST((cluster.told(1, put(key, "w")).status == Status::unavailable));
  BOOST_TEST((change(cluster, 1, MemberVerb::add, 3).status == Status::ok));
  cluster.pass(seconds{1});
  BOOST_TEST(cluster.told(3, get(key)).value == "v");
  BOOST_TEST((cluster.told(2, put(key, "w")).status == Status::ok));
  check_alike(cluster, 3);
}

BOOST_AUTO_TEST_CASE(a_removed_node_serves_nobody_and_the_others_go_on) {
  Cluster cluster{3};
  cluster.pass(seconds{1});
  cluster.told(1, put("k", "old"));
  BOOST_TEST((change(cluster, 1, MemberVerb::remove, 3).status == Status::ok));
  cluster.settle();
  BOOST_TEST((cluster.told(3, get("k")).status == Status::unavailable));
  BOOST_TEST((cluster.told(2, put("k", "new")).status == Status::ok));
  cluster.crash({3});
  cluster.start({3});
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.told(3, get("k")).status == Status::unavailable));
  BOOST_TEST((change(cluster, 2, MemberVerb::add, 3).status == Status::ok));
  cluster.pass(seconds{1});
  BOOST_TEST(cluster.told(3, get("k")).value == "new");
}

BOOST_AUTO_TEST_CASE(without_the_dead_that_are_removed_updates_go_on) {
  Cluster cluster{4};
  cluster.pass(seconds{1});
  cluster.told(1, put("k", "old"));
  cluster.crash({3});
  cluster.crash({4});
  cluster.pass(seconds{2});
  BOOST_TEST((change(cluster, 1, MemberVerb::remove, 3).status == Status::unavailable));
  BOOST_TEST((change(cluster, 1, MemberVerb::remove, 4).status == Status::ok));
  BOOST_TEST(!is_listed(cluster, 2, 3));
  BOOST_TEST((cluster.told(2, put("k", "new")).status == Status::ok));
  cluster.start({3});  // it was only stopped
  cluster.pass(seconds{2});
  BOOST_TEST((cluster.told(3, get("k")).status == Status::unavailable));
}

BOOST_AUTO_TEST_CASE(what_a_lost_coordinator_left_in_doubt_is_committed_without_it) {
  Cluster cluster{3};
  cluster.pass(seconds{1});
  const std::string key = cluster.key_of_home(3);
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.from == NodeId{3} &&
           static_cast<MessageKind>(mail.message.front()) == MessageKind::decide;
  };
  BOOST_TEST((cluster.told(3, put(key, "v")).status == Status::ok));  // and no other replica knows
  cluster.wipe({3});
  cluster.pass(seconds{2});
  BOOST_TEST((cluster.told(1, put(key, "w")).status == Status::unavailable));
  BOOST_TEST((change(cluster, 1, MemberVerb::remove, 3).status == Status::ok));
  cluster.settle();
  BOOST_TEST(cluster.told(1, get(key)).value == "v");
  BOOST_TEST(cluster.told(2, get(key)).value == "v");
  check_alike(cluster, 2);
  cluster.crash({2});
  cluster.start({2});
  cluster.pass(seconds{1});
  check_alike(cluster, 2);
}

BOOST_AUTO_TEST_CASE(nobody_is_told_that_it_was_not_done_before_another_replica_knows) {
  Cluster cluster{3};
  cluster.pass(seconds{1});
  const std::string key = cluster.key_of_home(3);
  cluster.cut = {{{1}, {3}}, {{2}, {3}}};  // it gets no vote
  const RequestId asked = cluster.ask(3, put(key, "v"));
  cluster.settle();
  cluster.cut.insert({{{3}, {1}}, {{3}, {2}}});
  cluster.pass(seconds{2});
  BOOST_TEST((cluster.answers[asked].status == Status::unknown));
  cluster.wipe({3});
  cluster.pass(seconds{2});
  BOOST_TEST((change(cluster, 1, MemberVerb::remove, 3).status == Status::ok));
  cluster.settle();
  BOOST_TEST(cluster.told(1, get(key)).value == "v");
}

BOOST_AUTO_TEST_CASE(a_write_that_a_cut_off_member_has_promised_is_unknown_at_every_replica) {
  for (const std::uint32_t asked_at : {1U, 2U}) {
    Cluster cluster{3};
    const std::string key = cluster.key_of_home(1);
    cluster.cut = {{{3}, {1}}, {{3}, {2}}};
    if (asked_at == 2) {
      cluster.cut.insert({{1}, {2}});  // it forwards the write, and never promises it
    }
    const RequestId asked = cluster.ask(asked_at, put(key, "v"));
    cluster.settle();
    cluster.cut.insert({{{1}, {3}}, {{2}, {3}}});
    cluster.pass(seconds{2});
    BOOST_TEST((cluster.answers.at(asked).status == Status::unknown));
    BOOST_TEST(read_of_survivor(cluster, key) == "v");
  }
}

BOOST_AUTO_TEST_CASE(a_write_is_called_aborted_when_no_member_holds_any_of_its_attempts) {
  Cluster cluster{3, {.inquire_after = seconds{10}}};
  cluster.loses = [](const Cluster::Mail& mail) {  // 3 learns only of aborts for certain
    if (!mail.is(MessageKind::decide, {1}, {3})) {
      return mail.is(MessageKind::prepare, {1}, {2});
    }
    const auto decisions = wire::decode<ListMessage<Decision>>(ByteView{mail.message}.substr(1));
    return !decisions || std::ranges::none_of(decisions->items, &Decision::for_certain);
  };
  const RequestId asked = cluster.ask(1, put(cluster.key_of_home(1), "v"));
  cluster.settle();
  const TxnId first = cluster.at(1).coordinator().mark();
  const ListMessage<Vote> busy{.header = {.list = cluster.at(1).changes().now().version},
                               .items = {{first, VoteValue::busy}}};
  Effects out;
  cluster.at(1).receive(cluster.now(), {2}, encode_as(MessageKind::vote, busy), out);
  cluster.end_turn({1}, out);
  cluster.pass(milliseconds{100});
  BOOST_TEST(cluster.retries > 0);
  BOOST_TEST(cluster.at(3).participant().holds(first));
  cluster.pass(seconds{2});
  BOOST_TEST((cluster.answers.at(asked).status == Status::aborted));
  BOOST_TEST(!cluster.at(3).participant().holds(first));
}

BOOST_AUTO_TEST_CASE(a_write_waits_for_a_home_that_is_starting_and_is_not_done_if_it_never_left) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(1);
  cluster.crash({1});
  cluster.cut = {{{2}, {1}}, {{3}, {1}}};
  cluster.start({1});
  cluster.settle();
  const RequestId early = cluster.ask(2, put(key, "early"));
  cluster.pass(seconds{2});
  BOOST_TEST((cluster.answers.at(early).status == Status::unavailable));
  const RequestId timely = cluster.ask(2, put(key, "timely"));
  cluster.settle();
  cluster.cut.clear();
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.answers.at(timely).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_refusal_of_a_restarted_home_says_nothing_about_its_earlier_boot) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(1);
  cluster.cut = {{{1}, {2}}, {{3}, {1}}, {{3}, {2}}};
  const RequestId asked = cluster.ask(2, put(key, "v"));
  cluster.settle();
  cluster.cut = {{{1}, {3}}, {{3}, {1}}, {{3}, {2}}};
  cluster.crash({1});
  cluster.start({1});
  cluster.pass(milliseconds{100});
  cluster.at(1).kill_role("participant");  // so that it refuses the next copy at once
  cluster.bring_again(MessageKind::forward, {2}, {1});
  BOOST_TEST((cluster.answers.at(asked).status == Status::unknown));
  BOOST_TEST(read_of_survivor(cluster, key) == "v");
}

BOOST_AUTO_TEST_CASE(who_has_promised_a_list_waits_for_the_replica_that_makes_it) {
  Cluster cluster{3};
  cluster.pass(seconds{1});
  cluster.loses = [](const Cluster::Mail& mail) {
    return static_cast<MessageKind>(mail.message.front()) == MessageKind::list_news;
  };
  const RequestId removal =
      cluster.change(1, {.verb = MemberVerb::remove, .node = {3}, .address = {}});
  cluster.pass(milliseconds{100});
  BOOST_TEST((cluster.answers[removal].status == Status::ok));  // and no other replica knows
  BOOST_TEST(is_listed(cluster, 2, 3));
  const RequestId waits = cluster.ask(3, get("k"));
  cluster.crash({1});
  cluster.loses = [](const Cluster::Mail&) { return false; };
  const RequestId update = cluster.ask(2, put("k", "v"));
  cluster.pass(seconds{2});
  BOOST_TEST((cluster.answers[waits].status == Status::unavailable));
  BOOST_TEST((cluster.answers[update].status != Status::ok));
  cluster.crash({2});  // its promise survives it
  cluster.start({2});
  cluster.start({1});
  cluster.pass(seconds{2});
  BOOST_TEST(!is_listed(cluster, 2, 3));
  BOOST_TEST((cluster.told(2, put("k", "v")).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_change_whose_maker_is_lost_gives_way_to_one_that_removes_it) {
  Cluster cluster{3};
  cluster.pass(seconds{1});
  cluster.loses = [](const Cluster::Mail& mail) {
    return static_cast<MessageKind>(mail.message.front()) == MessageKind::list_news;
  };
  cluster.change(1, {.verb = MemberVerb::remove, .node = {3}, .address = {}});
  cluster.pass(milliseconds{100});
  cluster.loses = [](const Cluster::Mail&) { return false; };
  cluster.wipe({1});
  cluster.pass(seconds{2});
  BOOST_TEST((change(cluster, 2, MemberVerb::remove, 1).status == Status::ok));
  cluster.pass(seconds{1});
  BOOST_TEST(is_listed(cluster, 2, 3));
  BOOST_TEST((cluster.told(3, put("k", "v")).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_restarted_member_stays_if_the_proposer_of_its_removal_is_lost) {
  Cluster cluster{4};
  cluster.crash({3});
  cluster.pass(seconds{2});
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.is(MessageKind::proposal, {1}, {2});
  };
  cluster.change(1, {.verb = MemberVerb::remove, .node = {3}, .address = {}});
  cluster.pass(milliseconds{200});
  BOOST_REQUIRE(cluster.at(4).changes().takes_for_dead({3}));
  cluster.wipe({1});
  cluster.start({3});
  cluster.pass(seconds{2});
  BOOST_TEST((change(cluster, 2, MemberVerb::remove, 1).status == Status::ok));
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.told(3, put("k", "v")).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(who_promised_to_leave_takes_no_cluster_over_that_may_have_gone_on) {
  Cluster cluster{2};
  cluster.pass(seconds{1});
  cluster.loses = [](const Cluster::Mail& mail) {
    return static_cast<MessageKind>(mail.message.front()) == MessageKind::list_news;
  };
  BOOST_TEST((change(cluster, 1, MemberVerb::remove, 2).status == Status::ok));
  cluster.cut = {{{1}, {2}}, {{2}, {1}}};
  BOOST_TEST((cluster.told(1, put("k", "v")).status == Status::ok));
  cluster.pass(seconds{2});
  const Reply reply = change(cluster, 2, MemberVerb::remove, 1);
  BOOST_TEST((reply.status == Status::unavailable));
  BOOST_TEST(reply.why.starts_with("node 1 may have continued without the others: restart it"));
}

BOOST_AUTO_TEST_CASE(who_promised_to_leave_goes_on_when_the_only_other_disk_is_lost) {
  for (const MemberVerb verb : {MemberVerb::add, MemberVerb::remove}) {
    Cluster cluster{2};
    cluster.told(1, put("k", "old"));
    cluster.pass(seconds{1});
    cluster.cut = {{{2}, {1}}};
    cluster.change(1, {.verb = MemberVerb::remove, .node = {2}, .address = {}});
    cluster.pass(milliseconds{100});
    BOOST_REQUIRE(cluster.at(2).changes().is_leaving());
    cluster.wipe({1});
    cluster.cut.clear();
    cluster.start({1});
    cluster.pass(seconds{2});
    BOOST_TEST((change(cluster, 2, verb, 1).status == Status::ok));
    cluster.pass(seconds{1});
    BOOST_TEST(cluster.told(2, get("k")).value == "old");
    BOOST_TEST((cluster.told(2, put("k", "new")).status == Status::ok));
  }
}

BOOST_AUTO_TEST_CASE(a_removed_node_ends_the_change_that_it_was_asked_for) {
  Cluster cluster{2};
  cluster.pass(seconds{1});
  cluster.loses = [](const Cluster::Mail& mail) {
    return static_cast<MessageKind>(mail.message.front()) == MessageKind::list_news;
  };
  BOOST_TEST((change(cluster, 1, MemberVerb::remove, 2).status == Status::ok));
  cluster.cut = {{{1}, {2}}, {{2}, {1}}};
  cluster.pass(seconds{2});
  const RequestId removal =
      cluster.change(2, {.verb = MemberVerb::remove, .node = {1}, .dead = std::vector{NodeId{1}}});
  cluster.pass(seconds{1});
  BOOST_TEST(!cluster.answers.contains(removal));  // it waits for replica 1
  cluster.loses = [](const Cluster::Mail&) { return false; };
  cluster.cut.clear();
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.answers[removal].status == Status::unavailable));
  BOOST_TEST(cluster.answers[removal].why == "this replica is no member");
  BOOST_TEST((cluster.told(1, put("k", "v")).status == Status::ok));
  BOOST_TEST(is_listed(cluster, 2, 1));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::two_phase
