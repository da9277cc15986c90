#include "phase4_paxos/members/own_disk.h"

#include <boost/test/unit_test.hpp>

#include "tests/phase4_paxos/role_step.h"

namespace kv::paxos {
namespace {

const std::vector<NodeId> founders{one, two, three};

/// The disk of node 1 of three founders, in a cluster with an ID. Changes take effect 10 slots
/// later.
struct Disk {
  Disk() {
    disk.start(at(0), 11);
    for (const NodeId other : {two, three}) {
      disk.hear(at(0), other, {.disk = other.value, .answers = true, .noted = 11});
    }
    disk.tick(at(500));
    change({{one, 0, 11, {}}, {two, 0, 2, {}}, {three, 0, 3, {}}});
    disk.learn(known, {1});
  }

  /// Chosen in the slot after the first one of the last configuration.
  void change(std::vector<Voter> voters) {
    const Configuration last = known.latest();
    known.apply(
        last.from,
        {.base = last.number, .before = last.voters, .voters = std::move(voters), .cluster = 7},
        10);
  }
  /// A restart with what is durable.
  OwnDisk again() {
    OwnDisk next{one, founders, said.output};
    for (const Bytes& record : said.effects.records) {
      next.recover(*unpack<DiskRecord>(record));
    }
    next.start(at(1000), 99);
    return next;
  }

  Said said{one};
  OwnDisk disk{one, founders, said.output};
  Configurations known{founders};
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(phase4_own_disk, Disk)

BOOST_AUTO_TEST_CASE(an_acceptor_that_was_removed_answers_those_who_have_yet_to_learn) {
  change({{two, 0, 2, {}}, {three, 0, 3, {}}});
  disk.learn(known, {3});
  BOOST_TEST(!disk.waits());  // it is still a voter of some slots
  disk.learn(known, known.latest().from);
  BOOST_TEST(disk.waits());
  BOOST_TEST(disk.votes());
  BOOST_TEST(again().waits());
  BOOST_TEST(again().votes());
}

BOOST_AUTO_TEST_CASE(a_disk_that_was_disowned_is_silent_in_every_later_boot) {
  disk.disown(12);
  BOOST_TEST(!disk.votes());
  for (int boot = 0; boot < 2; ++boot) {
    OwnDisk next = again();
    BOOST_TEST(!next.votes());
    next.learn(known, {3});
    BOOST_TEST(!next.votes());
    BOOST_TEST(next.waits());
  }
}

BOOST_AUTO_TEST_CASE(a_disk_that_is_let_in_speaks_as_another_acceptor_at_once) {
  disk.disown(12);
  change({{one, 2, 12, {}}, {two, 0, 2, {}}, {three, 0, 3, {}}});
  disk.learn(known, {3});
  BOOST_TEST(disk.votes());
  BOOST_TEST(disk.incarnation() == 2U);
  BOOST_TEST(again().incarnation() == 2U);
}

// It was removed and added again. After its restart, the learner has not applied that yet.
BOOST_AUTO_TEST_CASE(a_member_does_not_wait_for_what_was_before_it_was_let_in) {
  change({{two, 0, 2, {}}, {three, 0, 3, {}}});
  known.forget(known.latest().from);
  const Configurations without = known;
  disk.learn(without, without.latest().from);
  change({{one, 3, 11, {}}, {two, 0, 2, {}}, {three, 0, 3, {}}});
  disk.learn(known, known.latest().from);
  OwnDisk next = again();
  next.learn(without, without.latest().from);
  BOOST_TEST(!next.waits());
}

// What earlier versions recorded about a disk that they refused, and about one that they accepted.
BOOST_AUTO_TEST_CASE(records_of_before_disks_waited_are_understood) {
  OwnDisk old{one, founders, said.output};
  old.recover({.node = 1, .disk = 5, .speaks = true, .incarnation = 3});
  BOOST_TEST(old.votes());
  BOOST_TEST(old.incarnation() == 3U);
  old.recover({.node = 1, .disk = 6, .speaks = false});
  old.start(at(0), 99);
  BOOST_TEST(!old.votes());
  BOOST_TEST(old.waits());
}

BOOST_AUTO_TEST_CASE(disks_that_are_missing_in_the_list_are_named_as_far_as_they_are_known) {
  std::vector<Voter> voters = Configurations{{one, two, three}}.latest().voters;
  disk.hear(at(0), two, {.disk = 2, .state = DiskMemberState::member, .list = known.disks({1})});
  voters = disk.with_disks(voters);
  BOOST_TEST(voters[0].disk == 11U);
  BOOST_TEST(voters[1].disk == 2U);
  BOOST_TEST(voters[2].disk == 0U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos
