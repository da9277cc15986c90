// Several ClusterClocks that report to each other, under faults that the simulators' clocks lack:
// slow reports, long partitions, and a monotonic clock that jumps.
#include <algorithm>
#include <map>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/replica/members/cluster_clock.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_kept_time)

namespace {

using namespace std::chrono_literals;

constexpr Duration utc_at_start = 500'000h;
constexpr Duration step = 50ms;
constexpr Duration delay_max = 20ms;
constexpr Duration settles_in = 2s;

struct Node {
  ClusterClock clock;
  bool runs = true;
  bool is_cut_off = false;
  Duration wrong_by{};
  Duration monotonic_ahead = 1h;
  Duration disturbed_until{};  // after a jump of its monotonic clock, it stamps nothing
  std::uint64_t store_ms = 0;
};

/// Nodes that reach a majority commit their stamps at once.
class Cluster {
 public:
  Cluster(std::uint64_t seed, std::uint32_t size) : random(seed) {
    for (std::uint32_t id = 1; id <= size; ++id) {
      members_.push_back({id});
      nodes[id] = {};
    }
    for (auto& [id, node] : nodes) {
      restart(node);
    }
  }

  void restart(Node& node) {
    node.clock = {};
    node.clock.set_members(members_);
    node.runs = true;
  }
  Node& any_node() { return nodes.at(static_cast<std::uint32_t>(random.between(1, nodes.size()))); }
  void set_clocks(Duration wrong_by) {
    for (auto& [id, node] : nodes) {
      node.wrong_by = wrong_by;
      run_for(step);
    }
  }
  void heal() {
    for (auto& [id, node] : nodes) {
      node.is_cut_off = false;
      if (!node.runs) {
        restart(node);
      }
    }
  }

  void run_for(Duration time) {
    for (const Duration end = now + time; now < end; now += step) {
      for (auto& [id, node] : nodes) {
        if (node.runs && (now / step + id) % 5 == 0) {
          report(id);
        }
        if (node.runs && now >= node.disturbed_until &&
            ((now / step + id) % 20 == 0 || random.chance(0.1))) {
          stamp(id);
        }
      }
    }
  }

  /// Returns the node's stamp, and commits it if `writes`.
  Stamp stamp(std::uint32_t id) {
    Node& node = nodes.at(id);
    const auto serves = [](const auto& each) {
      return each.second.runs && !each.second.is_cut_off;
    };
    const bool has_majority =
        !node.is_cut_off && 2 * std::ranges::count_if(nodes, serves) > std::ssize(nodes);
    node.clock.set_store_time(node.store_ms, level);
    own_report(id);
    const Stamp stamp = node.clock.stamp(monotonic(node), level);
    if (has_majority && writes && stamp.now_ms != Stamp::time_unknown) {
      store_ms_ = std::max(store_ms_, stamp.now_ms);
      const Duration offset = std::chrono::milliseconds{store_ms_} - now;
      lowest_offset = std::min(lowest_offset, offset);
      early_by = std::max(early_by, offset - lowest_offset);
    }
    node.store_ms = has_majority ? store_ms_ : node.store_ms;
    return stamp;
  }

  Random random;
  std::map<std::uint32_t, Node> nodes;
  Duration now{};
  bool writes = true;
  FeatureLevel level = newest_feature_level;
  Duration lowest_offset = Duration::max();  // of the store's time from the true one
  Duration early_by{};                       // the most by which a lifetime has ended early

 private:
  Instant monotonic(const Node& node) const { return Instant{now + node.monotonic_ahead}; }
  ClockReport own_report(std::uint32_t id) {
    Node& node = nodes.at(id);
    return node.clock.report({id}, {.utc = utc_at_start + now + node.wrong_by}, monotonic(node));
  }
  void report(std::uint32_t id) {
    const ClockReport sent = own_report(id);
    for (auto& [peer, node] : nodes) {
      if (peer != id && node.runs && !node.is_cut_off && !nodes.at(id).is_cut_off) {
        const Duration delay = random.between(Duration{}, delay_max);
        const Duration kept = sent.kept == Duration{} ? sent.kept : sent.kept - delay;
        node.clock.hear({id}, {.utc = sent.utc - delay, .kept = kept}, monotonic(node));
      }
    }
  }

