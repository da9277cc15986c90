// Which disk a replica has, and what is on it. A replica that lost some of it does not take part.
#include <boost/test/unit_test.hpp>

#include "phase3_2pc/replica/two_phase_replica.h"
#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

/// As commit d3b186c wrote it.
struct FirstKnownDisk {
  NodeId node;
  std::uint64_t disk = 0;

  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("disk", self.disk);
  }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(phase3_disks)

BOOST_AUTO_TEST_CASE(a_replica_that_lost_its_disk_is_kept_out_and_says_so) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(1);
  cluster.told(1, put(key, "v"));
  cluster.wipe({3});
  cluster.start({3});
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.at(3).identity().state() == DiskMemberState::waiting));
  const Reply reply = cluster.told(3, get(key));  // not NOT_FOUND
  BOOST_TEST((reply.status == Status::unavailable));
  BOOST_TEST(
      reply.why ==
      "this replica is no member: it lost its disk or the data on it, or was removed, or is not "
      "added yet");
  BOOST_TEST((cluster.told(1, put(key, "w")).status == Status::unavailable));  // at once
  BOOST_TEST(cluster.told(2, get(key)).value == "v");
}

BOOST_AUTO_TEST_CASE(a_lost_disk_is_found_out_where_nothing_was_ever_committed) {
  Cluster cluster{3};
  cluster.pass(seconds{1});
  cluster.wipe({3});
  cluster.start({3});
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.at(3).identity().state() == DiskMemberState::waiting));
}

BOOST_AUTO_TEST_CASE(before_the_first_list_a_busier_node_of_another_cluster_puts_nobody_out) {
  Cluster cluster{3};
  cluster.loses = [](const Cluster::Mail& mail) {
    return static_cast<MessageKind>(mail.message.front()) == MessageKind::proposal;
  };
  for (const NodeId node : {NodeId{1}, NodeId{2}, NodeId{3}}) {
    cluster.wipe(node);
  }
  for (const NodeId node : {NodeId{1}, NodeId{2}, NodeId{3}}) {
    cluster.start(node);
  }
  cluster.pass(seconds{1});
  TwoPhaseReplica& founder = cluster.at(1);
  BOOST_TEST_REQUIRE((founder.identity().may_vote() && founder.changes().now().cluster == 0));
  BOOST_TEST(founder.members().handshake.list.find({3})->disk == cluster.at(3).identity().disk());
  Heartbeat strangers{};
  strangers.disk = cluster.at(3).identity().disk() + 2;
  strangers.applied = strangers.committed = 10;
  Effects effects;
  founder.receive(cluster.now(), {3}, encode_as(MessageKind::heartbeat, strangers), effects);
  BOOST_TEST(founder.identity().may_vote());
}

BOOST_AUTO_TEST_CASE(a_replica_on_an_older_copy_of_its_disk_serves_nothing_and_says_so) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(3);
  cluster.told(1, put(key, "old"));
  const std::vector<Bytes> copy = cluster.node(3).records;
  BOOST_TEST((cluster.told(1, put(key, "new")).status == Status::ok));
  cluster.crash({3});
  cluster.node(3).records = copy;
  cluster.start({3});
  const RequestId early = cluster.ask(3, get(key));  // before any other replica has spoken to it
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.answers[early].status == Status::unavailable));
  BOOST_TEST((cluster.told(3, get(key)).status == Status::unavailable));
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.told(1, put(key, "w")).status == Status::unavailable));  // at once
  BOOST_TEST(cluster.told(2, get(key)).value == "new");
  BOOST_TEST_REQUIRE(!cluster.errors.empty());
  BOOST_TEST(cluster.errors.front().contains("event=disk_lost"));
}

BOOST_AUTO_TEST_CASE(a_peer_with_a_dead_role_vouches_for_no_copy_of_a_disk) {
  for (const char* const role : {"coordinator", "participant"}) {
    Cluster cluster{3};
    const std::string key = cluster.key_of_home(3);
    cluster.told(1, put(key, "old"));
    const std::vector<Bytes> copy = cluster.node(3).records;
    BOOST_TEST((cluster.told(1, put(key, "new")).status == Status::ok));
    cluster.pass(seconds{1});
    cluster.at(2).kill_role(role);
    cluster.crash({3});
    cluster.node(3).records = copy;
    cluster.cut = {{{1}, {3}}};
    cluster.start({3});
    cluster.pass(milliseconds{500});
    const RequestId read = cluster.ask(3, get(key));
    cluster.settle();
    BOOST_TEST(!cluster.answers.contains(read));  // 2 has spoken to it, and can't tell
    cluster.cut.clear();
    cluster.pass(seconds{1});
    BOOST_TEST((cluster.answers[read].status == Status::unavailable));
  }
}

