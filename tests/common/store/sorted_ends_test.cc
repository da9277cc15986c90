#include "common/store/table/sorted_ends.h"

#include <set>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_sorted_ends)

namespace {

using End = SortedEnds::End;

/// Adds ends with times from `first_ms` on, and removes them all again, beside a std::multiset.
void compare_with_a_set(std::uint64_t first_ms, std::uint64_t span_ms, std::uint64_t hashes) {
  Random random{span_ms};
  SortedEnds ends;
  std::multiset<End> model;
  for (int step = 0; step < 6000 || !model.empty(); ++step) {
    const End end{first_ms + random.below(span_ms), random.below(hashes), 3, random.below(8) != 0};
    if (model.empty() || random.below(10) < (step < 6000 ? 8U : 2U)) {
      ends.add(end);
      model.insert(end);
    } else {
      const auto near = model.lower_bound(end);
      const auto doomed = near == model.end() || step % 3 == 0 ? model.begin() : near;
      ends.remove(*doomed);
      model.erase(doomed);
    }
    const auto later = model.upper_bound({end.ms, UINT64_MAX, 3});
    BOOST_REQUIRE(ends.first_after(end.ms) == (later == model.end() ? UINT64_MAX : later->ms));
    BOOST_REQUIRE(ends.first() == (model.empty() ? End{} : *model.begin()));
    if (step % 500 == 0) {
      std::vector<End> all;
      ends.visit_while([&all](const End& each) {
        all.push_back(each);
        return true;
      });
      BOOST_REQUIRE(all == std::vector<End>(model.begin(), model.end()));
    }
  }
  BOOST_TEST(ends.empty());
}

}  // namespace

BOOST_AUTO_TEST_CASE(it_keeps_the_order_of_near_and_far_times) {
  compare_with_a_set((std::uint64_t{400} << 32) - 500, 1000, UINT64_MAX);  // across two eras
  compare_with_a_set(1, std::uint64_t{20} << 32, UINT64_MAX);
  compare_with_a_set(1, UINT64_MAX, UINT64_MAX);
}

BOOST_AUTO_TEST_CASE(equal_ends_count_separately_also_beyond_the_size_of_a_run) {
  compare_with_a_set(1000, 3, 2);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
