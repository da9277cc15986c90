#include "tools/cluster/run_advice.h"

#include <boost/test/unit_test.hpp>

namespace kv::cluster {

BOOST_AUTO_TEST_SUITE(run_advice)

BOOST_AUTO_TEST_CASE(the_fact_stays_with_the_advice_that_can_be_followed) {
  BOOST_TEST(
      without_operators_advice("node 1: --udp is open: say --udp off, or give --password-file") ==
      "node 1: --udp is open: give --password-file");
  BOOST_TEST(without_operators_advice("it is slow. Move --data, or raise --log-level") ==
             "it is slow. Raise --log-level");
  BOOST_TEST(without_operators_advice("it is refused: check --node. If it left, stop it") ==
             "it is refused. If it left, stop it");
}

BOOST_AUTO_TEST_CASE(a_dropped_clause_leaves_its_command_of_ctl) {
  BOOST_TEST(without_operators_advice("it is damaged. Use --join, and `quintet ctl replace 2`") ==
             "it is damaged. Run `quintet ctl replace 2`");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::cluster