BOOST_AUTO_TEST_CASE(a_replica_takes_part_when_its_peers_have_their_roles_back) {
  Cluster cluster{3};
  cluster.crash({3});
  cluster.at(1).kill_role("participant");
  cluster.at(2).kill_role("coordinator");
  cluster.start({3});
  cluster.pass(milliseconds{500});
  BOOST_TEST(!cluster.at(3).takes_part());
  cluster.start_role(1, "participant");
  cluster.start_role(2, "coordinator");
  cluster.pass(milliseconds{500});
  BOOST_TEST(cluster.at(3).takes_part());
  BOOST_TEST((cluster.told(3, put("k", "v")).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(who_waits_at_a_replica_that_is_found_to_be_lost_is_told_at_once) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(1);
  cluster.told(1, put(key, "old"));
  cluster.pass(seconds{1});
  const std::vector<Bytes> copy = cluster.node(3).records;
  cluster.loses = [](const Cluster::Mail& mail) { return mail.is(MessageKind::decide, {1}, {2}); };
  BOOST_TEST((cluster.told(1, put(key, "new")).status == Status::ok));
  cluster.crash({3});
  cluster.node(3).records = copy;
  cluster.cut = {{{1}, {3}}, {{1}, {2}}};
  cluster.start({3});
  cluster.pass(milliseconds{300});
  BOOST_TEST(cluster.at(3).takes_part());  // 2 knows no more than it does
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.is(MessageKind::prepare, {2}, {3}) || mail.is(MessageKind::vote, {1}, {3});
  };
  const RequestId own = cluster.ask(3, put(cluster.key_of_home(3), "x"));
  const RequestId forwarded = cluster.ask(3, put(cluster.key_of_home(2), "x"));
  cluster.settle();
  cluster.cut = {{{1}, {2}}};
  cluster.pass(milliseconds{260});
  BOOST_TEST((cluster.at(3).identity().state() == DiskMemberState::waiting));
  BOOST_TEST((cluster.answers.contains(own) && cluster.answers.contains(forwarded)));
  BOOST_TEST(
      (cluster.answers[own].status == Status::unavailable));  // 1 has not recorded this process
  BOOST_TEST((cluster.answers[forwarded].status == Status::unknown));
}

BOOST_AUTO_TEST_CASE(any_peer_that_knows_a_later_boot_recognises_an_older_copy_of_a_disk) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(1);
  cluster.told(1, put(key, "old"));
  cluster.pass(seconds{1});
  cluster.crash({3});
  const std::vector<Bytes> copy = cluster.node(3).records;
  cluster.start({3});
  cluster.pass(seconds{1});
  cluster.loses = [](const Cluster::Mail& mail) { return mail.is(MessageKind::decide, {1}, {2}); };
  BOOST_TEST((cluster.told(1, put(key, "new")).status == Status::ok));
  cluster.crash({3});
  cluster.node(3).records = copy;
  cluster.cut = {{{1}, {3}}, {{1}, {2}}};
  cluster.start({3});
  cluster.pass(milliseconds{300});  // 2 has not applied the write either, but knows the boot
  BOOST_TEST((cluster.at(3).identity().state() == DiskMemberState::waiting));
}

BOOST_AUTO_TEST_CASE(an_older_copy_of_a_coordinator_aborts_no_write_that_it_has_forgotten) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(3);
  cluster.told(3, put(key, "old"));
  cluster.pass(seconds{1});
  cluster.crash({3});
  const std::vector<Bytes> copy = cluster.node(3).records;
  cluster.start({3});
  cluster.pass(seconds{1});
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.is(MessageKind::decide, {3}, {2}) || mail.is(MessageKind::decide, {1}, {2});
  };
  BOOST_TEST((cluster.told(3, put(key, "new")).status == Status::ok));
  cluster.crash({3});
  cluster.node(3).records = copy;
  cluster.cut = {{{1}, {3}}, {{2}, {3}}};
  cluster.start({3});
  cluster.pass(milliseconds{50});
  cluster.crash({3});
  cluster.cut = {};
  cluster.start({3});  // its boot is later than that of the write
  cluster.pass(seconds{1});
  cluster.loses = [](const Cluster::Mail& /*mail*/) { return false; };
  cluster.pass(seconds{2});
  BOOST_TEST(cluster.told(2, get(key)).value == "new");
}

BOOST_AUTO_TEST_CASE(a_member_of_the_first_version_is_one_still_though_another_is_away) {
  Cluster cluster{3};
  for (std::uint32_t node = 1; node <= 3; ++node) {
    ListRecord<FirstKnownDisk> met;
    for (std::uint32_t other = 1; other <= 3; ++other) {
      met.items.push_back({{other}, 100 + other});
    }
    cluster.wipe({node});
    cluster.node(node).records = {encode_as(RecordKind::booted, Booted{4}),
                                  encode_as(RecordKind::met, met)};
  }
  cluster.start({1});
  cluster.start({2});
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.told(1, get("k")).status == Status::not_found));
  cluster.start({3});
  cluster.pass(seconds{1});
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.told(1, put("k", "v")).status == Status::ok));
  BOOST_TEST(cluster.at(3).changes().now().find({1})->disk == 101U);
}

BOOST_AUTO_TEST_CASE(a_disk_stays_known_through_restarts_and_snapshots) {
  Cluster cluster{3};
  cluster.told(1, put("k", "v"));
  BOOST_TEST(cluster.snapshot(1));
  BOOST_TEST(cluster.snapshot(2));
  for (std::uint32_t i = 1; i <= 2; ++i) {
    cluster.crash({i});
    cluster.start({i});
  }
  cluster.wipe({3});
  cluster.start({3});
  cluster.pass(seconds{1});
  BOOST_TEST(cluster.at(1).identity().may_vote());
  BOOST_TEST((cluster.at(3).identity().state() == DiskMemberState::waiting));
}

BOOST_AUTO_TEST_CASE(a_new_replica_takes_no_part_before_it_has_heard_of_all_the_others) {
  Cluster cluster{3};
  cluster.wipe({1});
  cluster.wipe({2});
  cluster.wipe({3});
  cluster.start({1});
  cluster.start({2});
  cluster.pass(seconds{1});
  const RequestId late = cluster.ask(1, get("k"));
  cluster.pass(seconds{4});
  BOOST_TEST((cluster.answers[late].status == Status::unavailable));
  const RequestId early = cluster.ask(1, put("k", "v"));
  cluster.start({3});
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.answers[early].status == Status::ok));  // it waited
  BOOST_TEST(cluster.told(3, get("k")).value == "v");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::two_phase
