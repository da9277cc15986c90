#include "common/os/request_budget.h"

#include <chrono>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_request_budget)

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct BudgetedServer {
  /// Takes requests at a steady rate, and returns how many of them are logged.
  std::int64_t serve(std::int64_t requests, Duration interval) {
    std::int64_t logged = 0;
    for (std::int64_t i = 0; i < requests; ++i) {
      wait(interval);
      note(budget.on_arrival(now));
      budget.logs(now) ? budget.spend() : budget.skip(1);
      logged += budget.logs(now) ? 1 : 0;
    }
    return logged;
  }
  void wait(Duration time) {
    for (now += time; review_at <= now; review_at += RequestBudget::review_interval) {
      note(budget.review(review_at));
    }
  }
  void note(const RequestBudget::Notice& notice) {
    if (notice) {
      notices.push_back(*notice);
    }
  }
  void flood() { serve(2 * RequestBudget::burst, microseconds{1}); }

  RequestBudget budget{true};
  Instant now{seconds{5}};
  Instant review_at = now;
  std::vector<std::string> notices;
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_burst_and_then_a_thousand_requests_a_second_are_all_logged) {
  BudgetedServer server;
  BOOST_TEST(server.serve(10'000, microseconds{1}) == 10'000);
  BOOST_TEST(server.serve(100'000, milliseconds{1}) == 100'000);
  BOOST_TEST(server.notices.empty());
}

BOOST_AUTO_TEST_CASE(a_steady_load_above_the_rate_makes_one_gap) {
  for (const Duration interval : {microseconds{2}, microseconds{500}, microseconds{900}}) {
    BudgetedServer server;
    server.serve(200'000, interval);
    BOOST_TEST(server.serve(200'000, interval) == 0);
    BOOST_TEST((server.notices == std::vector<std::string>{"event=skips_lines of=info"}));
  }
}

BOOST_AUTO_TEST_CASE(a_gap_ends_a_second_after_the_load_and_counts_its_lines) {
  BudgetedServer server;
  const std::int64_t skipped = 50'000 - server.serve(50'000, microseconds{1});
  BOOST_TEST(server.budget.admits_answer(true, Duration{}, server.now));
  server.budget.skip(1);
  BOOST_TEST(server.budget.admits_malformed(server.now));
  server.wait(milliseconds{900});
  BOOST_TEST(server.budget.is_in_gap());
  server.wait(milliseconds{300});
  BOOST_TEST(server.notices.back() == "event=skipped_lines of=info count=" +
                                          std::to_string(2 * (skipped - 1)) + " quiet_us=1000000");
  BOOST_TEST(server.serve(1000, microseconds{1}) == 1000);
}

BOOST_AUTO_TEST_CASE(a_gap_ends_under_a_light_load) {
  BudgetedServer server;
  server.flood();
  server.serve(1100, milliseconds{2});
  BOOST_TEST(server.serve(10'000, milliseconds{2}) == 10'000);
  BOOST_TEST(server.notices.size() == 2U);
}

BOOST_AUTO_TEST_CASE(an_answer_is_logged_if_its_request_was) {
  BudgetedServer server;
  server.serve(1, microseconds{1});
  const Instant before = server.now;
  server.flood();
  const Instant within = server.now;
  BOOST_TEST((server.budget.logs(before) && !server.budget.logs(within)));
  server.wait(seconds{2});
  BOOST_TEST((server.budget.logs(before) && !server.budget.logs(within)));
}

BOOST_AUTO_TEST_CASE(a_gap_does_not_begin_among_requests_that_arrived_together) {
  BudgetedServer server;
  BOOST_TEST(server.serve(20'000, Duration{}) == 20'000);
  BOOST_TEST(server.serve(1, microseconds{1}) == 0);
}

BOOST_AUTO_TEST_CASE(a_flood_of_failures_hides_neither_slow_nor_malformed_requests) {
  BudgetedServer server;
  RequestBudget& budget = server.budget;
  server.flood();
  BOOST_TEST(!budget.admits_answer(false, milliseconds{99}, server.now));
  std::int64_t failures = 0;
  while (budget.admits_answer(true, Duration{}, server.now)) {
    ++failures;
  }
  BOOST_TEST(failures == RequestBudget::notable_burst);
  BOOST_TEST(budget.admits_answer(false, milliseconds{100}, server.now));
  BOOST_TEST(budget.admits_malformed(server.now));
  BOOST_TEST(budget.admits_answer(true, Duration{}, server.now + milliseconds{100}));
  BOOST_TEST(!budget.admits_answer(true, Duration{}, server.now + milliseconds{100}));
}

BOOST_AUTO_TEST_CASE(the_requests_of_all_threads_count_in_one_gap) {
  BudgetedServer server;
  const std::int64_t skipped = 20'000 - server.serve(20'000, microseconds{1});
  {
    std::vector<std::jthread> threads(40);
    for (std::jthread& thread : threads) {
      thread = std::jthread{[&server] { server.budget.skip(100); }};
    }
  }
  BOOST_TEST(server.budget.review(server.now, /*is_stopping=*/true).value_or("") ==
             "event=skipped_lines of=info count=" + std::to_string(2 * (skipped + 4000)) +
                 " quiet_us=0");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
