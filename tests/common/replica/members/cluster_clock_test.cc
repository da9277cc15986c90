#include "common/replica/members/cluster_clock.h"

#include <boost/test/unit_test.hpp>

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_cluster_clock)

namespace {

using namespace std::chrono_literals;

constexpr Duration right = 1000h;

struct World {
  explicit World(std::uint32_t members) {
    std::vector<NodeId> nodes;
    for (std::uint32_t node = 1; node <= members; ++node) {
      nodes.push_back({node});
    }
    clock.set_members(nodes);
  }
  void hear(std::uint32_t node, Duration ahead, std::uint64_t memory_max = 0) {
    clock.hear({node}, {right + now.time_since_epoch() + ahead, memory_max}, now);
  }
  bool is_right() const { return clock.utc(now) == right + now.time_since_epoch(); }

  ClusterClock clock;
  Instant now{};
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_minority_of_wrong_clocks_does_not_change_the_cluster_time) {
  for (const Duration wrong : {Duration{48h}, Duration{-48h}}) {
    World world{5};
    for (std::uint32_t node = 1; node <= 7; ++node) {
      world.hear(node, node >= 4 ? wrong : Duration{});  // 6 and 7 are not members
    }
    BOOST_TEST(world.is_right());
  }
}

BOOST_AUTO_TEST_CASE(without_recent_clock_reports_from_a_majority_the_cluster_time_is_unknown) {
  World world{3};
  world.hear(1, {});
  world.hear(2, {});
  world.now += 11s;
  world.hear(1, {});
  BOOST_TEST(world.clock.stamp(world.now, newest_feature_level).now_ms == Stamp::time_unknown);
}

BOOST_AUTO_TEST_CASE(the_last_report_of_a_silent_member_breaks_the_tie_between_two_clocks) {
  for (const Duration wrong : {Duration{48h}, Duration{-48h}}) {
    World world{3};
    world.hear(1, {});
    world.now += 1h;
    world.hear(2, {});
    world.hear(3, wrong);
    BOOST_TEST(world.is_right());
  }
}

BOOST_AUTO_TEST_CASE(a_delayed_report_does_not_set_the_cluster_time_back) {
  World world{1};
  world.hear(1, {});
  world.now += 500ms;
  world.hear(1, -400ms);
  BOOST_TEST(world.is_right());
}

BOOST_AUTO_TEST_CASE(the_backlog_of_reports_after_a_pause_does_not_set_the_cluster_time_back) {
  for (const Duration pause : {Duration{6s}, Duration{12s}}) {
    World world{3};
    world.hear(2, {});
    world.hear(3, {});
    world.hear(2, -1ms);
    world.hear(3, -1ms);
    world.now += pause;
    world.hear(1, {});
    world.hear(2, -pause);
    world.hear(3, -pause);
    BOOST_TEST((world.is_right() || !world.clock.utc(world.now)));
    world.hear(2, {});
    BOOST_TEST(world.is_right());
  }
}

BOOST_AUTO_TEST_CASE(the_stamp_has_the_lowest_memory_limit_that_any_member_has_set) {
  World world{3};
  world.hear(1, {}, 0);
  world.hear(2, {}, 100);
  world.hear(3, {}, 200);
  BOOST_TEST(world.clock.stamp(world.now, newest_feature_level).memory_max == 100U);
}

BOOST_AUTO_TEST_CASE(a_member_that_has_died_in_a_shortage_binds_only_with_its_usual_limit) {
  World world{3};
  world.hear(1, {}, 200);
  world.hear(2, {}, 100);
  world.hear(2, {}, ClockReport::limit_in_shortage);
  BOOST_TEST(world.clock.stamp(world.now, newest_feature_level).memory_max == 1U);
  world.now += 2 * ClusterClock::fresh_for;
  BOOST_TEST(world.clock.stamp(world.now, newest_feature_level).memory_max == 100U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
