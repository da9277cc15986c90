#include "common/kv/items/store_time.h"

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_store_time)

namespace {

constexpr std::uint64_t utc_ms = 1'800'000'000'000;

std::uint64_t any_span_ms(Random& random) {
  return random.below(std::uint64_t{1} << random.between(1, 36));
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_time_that_is_not_ahead_translates_nothing) {
  const StoreTime time = utc_ms;
  for (const std::uint64_t end_ms : {std::uint64_t{1}, utc_ms, std::uint64_t{INT64_MAX}}) {
    BOOST_TEST(time.from_utc(end_ms) == end_ms);
    BOOST_TEST(time.to_utc(end_ms) == end_ms);
  }
}

BOOST_AUTO_TEST_CASE(an_end_translates_back_and_comes_never_early_and_at_most_a_second_late) {
  Random random{1};
  for (int round = 0; round < 100'000; ++round) {
    const std::uint64_t ahead_ms = any_span_ms(random);
    const std::uint64_t span_ms = 1 + any_span_ms(random);
    const StoreTime time{utc_ms + ahead_ms, ahead_ms};
    const std::uint64_t end_ms = time.from_utc(utc_ms + span_ms);
    BOOST_REQUIRE_LE(utc_ms + span_ms - time.to_utc(end_ms), 1U);

    const auto store_ms_after = [&](std::uint64_t passed_ms) {
      return std::max(utc_ms + passed_ms, time.now_ms() + passed_ms - passed_ms / 16);
    };
    BOOST_REQUIRE_GT(end_ms, store_ms_after(span_ms - 1));
    BOOST_REQUIRE_LE(end_ms, store_ms_after(span_ms + 1070));
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
