// A replica answers from its own copy only while no majority can have removed it.
#include "phase3_2pc/requests/read_lease.h"

#include <boost/test/unit_test.hpp>

#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {
namespace {

constexpr Duration lease_step = std::chrono::milliseconds{10};
constexpr Duration past_every_lease = std::chrono::seconds{2};

bool has_kind(const Cluster::Mail& mail, MessageKind kind) {
  return static_cast<MessageKind>(mail.message.front()) == kind;
}

/// Cuts all links between `group` and the other nodes of 1 to `count`.
void cut_off(Cluster& cluster, const std::set<std::uint32_t>& group, std::uint32_t count) {
  for (std::uint32_t from = 1; from <= count; ++from) {
    for (std::uint32_t to = 1; to <= count; ++to) {
      if (group.contains(from) != group.contains(to)) {
        cluster.cut.insert({{from}, {to}});
      }
    }
  }
}

/// Returns as soon as it is answered.
Reply await_answer(Cluster& cluster, RequestId id) {
  cluster.settle();
  for (int i = 0; i < 1000 && !cluster.answers.contains(id); ++i) {
    cluster.pass(lease_step);
  }
  return cluster.answers.at(id);
}

Status status_of(Cluster& cluster, std::uint32_t at, const Command& command) {
  return await_answer(cluster, cluster.ask(at, command)).status;
}

Status removal_of(Cluster& cluster, std::uint32_t node,
                  std::optional<std::vector<NodeId>> dead = {}) {
  const MemberChange change{.verb = MemberVerb::remove, .node = {node}, .dead = std::move(dead)};
  return await_answer(cluster, cluster.change(1, change)).status;
}

/// Node 3 seems dead to the others, but gets its grants: as when its disk hangs.
void mute_third(Cluster& cluster) {
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.from == NodeId{3} && !has_kind(mail, MessageKind::lease_request);
  };
  cluster.pass(past_every_lease);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase3_read_lease)

BOOST_AUTO_TEST_CASE(reads_continue_while_half_of_the_members_or_more_run) {
  for (std::uint32_t count = 1; count <= 6; ++count) {
    Cluster cluster{count};
    for (std::uint32_t up = count; up > 0; --up) {
      cluster.pass(past_every_lease);
      const Status expected = 2 * up >= count ? Status::not_found : Status::unavailable;
      BOOST_TEST((status_of(cluster, 1, get("k")) == expected), up << " of " << count);
      cluster.crash({up});
    }
  }
}

BOOST_AUTO_TEST_CASE(a_replica_without_a_lease_answers_nothing_from_its_copy) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(3);
  cut_off(cluster, {3}, 3);
  cluster.pass(past_every_lease);
  for (const Verb verb : {Verb::get, Verb::scan, Verb::erase, Verb::compare_and_set}) {
    BOOST_TEST((status_of(cluster, 3, {.verb = verb, .key = key}) == Status::unavailable));
  }
  const RequestId waits = cluster.ask(3, get(key));
  cluster.cut.clear();
  BOOST_TEST((await_answer(cluster, waits).status == Status::not_found));
}

BOOST_AUTO_TEST_CASE(two_of_five_that_are_removed_together_give_each_other_no_lease) {
  Cluster cluster{5};
  cut_off(cluster, {4, 5}, 5);
  cluster.pass(past_every_lease);
  removal_of(cluster, 4);
  BOOST_TEST((removal_of(cluster, 5, std::vector<NodeId>{}) == Status::ok));
  BOOST_TEST((status_of(cluster, 1, put("k", "new")) == Status::ok));
  BOOST_TEST((status_of(cluster, 4, get("k")) == Status::unavailable));
}

BOOST_AUTO_TEST_CASE(a_removal_waits_for_the_grants_of_every_member) {
  for (const std::uint32_t only_grantor : {1U, 2U}) {
    Cluster cluster{3};
    cluster.cut = {{{3}, {3 - only_grantor}}};
    mute_third(cluster);
    BOOST_TEST((status_of(cluster, 3, get("k")) == Status::not_found));
    BOOST_TEST((removal_of(cluster, 3) == Status::ok));
    BOOST_TEST((status_of(cluster, 3, get("k")) == Status::unavailable));
  }
}

BOOST_AUTO_TEST_CASE(a_restarted_member_assumes_that_it_has_just_granted_a_lease) {
  const TwoPhaseOptions options;
  Outbox outbox{{}};
  ReadLease lease{options, outbox};
  const Instant start{std::chrono::hours{1}};
  lease.start(start, 1);
  BOOST_TEST(lease.is_granted_to(start + options.lease - lease_step, {2}));
  BOOST_TEST(!lease.is_granted_to(start + options.lease, {2}));
}

BOOST_AUTO_TEST_CASE(a_grant_counts_from_its_request_for_one_process_and_one_disk) {
  const TwoPhaseOptions options;
  const DisksOfCluster list{.members = {{{1}, 11, {}}, {{2}, 12, {}}, {{3}, 13, {}}}};
  const Instant asked{std::chrono::hours{1}};
  const auto is_held = [&](const LeaseMessage& grant, Duration later) {
    Outbox outbox{{}};
    ReadLease lease{options, outbox};
    lease.start(asked, 7);
    lease.on_grant(asked + later, {2}, grant);  // as after a pause
    lease.count_grants(list, {});
    lease.set_time(asked + later);
    return lease.is_held();
  };
  BOOST_TEST(is_held({.disk = 12, .process = 7, .asked = asked}, options.lease * 89 / 100));
  BOOST_TEST(!is_held({.disk = 12, .process = 7, .asked = asked}, options.lease * 95 / 105));
  BOOST_TEST(!is_held({.disk = 12, .process = 6, .asked = asked}, {}));
  BOOST_TEST(!is_held({.disk = 22, .process = 7, .asked = asked}, {}));
}

