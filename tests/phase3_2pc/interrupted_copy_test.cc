// A new member has the others' data, whatever interrupted its copy.
#include <boost/test/unit_test.hpp>

#include "phase3_2pc/replica/two_phase_replica.h"
#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {
namespace {

/// Node 1 adds node 3, which has received only the first chunk of its copy.
struct BegunCopy {
  BegunCopy() {
    cluster.told(1, put("k", "v"));
    cluster.start({3});
    cluster.start_role(3, "coordinator");  // as with --fail; then it can take snapshots
    cluster.start_role(3, "participant");
    cluster.loses = [](const Cluster::Mail& mail) {
      return mail.is(MessageKind::snapshot_chunk, {1}, {3}) &&
             wire::decode<SnapshotChunk>(ByteView{mail.message}.substr(1)).value().index > 0;
    };
    add_by(1);
    cluster.pass(std::chrono::milliseconds{500});
  }

  void add_by(std::uint32_t node) {
    cluster.change(node, {.verb = MemberVerb::add, .node = {3}, .address = {}});
  }
  void wait() { cluster.pass(std::chrono::seconds{5}); }
  void lose_nothing() {
    cluster.loses = [](const Cluster::Mail&) { return false; };
  }
  void check_after_a_restart(const std::string& value) {
    wait();
    cluster.crash({3});
    cluster.start({3});
    wait();
    BOOST_TEST(cluster.told(3, get("k")).value == value);
    check_alike(cluster, 3);
  }

  Cluster cluster{2};
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(phase3_interrupted_copy, BegunCopy)

BOOST_AUTO_TEST_CASE(the_next_copy_owes_nothing_to_it) {
  wait();
  cluster.told(1, put("k", "w"));
  add_by(2);
  check_after_a_restart("w");
}

BOOST_AUTO_TEST_CASE(a_snapshot_of_the_new_member_loses_no_chunk) {
  cluster.snapshot(3);
  lose_nothing();
  check_after_a_restart("v");
}

BOOST_AUTO_TEST_CASE(the_new_members_participant_may_restart) {
  cluster.at(3).kill_role("participant");
  cluster.start_role(3, "participant");
  lose_nothing();
  wait();
  add_by(1);
  check_after_a_restart("v");
}

BOOST_AUTO_TEST_CASE(its_late_chunks_never_become_a_members_data) {
  wait();
  cluster.told(1, put("k", "w"));
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.is(MessageKind::list_news, {1}, {3}) || mail.is(MessageKind::list_news, {2}, {3});
  };
  add_by(2);
  wait();
  Effects out;
  for (const Cluster::Mail& mail : cluster.sent) {
    if (mail.is(MessageKind::snapshot_chunk, {1}, {3})) {
      cluster.at(3).receive(cluster.now(), {1}, mail.message, out);
    }
  }
  cluster.end_turn({3}, out);
  lose_nothing();
  wait();
  BOOST_TEST(cluster.at(3).changes().now().find({3}) == nullptr);
  add_by(2);
  check_after_a_restart("w");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::two_phase
