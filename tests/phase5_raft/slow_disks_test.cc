// Reads and answers wait for no disk that they don't need.
#include <boost/test/unit_test.hpp>

#include "tests/phase5_raft/raft_group.h"

namespace kv::raft {
namespace {

/// Node 1 leads, and `k` is 1. The followers have the next write, but their disks have not.
struct WriteOnItsWay {
  explicit WriteOnItsWay(FeatureLevel level = newest_feature_level) : group(3, options_at(level)) {
    BOOST_REQUIRE(group.make_leader(1));
    group.put(1, "k", "1");
    group.run(std::chrono::milliseconds{100});
    group.hang_disk(2);
    group.hang_disk(3);
    write = group.put(1, "k", "2");
    group.settle();
  }

  static RaftReplicaOptions options_at(FeatureLevel level) {
    RaftReplicaOptions options;
    options.feature_level_max = level;
    return options;
  }

  RaftGroup group;
  RequestId write;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(phase5_slow_disks)

BOOST_FIXTURE_TEST_CASE(a_read_at_any_replica_waits_for_no_disk, WriteOnItsWay) {
  const RequestId at_leader = group.get(1, "k");
  const RequestId at_follower = group.get(2, "k");
  group.settle();
  BOOST_TEST(group.is(at_leader, Status::ok, "1"));
  BOOST_TEST(group.is(at_follower, Status::ok, "1"));
  BOOST_TEST(group.answer(write) == nullptr);
}

BOOST_AUTO_TEST_CASE(at_the_first_level_the_leader_only_asks_with_heartbeats) {
  WriteOnItsWay world{first_feature_level};
  const RequestId read = world.group.get(1, "k");
  world.group.settle();
  BOOST_TEST(world.group.answer(read) == nullptr);
  world.group.mend_disk(2);
  world.group.settle();
  BOOST_TEST((world.group.is(read, Status::ok, "1") || world.group.is(read, Status::ok, "2")));
}

BOOST_FIXTURE_TEST_CASE(a_follower_of_a_later_term_confirms_no_read, WriteOnItsWay) {
  group.cut(1);
  group.mend_disk(2);
  group.mend_disk(3);
  BOOST_REQUIRE(group.make_leader(2));
  group.put(2, "k", "3");
  group.settle();
  group.heal();
  group.post(1, 3, Confirm{.term = group.raft(2).term() + 1, .round = 100});
  group.post(1, 3, Confirm{.term = Term{1}, .round = 100});
  group.deliver_one();
  group.deliver_one();
  BOOST_TEST(!group.take_mail<Confirmed>(3, 1).has_value());
}

BOOST_FIXTURE_TEST_CASE(confirmations_keep_no_leader_whose_followers_disks_hang, WriteOnItsWay) {
  for (int i = 0; i < 100 && group.raft(1).leads(); ++i) {
    group.get(1, "k");
    group.run(std::chrono::milliseconds{10});
  }
  BOOST_TEST(!group.raft(1).leads());
}

BOOST_AUTO_TEST_CASE(a_follower_answers_a_committed_write_before_its_own_disk_has_it) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.hang_disk(2);
  const RequestId write = group.put(2, "k", "1");
  group.settle();
  BOOST_TEST(group.is(write, Status::ok));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::raft
