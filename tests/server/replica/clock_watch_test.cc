#include "server/replica/clock_watch.h"

#include <boost/test/unit_test.hpp>

#include "common/os/clock.h"

namespace kv::server {
namespace {

/// The ClockWatch of node 1 in a cluster of three.
struct WatchedClock {
  WatchedClock() { watch.set_members(std::vector<NodeId>{{1}, {2}, {3}}); }

  /// Both peers answer. Their clocks are `ahead` of this one, and their answers took `delay`.
  void hear_peers(Duration ahead, Duration delay) {
    for (const NodeId peer : {NodeId{2}, NodeId{3}}) {
      const Instant asked_at = host::run_now() - delay;
      const ClockReport report{.utc = watch.report().utc + ahead - delay};
      watch.hear_answer(peer, report, asked_at);
      watch.hear(peer, report);
    }
  }

  int warnings = 0;
  ClockWatch watch{{1}, 0, [this](Level, std::string_view) { ++warnings; }};
};

constexpr Duration wrong_by = std::chrono::minutes{1};
constexpr Duration long_delay = std::chrono::seconds{3};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(replica_server_clock_watch, WatchedClock)

BOOST_AUTO_TEST_CASE(delayed_reports_cause_no_warning_about_the_clock) {
  hear_peers({}, long_delay);
  BOOST_TEST(warnings == 0);
  BOOST_TEST((std::chrono::abs(watch.skew()) < ClockWatch::skew_warned));
}

BOOST_AUTO_TEST_CASE(a_clock_that_is_ahead_is_reported_even_over_slow_links) {
  hear_peers(-wrong_by, long_delay);
  BOOST_TEST(warnings == 1);
  BOOST_TEST((watch.skew() > wrong_by / 2));
}

BOOST_AUTO_TEST_CASE(a_clock_that_is_behind_is_reported_even_over_slow_links) {
  hear_peers(wrong_by, long_delay);
  BOOST_TEST(warnings == 1);
  BOOST_TEST((watch.skew() < -wrong_by / 2));
}

BOOST_AUTO_TEST_CASE(one_peer_whose_clock_is_behind_causes_no_warning_about_the_local_clock) {
  const Instant asked_at = host::run_now();
  const ClockReport report{.utc = watch.report().utc - wrong_by};
  watch.hear_answer({2}, report, asked_at);
  watch.hear({2}, report);
  BOOST_TEST(warnings == 0);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::server
