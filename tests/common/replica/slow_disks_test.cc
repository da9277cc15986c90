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

// The delay of a slow disk extends the timeouts. A hung disk reports a delay of 0, so that the
// timeouts expire.
BOOST_FIXTURE_TEST_CASE(a_long_sync_extends_the_timeouts_until_the_disk_counts_as_hung,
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

BOOST_FIXTURE_TEST_CASE(the_usual_sync_time_rises_only_after_two_slow_syncs, WatchedSyncs) {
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

// The replica also does not pass the peer's delay on to other peers.
BOOST_FIXTURE_TEST_CASE(a_disk_delay_from_a_peer_is_capped_and_soon_expires, WatchedSyncs) {
  disks.on_report(now, {2}, 1h);
  pass(1s, false);
  BOOST_TEST((disks.delay() == SlowDisks::delay_max && !disks.take_news_for_peers()));
  pass(1s, false);
  BOOST_TEST((disks.delay() == 0s));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
