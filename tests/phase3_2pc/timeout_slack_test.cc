#include "phase3_2pc/replica/timeout_slack.h"

#include <boost/test/unit_test.hpp>

namespace kv::two_phase {
BOOST_AUTO_TEST_SUITE(phase3_timeout_slack)

namespace {

using namespace std::chrono_literals;

constexpr Instant measured_at = Instant{} + 1h;

std::int64_t slack_ms(const TimeoutSlack& slack) {
  return (slack.extended(measured_at) - measured_at) / 1ms;
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_answer_delay_follows_the_slowest_link_up_to_a_limit) {
  TimeoutSlack slack;
  slack.on_round_trip(measured_at, {2}, 80ms);
  slack.on_round_trip(measured_at, {3}, 1ms);
  BOOST_TEST((slack.answer_delay() == 80ms));
  slack.on_report(measured_at, {3}, 2s);
  BOOST_TEST((slack.answer_delay() == TimeoutSlack::answer_delay_max));
  slack.tick(measured_at + TimeoutSlack::valid_for);
  BOOST_TEST((slack.answer_delay() == 0ms));
}

BOOST_AUTO_TEST_CASE(only_a_slow_link_adds_slack_and_only_while_it_is_measured) {
  TimeoutSlack slack;
  slack.on_round_trip(measured_at, {2}, 99ms);
  BOOST_TEST(slack_ms(slack) == 0);
  slack.on_round_trip(measured_at, {3}, 200ms);
  BOOST_TEST(slack_ms(slack) == 1600);
  BOOST_TEST((slack.extended(never) == never && slack.extended(Instant{}) == Instant{}));
  slack.tick(measured_at + TimeoutSlack::valid_for);
  BOOST_TEST(slack_ms(slack) == 0);
}

BOOST_AUTO_TEST_CASE(a_report_adds_slack_and_is_not_passed_on) {
  TimeoutSlack slack;
  slack.on_report(measured_at, {2}, Duration::max());
  BOOST_TEST(slack_ms(slack) == 3000);
  BOOST_TEST(slack.own_round_trip().count() == 0);
}

BOOST_AUTO_TEST_CASE(long_turns_add_up_and_repeated_signals_of_one_turn_do_not) {
  TimeoutSlack slack;
  slack.on_busy(measured_at, 40ms);
  slack.on_busy(measured_at + 40ms, 80ms);
  slack.on_busy(measured_at + 40ms, 80ms);
  BOOST_TEST(slack_ms(slack) == 80);
  slack.on_busy(measured_at + 540ms, 500ms);
  BOOST_TEST(slack_ms(slack) == 580);
}

BOOST_AUTO_TEST_CASE(long_turns_with_pauses_between_them_do_not_add_up) {
  TimeoutSlack slack;
  for (int turn = 0; turn < 100; ++turn) {
    slack.on_busy(measured_at + turn * 600ms, 80ms);
  }
  BOOST_TEST(slack_ms(slack) == 80);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::two_phase
