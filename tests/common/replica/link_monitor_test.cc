#include "common/replica/links/link_monitor.h"

#include <boost/test/unit_test.hpp>

namespace kv::wire {
BOOST_AUTO_TEST_SUITE(wire_link_monitor)

namespace {

constexpr NodeId peer{2};

Instant at_ms(int ms) {
  return Instant{} + std::chrono::milliseconds{ms};
}

/// A link on which a long message was sent at 0 ms.
struct MonitoredLink {
  bool may_repeat(int ms) {
    return monitor.may_repeat(at_ms(ms), peer, at_ms(0), long_message_bytes, sends);
  }
  /// Lets the peer's answer to the last probe arrive at `ms`.
  void echo(int ms) {
    std::vector<Send> answers;
    answer_link_signal(NodeId{1}, link_signal_in(sends.back().message).value(), answers);
    monitor.hear(at_ms(ms), peer, link_signal_in(answers.at(0).message).value());
  }

  LinkMonitor monitor;
  std::vector<Send> sends;
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_short_message_may_be_sent_again_without_first_probing_the_link,
                        MonitoredLink) {
  BOOST_TEST(monitor.may_repeat(at_ms(1), peer, at_ms(0), long_message_bytes - 1, sends));
  BOOST_TEST(sends.empty());
}

// A long message may still be in transit, so elapsed time alone does not show that it was lost. The
// monitor sends short probes after it, and waits for their echoes.
BOOST_FIXTURE_TEST_CASE(a_long_message_is_resent_only_after_probes_show_that_its_answer_is_overdue,
                        MonitoredLink) {
  BOOST_TEST(!may_repeat(100'000));
  echo(100'001);
  BOOST_TEST(monitor.has_passed(at_ms(100'001), peer, at_ms(0), sends));
  BOOST_TEST(!may_repeat(100'030));
  echo(100'031);  // too early: the peer may still be working on the long message
  BOOST_TEST(!may_repeat(100'060));
  echo(100'061);
  BOOST_TEST(may_repeat(100'061));
}

BOOST_FIXTURE_TEST_CASE(two_quick_calls_of_may_repeat_send_only_one_probe, MonitoredLink) {
  BOOST_TEST(!may_repeat(100));
  BOOST_TEST(!may_repeat(101));
  BOOST_TEST(sends.size() == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_probe_reply_with_a_timestamp_from_the_future_is_ignored, MonitoredLink) {
  BOOST_TEST(!may_repeat(100));
  monitor.hear(at_ms(101), peer, {LinkEvent::echo, at_ms(5000)});
  BOOST_TEST(!monitor.has_passed(at_ms(102), peer, at_ms(0), sends));
}

// The peer reports incoming data with LinkEvent::receiving. A mere probe does not count.
BOOST_FIXTURE_TEST_CASE(a_link_counts_as_transferring_shortly_after_the_peer_reports_incoming_data,
                        MonitoredLink) {
  constexpr std::chrono::milliseconds window{50};
  monitor.hear(at_ms(0), peer, {.event = LinkEvent::probe});
  BOOST_TEST(!monitor.transfers(at_ms(0), peer, window));
  monitor.hear(at_ms(10), peer, {.event = LinkEvent::receiving});
  BOOST_TEST(monitor.transfers(at_ms(60), peer, window));
  BOOST_TEST(!monitor.transfers(at_ms(61), peer, window));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::wire
