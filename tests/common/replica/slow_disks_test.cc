#include "common/replica/loop/ailments/slow_disks.h"

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_slow_disks)

namespace {

using namespace std::chrono_literals;

struct WatchedSyncs {
  void pass(Duration time, bool records_wait) {
    disks.look(now, syncs, records_wait);
    for (const Instant end = now + time; now < end;) {
      disks.look(now += 50ms, syncs, records_wait);
    }
  }
  void sync(Duration time) {
    pass(time, true);
    disks.look(now, ++syncs, false);
  }

  Instant now{1min};
  std::uint64_t syncs = 0;
  SlowDisks disks;
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(
    an_unfinished_slow_sync_is_reported_as_a_disk_delay_until_it_lasts_so_long_that_it_is_hung,
    WatchedSyncs) {
  pass(100ms, true);
  BOOST_TEST(!disks.take_news_for_replica());
  pass(900ms, true);
  BOOST_TEST((disks.take_news_for_replica() == 1s));
  pass(600ms, true);
  BOOST_TEST((disks.take_news_for_replica() == 0s));
  sync(0s);
  BOOST_TEST((disks.delay() == 0s && disks.due() == never));
}

BOOST_FIXTURE_TEST_CASE(
    it_takes_two_slow_syncs_and_not_just_one_to_raise_the_usual_sync_time_of_a_disk, WatchedSyncs) {
  sync(300ms);
  BOOST_TEST((disks.delay() == 300ms && disks.usual_sync() == 0s));
  pass(2s, false);
  BOOST_TEST((disks.delay() == 0s));
  sync(400ms);
  BOOST_TEST((disks.usual_sync() == 300ms));
}

BOOST_FIXTURE_TEST_CASE(a_pause_of_the_process_does_not_count_as_a_slow_sync, WatchedSyncs) {
  disks.look(now, 0, true);
  disks.look(now + 1s, 1, false);
  BOOST_TEST((disks.delay() == 0s));
}

BOOST_FIXTURE_TEST_CASE(
    a_disk_delay_that_a_peer_reports_applies_only_locally_briefly_and_up_to_the_maximum,
    WatchedSyncs) {
  disks.on_report(now, {2}, 1h);
  pass(1s, false);
  BOOST_TEST((disks.delay() == SlowDisks::delay_max && !disks.take_news_for_peers()));
  pass(1s, false);
  BOOST_TEST((disks.delay() == 0s));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
