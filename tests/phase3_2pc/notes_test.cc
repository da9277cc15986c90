// What the protocol logs at level info, for `quintet compare`.
#include <boost/test/unit_test.hpp>

#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {

BOOST_AUTO_TEST_SUITE(phase3_notes)

BOOST_AUTO_TEST_CASE(an_abort_that_is_tried_again_is_logged) {
  Cluster cluster{3, {.conflict = Conflict::wait_die}};
  cluster.cut = {{{1}, {2}}, {{3}, {1}}};
  cluster.ask(1, put("k", "older"));  // holds the key at 1 and 3
  cluster.settle();
  BOOST_TEST(cluster.retries == 0);
  cluster.ask(2, put("k", "younger"));
  cluster.cut.erase({{1}, {2}});
  cluster.settle();
  BOOST_TEST(cluster.retries == 1);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::two_phase
