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

BOOST_FIXTURE_TEST_CASE(
    a_long_message_may_be_sent_again_only_after_probes_of_the_link_show_its_answer_is_overdue,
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

BOOST_FIXTURE_TEST_CASE(
    asking_twice_in_quick_succession_whether_to_resend_a_message_probes_the_link_only_once,
    MonitoredLink) {
  BOOST_TEST(!may_repeat(100));
  BOOST_TEST(!may_repeat(101));
  BOOST_TEST(sends.size() == 1U);
}

BOOST_FIXTURE_TEST_CASE(
    a_reply_to_a_probe_is_ignored_if_its_timestamp_is_later_than_that_of_any_probe_sent,
    MonitoredLink) {
  BOOST_TEST(!may_repeat(100));
  monitor.hear(at_ms(101), peer, {LinkEvent::echo, at_ms(5000)});
  BOOST_TEST(!monitor.has_passed(at_ms(102), peer, at_ms(0), sends));
}

BOOST_FIXTURE_TEST_CASE(
    a_link_counts_as_transferring_for_a_while_after_a_receiving_signal_but_not_after_a_probe,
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
