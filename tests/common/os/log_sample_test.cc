#include "common/os/log_sample.h"

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_log_sample)

namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct SampledLog {
  /// Returns whether the line is kept.
  bool offer(Level level, const std::string& fields) {
    const LogSample::Choice choice = sample.choose(now, level, fields);
    notices.append_range(choice.notices);
    kept_bytes += choice.keeps ? std::ssize(fields) : 0;
    skipped += choice.keeps ? 0 : 1;
    return choice.keeps;
  }

  /// Returns the seconds in which lines were kept.
  std::set<std::int64_t> load(Level level, Duration length, Duration pause = milliseconds{10}) {
    const std::string line = "event=request op=c.1 key=" + std::string(4000, 'k');
    std::set<std::int64_t> kept_in;
    for (const WallTime end = now + length; now < end; now += pause) {
      if (offer(level, line)) {
        kept_in.insert(now.time_since_epoch() / seconds{1});
      }
    }
    return kept_in;
  }

  LogSample sample;
  WallTime now{seconds{1'000'000}};
  std::vector<std::string> notices;
  std::int64_t kept_bytes = 0;
  std::uint64_t skipped = 0;
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_person_who_types_loses_no_line) {
  SampledLog log;
  log.load(Level::debug, hours{1}, seconds{1});
  BOOST_TEST(log.skipped == 0U);
  BOOST_TEST(log.notices.empty());
}

BOOST_AUTO_TEST_CASE(ten_minutes_of_load_add_a_few_samples_to_the_budget) {
  SampledLog log;
  log.load(Level::debug, seconds{600});
  BOOST_TEST(log.kept_bytes > LogSample::debug_budget_bytes + 10 * LogSample::sample_bytes);
  BOOST_TEST(log.kept_bytes < LogSample::debug_budget_bytes + 20 * LogSample::sample_bytes);
}

BOOST_AUTO_TEST_CASE(a_replica_whose_load_began_later_has_a_sample_whenever_the_other_has) {
  SampledLog early;
  SampledLog late;
  late.now += seconds{21};
  const std::set<std::int64_t> of_early = early.load(Level::debug, seconds{121});
  const std::set<std::int64_t> of_late = late.load(Level::debug, seconds{100});
  BOOST_TEST_REQUIRE(*of_early.rbegin() > *of_late.begin());
  for (auto second = of_early.lower_bound(*of_late.begin()); second != of_early.end(); ++second) {
    BOOST_TEST(of_late.contains(*second), *second);
  }
}

BOOST_AUTO_TEST_CASE(the_notices_count_every_skipped_line_and_a_pause_ends_the_sample) {
  SampledLog log;
  log.load(Level::info, seconds{20});
  log.now += LogSample::pause_min;
  BOOST_TEST(log.offer(Level::debug, "event=send"), "any line brings the last notice");
  BOOST_TEST(log.offer(Level::info, "event=request op=c.2"));
  BOOST_TEST_REQUIRE(log.notices.size() % 2 == 0U);
  std::uint64_t counted = 0;
  for (std::size_t i = 0; i < log.notices.size(); i += 2) {
    BOOST_TEST(log.notices[i] == "event=skips_lines of=info");
    const std::string_view start = "event=skipped_lines of=info count=";
    BOOST_TEST_REQUIRE(log.notices[i + 1].starts_with(start));
    counted += std::stoull(log.notices[i + 1].substr(start.size()));
  }
  BOOST_TEST(counted == log.skipped);
  BOOST_TEST(log.notices.back().ends_with(" quiet_us=210000"));
}

BOOST_AUTO_TEST_CASE(under_load_rare_events_stay_and_steps_leave_room_for_requests) {
  SampledLog log;
  log.load(Level::debug, milliseconds{10'900});
  BOOST_TEST(!log.offer(Level::debug, "event=send"));
  BOOST_TEST(log.offer(Level::info, "event=request op=c.2"));
  log.load(Level::info, seconds{20});
  BOOST_TEST(log.offer(Level::info, "role=proposer event=leader ballot=2.1.1"));
  BOOST_TEST(log.offer(Level::error, "event=divergence op=c.3"));
  for (std::uint32_t line = 1; line <= LogSample::rare_lines_max + 1; ++line) {
    BOOST_TEST(log.offer(Level::warn, "event=malformed") == (line <= LogSample::rare_lines_max));
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
