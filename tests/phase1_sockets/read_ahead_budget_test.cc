#include "phase1_sockets/tcp/read_ahead_budget.h"

#include <array>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "phase1_sockets/tcp/connection_protocol.h"

namespace kv::sockets {
BOOST_AUTO_TEST_SUITE(read_ahead_budget)

namespace {

struct BudgetWorld {
  static constexpr std::size_t mib = 1024 * 1024;

  explicit BudgetWorld(std::size_t limit_mib) {
    budget.set_limit(limit_mib * mib);
    for (std::size_t i = 0; i < claims.size(); ++i) {
      claims[i].wake = [this, i] { woken.push_back(i); };
    }
  }

  /// Asks for so many MiB more, and returns how many the claim has then.
  std::size_t grow(std::size_t claim, std::size_t more_mib) {
    const std::size_t goal = claims[claim].bytes + more_mib * mib;
    while (claims[claim].bytes < goal &&
           budget.request(claims[claim]) != ReadAheadBudget::Grant::none) {
    }
    return claims[claim].bytes / mib;
  }

  bool outlasts_deadline(std::size_t claim) {
    return budget.extends_timeout(claims[claim], /*has_input=*/true);
  }

  std::array<ReadAheadClaim, 4> claims;
  std::vector<std::size_t> woken;
  ReadAheadBudget budget;
};

}  // namespace

BOOST_AUTO_TEST_CASE(connections_get_the_reserve_one_at_a_time_in_the_order_of_their_requests) {
  BudgetWorld world{100};
  BOOST_TEST(world.grow(0, 37) == 37U);
  BOOST_TEST(world.grow(2, 60) == 0U);
  BOOST_TEST(world.grow(1, 60) == 0U);
  BOOST_TEST(world.grow(0, 27) == 64U);
  world.budget.remove(world.claims[0]);
  BOOST_TEST(world.woken == std::vector<std::size_t>{2});
  BOOST_TEST(world.grow(1, 60) == 36U);
  BOOST_TEST(world.grow(2, 65) == 64U);
}

BOOST_AUTO_TEST_CASE(a_holder_that_resumes_after_a_pause_goes_on_when_the_next_has_ended) {
  BudgetWorld world{16};
  for (std::size_t claim = 0; claim < 4; ++claim) {
    world.grow(claim, 1);
  }
  world.budget.leave_queue(world.claims[0]);
  BOOST_TEST(world.grow(0, 1) == 1U);
  world.budget.remove(world.claims[1]);
  world.budget.remove(world.claims[0]);
  BOOST_TEST(world.woken == (std::vector<std::size_t>{1, 0, 2}));
}

BOOST_AUTO_TEST_CASE(a_holder_may_pause_longer_if_it_has_taken_more_or_if_several_wait) {
  constexpr Duration longest = ReadAheadBudget::pause_max;
  BudgetWorld world{16};
  world.grow(0, 4);
  world.grow(1, 1);
  BOOST_CHECK(world.budget.allowed_pause(0) == Duration{});
  BOOST_CHECK(world.budget.allowed_pause(4 * BudgetWorld::mib) == longest / 4);
  world.grow(2, 1);
  BOOST_CHECK(world.budget.allowed_pause(4 * BudgetWorld::mib) == longest);
}

BOOST_AUTO_TEST_CASE(only_a_connection_that_waits_with_input_outlasts_its_deadline) {
  BudgetWorld world{16};
  world.grow(0, 16);
  world.budget.leave_queue(world.claims[0]);
  world.grow(1, 1);
  BOOST_TEST(!world.outlasts_deadline(0));
  BOOST_TEST(world.outlasts_deadline(1));
  BOOST_TEST(!world.budget.extends_timeout(world.claims[1], /*has_input=*/false));
}

BOOST_AUTO_TEST_CASE(if_waiting_connections_fill_the_budget_only_the_holder_times_out) {
  BudgetWorld world{16};
  world.grow(0, 17);
  world.grow(1, 1);
  BOOST_TEST(world.outlasts_deadline(1));
  BOOST_TEST(!world.outlasts_deadline(0));
}

BOOST_AUTO_TEST_CASE(without_a_budget_no_connection_waits_for_another) {
  BudgetWorld world{0};
  world.grow(0, 1);
  world.grow(1, 1);
  BOOST_TEST(!world.outlasts_deadline(1));
}

BOOST_AUTO_TEST_CASE(a_wait_ends_only_if_others_time_out_again_and_again_and_none_reads) {
  BudgetWorld world{16};
  world.grow(0, 1);
  world.grow(1, 1);
  const auto outlasts_a_timeout = [&world] {
    return !world.outlasts_deadline(2) && world.outlasts_deadline(1);
  };
  for (int i = 0; i < 2 * ReadAheadBudget::futile_waits_max; ++i) {
    world.budget.on_executed(world.claims[0], 0);
    BOOST_TEST(outlasts_a_timeout());
  }
  for (int i = 0; i < ReadAheadBudget::futile_waits_max; ++i) {
    BOOST_TEST(world.outlasts_deadline(1));
    BOOST_TEST(outlasts_a_timeout());
  }
  BOOST_TEST(!outlasts_a_timeout());
}

BOOST_AUTO_TEST_CASE(after_a_failed_allocation_the_budget_is_full_until_none_reads_ahead) {
  BudgetWorld world{256};
  world.grow(0, 5);
  world.grow(1, 4);
  world.budget.on_failed_allocation(world.claims[1], 3 * BudgetWorld::mib);
  BOOST_TEST(world.grow(1, 20) == 3U);
  world.budget.remove(world.claims[0]);
  BOOST_TEST(world.grow(1, 20) == 8U);
  world.budget.remove(world.claims[1]);
  BOOST_TEST(world.grow(2, 20) == 20U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::sockets
