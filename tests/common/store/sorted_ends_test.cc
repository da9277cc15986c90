#include "common/store/table/sorted_ends.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_sorted_ends)

namespace {

using End = SortedEnds::End;

static_assert(std::ranges::bidirectional_range<const SortedEnds>);

void compare_searches(const SortedEnds& ends, const std::multiset<End>& model, const End& wanted) {
  const auto is_same = [&](SortedEnds::const_iterator ours, std::multiset<End>::iterator its) {
    return std::distance(ends.cbegin(), ours) == std::distance(model.begin(), its);
  };
  const auto [lower, upper] = ends.equal_range(wanted);
  BOOST_REQUIRE(is_same(lower, model.lower_bound(wanted)));
  BOOST_REQUIRE(is_same(upper, model.upper_bound(wanted)));
  BOOST_REQUIRE(ends.find(wanted) == (model.contains(wanted) ? lower : ends.cend()));
  BOOST_REQUIRE(ends.count(wanted) == model.count(wanted));
}

void read_like_a_set(const SortedEnds& ends, const std::multiset<End>& model, const End& near) {
  const std::multiset<End>& converted = ends;
  BOOST_REQUIRE(converted == model && ends.size() == model.size());
  BOOST_REQUIRE((ends == SortedEnds{}) == model.empty());
  BOOST_REQUIRE(std::equal(ends.crbegin(), ends.crend(), model.rbegin(), model.rend()));
  BOOST_REQUIRE(model.empty() || ends.rbegin()->ms == model.rbegin()->ms);
  for (const unsigned space : {near.space - 1, near.space, near.space + 1}) {
    compare_searches(ends, model, {near.ms, near.hash, space, near.is_item});
  }
}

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
      read_like_a_set(ends, model, end);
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