BOOST_AUTO_TEST_CASE(a_member_that_missed_a_list_needs_a_lease_under_it_too) {
  Cluster cluster{2};
  cluster.start({3});
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.to == NodeId{2} && has_kind(mail, MessageKind::list_news);
  };
  const RequestId add = cluster.change(1, {.verb = MemberVerb::add, .node = {3}});
  BOOST_TEST((await_answer(cluster, add).status == Status::ok));
  cut_off(cluster, {2}, 3);
  cluster.pass(past_every_lease);
  BOOST_TEST((removal_of(cluster, 2, std::vector<NodeId>{}) == Status::ok));
  BOOST_TEST((status_of(cluster, 2, get("k")) == Status::unavailable));
}

BOOST_AUTO_TEST_CASE(a_member_is_replaced_only_when_silent_and_its_old_disk_gets_no_lease) {
  Cluster cluster{3};
  const Cluster::Node old = std::exchange(cluster.node(3), {});
  cluster.start({3});
  const auto old_speaks = [&](bool only_for_a_lease) {
    Effects out;
    old.replica->tick(cluster.now(), out);
    for (const Send& send : out.sends) {
      const Cluster::Mail mail{{3}, send.to, send.message};
      if (mail.to == NodeId{1} &&
          (!only_for_a_lease || has_kind(mail, MessageKind::lease_request))) {
        Effects answers;
        cluster.at(1).receive(cluster.now(), {3}, mail.message, answers);
        cluster.end_turn({1}, answers);
      }
    }
    cluster.pass(10 * lease_step);
  };
  cluster.pass(30 * lease_step);  // until the new disk has applied
  const RequestId add = cluster.change(1, {.verb = MemberVerb::add, .node = {3}});
  for (int i = 0; i < 100 && !cluster.answers.contains(add); ++i) {
    old_speaks(false);
  }
  BOOST_TEST(cluster.answers.at(add).why.starts_with("node 3 still answers on its old disk"));
  const RequestId again = cluster.change(1, {.verb = MemberVerb::add, .node = {3}});
  BOOST_TEST((await_answer(cluster, again).status == Status::ok));
  cluster.crash({3});
  cluster.sent.clear();
  old_speaks(true);
  BOOST_TEST(std::ranges::none_of(cluster.sent, [](const Cluster::Mail& mail) {
    return mail.is(MessageKind::lease_grant, {1}, {3});
  }));
}

BOOST_AUTO_TEST_CASE(a_minority_removes_only_members_that_the_caller_calls_dead) {
  Cluster cluster{2};
  cluster.crash({2});
  cluster.pass(past_every_lease);
  BOOST_TEST((removal_of(cluster, 2, std::nullopt) == Status::bad_request));
  BOOST_TEST((removal_of(cluster, 2, std::vector<NodeId>{}) == Status::bad_request));
  BOOST_TEST((removal_of(cluster, 2, std::vector{NodeId{3}}) == Status::bad_request));
  BOOST_TEST((removal_of(cluster, 2, std::vector{NodeId{2}}) == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_minority_replaces_only_a_member_that_the_caller_calls_dead) {
  Cluster cluster{2};
  cluster.pass(past_every_lease);
  cluster.wipe({2});
  cluster.start({2});
  cluster.pass(past_every_lease);
  MemberChange add{.verb = MemberVerb::add, .node = {2}};
  BOOST_TEST((await_answer(cluster, cluster.change(1, add)).status == Status::bad_request));
  add.dead = std::vector{NodeId{2}};
  BOOST_TEST((await_answer(cluster, cluster.change(1, add)).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_removed_coordinator_that_joins_again_does_not_deny_what_the_others_commit) {
  TwoPhaseOptions options;
  options.denial_timeout = std::chrono::minutes{1};  // so it still waits when it is back
  Cluster cluster{3, options};
  const std::string key = cluster.key_of_home(3);
  cluster.cut = {{{1}, {3}}, {{2}, {3}}};
  const RequestId write = cluster.ask(3, put(key, "new"));
  cluster.settle();
  cut_off(cluster, {3}, 3);
  cluster.pass(past_every_lease);
  BOOST_TEST((removal_of(cluster, 3, std::vector<NodeId>{}) == Status::ok));
  BOOST_TEST(cluster.told(1, get(key)).value == "new");
  cluster.cut.clear();
  cluster.send_handshake({1}, {3});  // it learns of its removal …
  cluster.settle();
  cluster.send_handshake({3}, {1});  // … and applies
  const RequestId add = cluster.change(1, {.verb = MemberVerb::add, .node = {3}});
  BOOST_TEST((await_answer(cluster, add).status == Status::ok));
  BOOST_TEST((await_answer(cluster, write).status == Status::unknown));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::two_phase
