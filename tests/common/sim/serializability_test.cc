#include "common/sim/dialects/serializability.h"

#include <boost/test/unit_test.hpp>

namespace kv::dialects_sim {
BOOST_AUTO_TEST_SUITE(commands_sim_serializability)

namespace {

using Result = Observed::Result;

/// Returns a successful transaction. All such transactions begin and end at the same instant, so
/// their times put them in no order.
Observed done(std::vector<std::string> adds_to, std::vector<ObjectRead> reads = {}) {
  return {.result = Result::done, .adds_to = std::move(adds_to), .reads = std::move(reads)};
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_serial_history_has_no_anomaly) {
  BOOST_TEST(
      !find_anomaly({done({"a", "b"}), done({"a"}, {{"b", {0}}}), done({}, {{"a", {0, 1}}})}));
}

BOOST_AUTO_TEST_CASE(torn_reads_and_lost_updates_and_write_skew_are_anomalies) {
  BOOST_TEST(find_anomaly({done({"a", "b"}), done({}, {{"a", {0}}, {"b", {}}})}).has_value());
  BOOST_TEST(find_anomaly({done({"a"}, {{"a", {}}}), done({"a"}, {{"a", {}}})}).has_value());
  BOOST_TEST(find_anomaly({done({"a"}, {{"b", {}}}), done({"b"}, {{"a", {}}})}).has_value());
}

// A successful write is earlier if it ended before the read began, or if it precedes the read in
// the same pipeline.
BOOST_AUTO_TEST_CASE(a_read_that_misses_an_earlier_write_is_an_anomaly) {
  std::vector<Observed> history{done({"a"}), done({}, {{"a", {}}})};
  BOOST_TEST(!find_anomaly(history));
  history[1].follows = 0;
  BOOST_TEST(find_anomaly(history).has_value());
  history[1].follows.reset();
  history[1].call = history[1].returned = Instant{Duration{1}};
  BOOST_TEST(find_anomaly(history).has_value());
  history[0].result = Result::unknown;
  BOOST_TEST(!find_anomaly(history));
}

BOOST_AUTO_TEST_CASE(reading_a_refused_write_is_an_anomaly) {
  std::vector<Observed> history{done({"a"}), done({}, {{"a", {0}}})};
  history[0].result = Result::not_done;
  BOOST_TEST(find_anomaly(history).has_value());
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects_sim
