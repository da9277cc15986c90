// Only a member list lets a cluster stop a second one, so it must be there before any data.
#include <boost/test/unit_test.hpp>

#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {
BOOST_AUTO_TEST_SUITE(phase3_first_list)

BOOST_AUTO_TEST_CASE(a_founder_that_speaks_late_does_not_let_a_write_overtake_the_first_list) {
  Cluster cluster{3};
  for (const NodeId node : {NodeId{1}, NodeId{2}, NodeId{3}}) {
    cluster.wipe(node);
  }
  cluster.loses = [](const Cluster::Mail& mail) {
    const auto handshake = wire::handshake_in(mail.message);
    return mail.from == NodeId{2} && mail.to == NodeId{3} && handshake && handshake->answers;
  };
  for (const NodeId node : {NodeId{1}, NodeId{2}, NodeId{3}}) {
    cluster.start(node);
  }
  cluster.pass(std::chrono::milliseconds{200});
  BOOST_TEST_REQUIRE((cluster.at(1).identity().may_vote() && !cluster.at(3).identity().may_vote()));
  cluster.loses = [](const Cluster::Mail&) { return false; };
  const RequestId write = cluster.ask(1, put(cluster.key_of_home(1), "v"));
  cluster.pass(std::chrono::milliseconds{400});
  BOOST_TEST((cluster.answers.at(write).status == Status::ok));
  BOOST_TEST(cluster.at(3).changes().now().cluster != 0U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::two_phase
