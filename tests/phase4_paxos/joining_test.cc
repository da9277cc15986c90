// A node joins while clients write.
#include <boost/test/unit_test.hpp>

#include "phase4_paxos/replica/paxos_replica.h"
#include "tests/common/kv/replica_cluster.h"
#include "tests/phase4_paxos/role_step.h"

namespace kv::paxos {
BOOST_AUTO_TEST_SUITE(phase4_joining)

namespace {

using std::chrono::milliseconds;

/// Node 1 is the only member, and node 2 waits to be added.
struct Joining {
  Joining() {
    cluster.start_all();
    cluster.pass(std::chrono::seconds{2});
  }

  /// Node 1 takes a write every 20 ms, while one sync of node 2 lasts for `span`.
  void write_during_sync(Duration span) {
    cluster.hang_disk(two);
    for (const Instant end = cluster.now() + span; cluster.now() < end;) {
      cluster.ask(one, Command{.verb = Verb::put, .key = "k", .value = "v"});
      cluster.pass(milliseconds{20});
    }
  }
  RequestId add() { return cluster.change(one, {.verb = MemberVerb::add, .node = two}); }
  bool is_member() {
    return cluster.replica_as<PaxosReplica>(one).configurations().nodes().size() == 2;
  }

  test::ReplicaCluster cluster{
      2, [](NodeId self) {
        const PaxosOptions options{
            .seed = self.value, .log_level = Level::error, .window_slots = 16};
        return std::make_unique<PaxosReplica>(self, std::vector{one}, options);
      }};
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_node_with_a_slow_disk_is_added_under_steady_writes) {
  for (const int sync_ms : {100, 600}) {
    Joining joining;
    const auto pass = [&](int ms) {
      for (int passed = 0; passed < ms; passed += sync_ms) {
        joining.write_during_sync(milliseconds{sync_ms});
        joining.cluster.mend_disk(two);
        joining.cluster.settle();
      }
    };
    pass(2000);
    joining.add();
    pass(3000);
    BOOST_TEST(joining.is_member(), "with syncs of " << sync_ms << " ms");
  }
}

BOOST_FIXTURE_TEST_CASE(a_node_whose_disk_hangs_is_not_added, Joining) {
  write_during_sync(milliseconds{300});
  add();
  write_during_sync(std::chrono::seconds{3});
  BOOST_TEST(!is_member());
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::paxos