  std::vector<NodeId> members_;
  std::uint64_t store_ms_ = 0;
};

/// All clocks are a day ahead for a while, and are then corrected.
Cluster corrected_cluster(std::uint64_t seed, FeatureLevel level = newest_feature_level) {
  Cluster cluster{seed, seed % 2 == 0 ? 3U : 5U};
  cluster.level = level;
  cluster.set_clocks(24h);
  cluster.run_for(3s);
  cluster.lowest_offset = Duration::max();
  cluster.early_by = {};
  cluster.set_clocks({});
  cluster.run_for(settles_in);
  return cluster;
}

void strike(Cluster& cluster) {
  Node& node = cluster.any_node();
  switch (cluster.random.below(6)) {
    case 0:
      node.runs = false;
      break;
    case 1:
      node.is_cut_off = true;
      break;
    case 2:
      cluster.writes = !cluster.writes;
      break;
    case 3:
      cluster.restart(node);
      break;
    case 4:
      cluster.nodes.at(1).wrong_by = cluster.random.between(Duration{}, Duration{96h}) - 48h;
      break;
    default:
      cluster.heal();
  }
}

void check_time_is_right(Cluster& cluster) {
  for (const auto& [id, node] : cluster.nodes) {
    const Stamp first = cluster.stamp(id);
    const Duration utc = std::chrono::milliseconds{first.now_ms - first.ahead_ms};
    BOOST_REQUIRE((std::chrono::abs(utc - utc_at_start - cluster.now) < 100ms));
    cluster.run_for(1600ms);
    const std::uint64_t passed_ms = cluster.stamp(id).now_ms - first.now_ms;
    BOOST_REQUIRE((passed_ms > 1450 && passed_ms < 1550));
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(no_lifetime_ends_early_under_restarts_partitions_and_one_wrong_clock) {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    BOOST_TEST_INFO_SCOPE("seed " << seed);
    Cluster cluster = corrected_cluster(seed);
    for (int fault = 0; fault < 16; ++fault) {
      strike(cluster);
      cluster.run_for(cluster.random.chance(0.2) ? 12s
                                                 : cluster.random.between(step, Duration{1s}));
    }
    cluster.heal();
    cluster.run_for(2 * settles_in);
    BOOST_REQUIRE_LT(cluster.early_by / 1ms, 150);
    check_time_is_right(cluster);
  }
}

BOOST_AUTO_TEST_CASE(jumps_of_one_monotonic_clock_after_another_do_not_spread) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    BOOST_TEST_INFO_SCOPE("seed " << seed);
    Cluster cluster = corrected_cluster(seed);
    for (auto& [id, node] : cluster.nodes) {
      node.monotonic_ahead += cluster.random.between(Duration{2s}, Duration{20s});
      node.disturbed_until = cluster.now + settles_in;
      cluster.run_for(2 * settles_in);
    }
    BOOST_REQUIRE_LT(cluster.early_by / 1ms, 150);
    check_time_is_right(cluster);
  }
}

BOOST_AUTO_TEST_CASE(the_clocks_catch_up_with_a_time_that_is_ahead) {
  Cluster cluster{1, 3};
  cluster.run_for(settles_in);
  cluster.set_clocks(-5s);
  cluster.run_for(settles_in);
  BOOST_TEST(cluster.stamp(1).ahead_ms > 4000U);
  cluster.run_for(16 * 5s);
  BOOST_TEST(cluster.stamp(1).ahead_ms == 0U);
}

BOOST_AUTO_TEST_CASE(a_time_that_stands_still_below_level_5_goes_on_from_there_after_the_upgrade) {
  Cluster cluster = corrected_cluster(2, level_of(Feature::kept_time) - 1);
  cluster.run_for(1min);
  const Stamp stamp = cluster.stamp(1);
  BOOST_TEST(stamp.ahead_ms == 0U);
  BOOST_TEST(stamp.now_ms <= static_cast<std::uint64_t>((utc_at_start + cluster.now) / 1ms));
  cluster.level = level_of(Feature::kept_time);
  cluster.run_for(2 * settles_in);
  BOOST_TEST(cluster.early_by / 1ms < 150);
  check_time_is_right(cluster);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
