#include <boost/test/unit_test.hpp>

#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {

using std::chrono::milliseconds;
using std::chrono::seconds;

BOOST_AUTO_TEST_SUITE(phase3_vote_timeout)

BOOST_AUTO_TEST_CASE(a_write_waits_for_a_missing_vote_exactly_as_long_as_the_vote_timeout) {
  for (const Duration timeout : {milliseconds{200}, milliseconds{1000}, milliseconds{20'000}}) {
    Cluster cluster{3, {.vote_timeout = timeout}};
    cluster.cut = {{{3}, {1}}};
    cluster.ask(1, put(cluster.key_of_home(1), "v"));
    cluster.pass(timeout - milliseconds{50});
    BOOST_TEST(cluster.at(1).coordinator().undecided() == 1U);
    cluster.pass(milliseconds{100});
    BOOST_TEST(cluster.at(1).coordinator().undecided() == 0U);
  }
}

BOOST_AUTO_TEST_CASE(no_other_timeout_ends_a_request_that_waits_for_a_long_vote_timeout) {
  Cluster cluster{3, {.vote_timeout = seconds{20}}};
  const std::string key = cluster.key_of_home(1);
  cluster.cut = {{{3}, {1}}};
  const RequestId forwarded = cluster.ask(2, put(key, "first"));
  cluster.pass(seconds{2});
  const RequestId read = cluster.ask(2, get(key));
  const RequestId later = cluster.ask(1, put(cluster.key_of_home(1, 1), "second"));
  cluster.pass(seconds{16});
  cluster.cut.clear();
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.answers.at(forwarded).status == Status::ok));
  BOOST_TEST((cluster.answers.at(later).status == Status::ok));
  BOOST_TEST(cluster.answers.at(read).value == "first");
  check_alike(cluster, 3);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::two_phase
