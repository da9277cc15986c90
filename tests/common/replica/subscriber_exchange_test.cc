#include "common/replica/loop/subscriber_exchange.h"

#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/replica/members/handshake.h"
#include "common/wire/link_signal.h"

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_subscriber_exchange)

namespace {

using namespace std::chrono_literals;

/// The SubscriberExchanges of replicas 1 to 3, on a simulated network and clock. A message takes 1
/// ms, or up to `delay_max`.
class Exchanges {
 public:
  explicit Exchanges(FeatureLevel level = newest_feature_level) {
    list.feature_level = level;
    list.members = {{{1}, ""}, {{2}, ""}, {{3}, ""}};
    for (std::uint32_t node = 1; node <= 3; ++node) {
      start(node);
    }
  }

  void start(std::uint32_t node) {
    processes_.erase(node);
    processes_.try_emplace(node, NodeId{node}, ++starts_ << 32).first->second.exchange.meet(list);
  }
  void meet() {
    for (auto& [node, process] : processes_) {
      process.exchange.meet(list);
    }
  }
  SubscriberCounts& operator[](std::uint32_t node) { return processes_.at(node).counts; }
  void add(std::uint32_t node, ByteView channel) {
    (*this)[node].add(Subscription::channel, channel);
  }
  void remove(std::uint32_t node, ByteView channel) {
    (*this)[node].remove(Subscription::channel, channel);
  }
  void post(std::uint32_t from, std::uint32_t to, Bytes bytes) {
    flying_.emplace(now_ + random.between(Duration{1ms}, delay_max),
                    Flying{from, to, std::move(bytes)});
  }

  /// Runs until the peers have this node's subscriber counts, and returns how many milliseconds
  /// that took.
  int confirm(std::uint32_t node) {
    const SubscriberCounts::Wait wait{(*this)[node], [] {}};
    int ms = 0;
    for (; !wait.is_over() && ms < 60'000; ++ms) {
      run(1ms);
    }
    return ms;
  }

  void run(Duration time) {
    for (const Instant end = now_ + time; now_ < end; now_ += 1ms) {
      std::map<std::uint32_t, std::vector<Send>> sends;
      for (; !flying_.empty() && flying_.begin()->first <= now_; flying_.erase(flying_.begin())) {
        const auto& [from, to, bytes] = flying_.begin()->second;
        if (!frozen.contains(to) && !cuts.contains({from, to})) {
          processes_.at(to).exchange.receive(now_, {from}, bytes, sends[to]);
        }
      }
      for (auto& [node, process] : processes_) {
        if (!frozen.contains(node)) {
          process.exchange.tick(now_, sends[node]);
          send(node, sends[node]);
        }
      }
    }
  }

  MemberList list;
  std::set<std::uint32_t> frozen;
  std::set<std::pair<std::uint32_t, std::uint32_t>> cuts;
  Random random{1};
  double loss = 0;  // the chance that a message is lost, and also that it is duplicated
  Duration delay_max = 1ms;
  std::size_t sent = 0;
  std::size_t sent_bytes = 0;

 private:
  struct Process {
    Process(NodeId self, std::uint64_t first_stream) : exchange(counts, self, first_stream) {}
    SubscriberCounts counts{[] {}};
    SubscriberExchange exchange;
  };
  struct Flying {
    std::uint32_t from;
    std::uint32_t to;
    Bytes bytes;
  };

  void send(std::uint32_t from, const std::vector<Send>& sends) {
    for (const Send& each : sends) {
      ++sent;
      sent_bytes += each.message.size();
      for (int copies = random.chance(loss) ? 0 : random.chance(loss) ? 2 : 1; copies-- > 0;) {
        post(from, each.to.value, each.message);
      }
    }
  }

  Instant now_ = Instant{} + 1h;
  std::uint64_t starts_ = 0;
  std::map<std::uint32_t, Process> processes_;
  std::multimap<Instant, Flying> flying_;
};

}  // namespace

BOOST_AUTO_TEST_CASE(all_peers_know_a_changed_subscriber_count_after_one_round_trip) {
  Exchanges all;
  all.add(1, "c");
  all.add(2, "c");
  all[2].add(Subscription::pattern, "c*");
  BOOST_TEST(all.confirm(2) == 3);
  BOOST_TEST(all[3].subscribers("c") == 2U);
  BOOST_TEST((*all[3].patterns() == SubscriberCounts::Patterns{{"c*", 1}}));
  all.remove(1, "c");
  BOOST_TEST(all.confirm(1) == 3);
  BOOST_TEST(all[3].subscribers("c") == 1U);
}

BOOST_AUTO_TEST_CASE(replicas_exchange_no_subscriber_counts_while_no_client_is_subscribed) {
  Exchanges all;
  all.post(1, 2, wire::encode_handshake({}));
  all.run(1s);
  BOOST_TEST(all.sent == 0U);
  all.add(1, "c");
  all.run(1s);
  all.remove(1, "c");
  all.confirm(1);
  all.sent = 0;
  all.run(4s);
  BOOST_TEST(all.sent == 0U);
  all.add(1, "c");
  BOOST_TEST(all.confirm(1) == 3);
}

// A subscription is then confirmed at once. The counts are sent when the level rises.
BOOST_AUTO_TEST_CASE(no_subscriber_counts_are_sent_at_feature_level_1) {
  Exchanges all{first_feature_level};
  all.add(1, "c");
  BOOST_TEST(all.confirm(1) == 1);
  all.run(1s);
  BOOST_TEST(all.sent == 0U);
  all.list.feature_level = newest_feature_level;
  all.meet();
  all.run(2ms);
  BOOST_TEST(all[2].subscribers("c") == 1U);
}

// Only the first confirmation waits for the frozen node 3. Later its subscribers are no longer
// counted. When it resumes, all three nodes get the right counts again.
BOOST_AUTO_TEST_CASE(a_frozen_peer_is_ignored_after_a_timeout_until_it_resumes) {
  Exchanges all;
  all.add(3, "c");
  all.add(1, "gone");
  all.run(10ms);
  all.frozen = {3};
  all.add(1, "c");
  BOOST_TEST(all.confirm(1) == 1001);
  all.remove(1, "gone");
  BOOST_TEST(all.confirm(1) == 3);
  all.run(3s);
  BOOST_TEST(all[1].subscribers("c") == 1U);
  all.frozen = {};
  all.run(600ms);
  for (const std::uint32_t node : {1U, 2U, 3U}) {
    BOOST_TEST(all[node].subscribers("c") == 2U);
    BOOST_TEST(all[node].subscribers("gone") == 0U);
  }
}

// Node 3 sends no subscriber counts for 4 s. Node 1 gets its busy signals, and node 2 does not.
BOOST_AUTO_TEST_CASE(a_peer_that_reports_being_busy_keeps_its_subscribers_counted) {
  Exchanges all;
  all.add(3, "c");
  all.confirm(3);
  all.frozen = {3};
  for (int i = 0; i < 10; ++i) {
    all.post(3, 1, wire::encode_link_signal(wire::LinkSignal::busy(1s)));
    all.run(400ms);
  }
  BOOST_TEST(all[1].subscribers("c") == 1U);
  BOOST_TEST(all[2].subscribers("c") == 0U);
}

BOOST_AUTO_TEST_CASE(
    a_third_replica_relays_subscriber_counts_between_two_replicas_whose_link_is_cut) {
  for (const bool is_one_way : {false, true}) {
    Exchanges all;
    all.cuts = {{2, 1}, is_one_way ? std::pair{2U, 1U} : std::pair{1U, 2U}};
    all.add(1, "c");
    BOOST_TEST(all.confirm(1) < 120);
    BOOST_TEST(all[2].subscribers("c") == 1U);
    all.run(4s);
    all.add(1, "c");
    BOOST_TEST(all.confirm(1) == 5);
    BOOST_TEST(all[2].subscribers("c") == 2U);
  }
}

BOOST_AUTO_TEST_CASE(
    the_subscriber_counts_of_all_replicas_are_correct_right_after_one_replica_restarts) {
  Exchanges all;
  all.add(1, "c");
  all.add(3, "old");
  all.run(10ms);
  all.start(3);
  all.post(3, 1, wire::encode_handshake({}));
  all.post(3, 2, wire::encode_handshake({}));
  all.run(10ms);
  BOOST_TEST(all[3].subscribers("c") == 1U);
  BOOST_TEST(all[1].subscribers("old") + all[2].subscribers("old") == 0U);
}

BOOST_AUTO_TEST_CASE(
    subscriber_counts_stay_correct_when_a_replica_is_removed_from_the_cluster_and_added_again) {
  Exchanges all;
  all.add(1, "c");
  all.add(3, "c");
  all.run(10ms);
  all.list.members.pop_back();
  all.meet();
  all.run(1s);
  BOOST_TEST(all[1].subscribers("c") == 1U);
  all.list.members.push_back({{3}, ""});
  all.start(3);
  all.meet();
  all.run(10ms);
  BOOST_TEST(all[3].subscribers("c") == 1U);
}

BOOST_AUTO_TEST_CASE(
    one_unsubscription_sends_few_bytes_to_the_peers_even_with_ten_thousand_channels) {
  constexpr std::size_t channels = 10'000;
  Exchanges all;
  for (std::size_t i = 0; i < channels; ++i) {
    all.add(1, std::to_string(i));
  }
  all.confirm(1);
  BOOST_TEST(all[2].names(Subscription::channel).size() == channels);
  BOOST_TEST(all.sent_bytes < 2 * channels * 10);
  all.sent_bytes = 0;
  all.remove(1, "7");
  all.confirm(1);
  BOOST_TEST(all.sent_bytes < 200U);
}

BOOST_AUTO_TEST_CASE(unsubscribed_channels_free_their_memory_even_while_a_peer_is_dead) {
  Exchanges all;
  all.add(1, "c");
  all.confirm(1);
  all.frozen = {3};
  all.remove(1, "c");
  all.run(10ms);
  BOOST_TEST(!all[1].has_budget_for(SubscriberCounts::own_bytes_max));
  all.run(4s);
  all.add(1, "d");
  all.remove(1, "d");
  all.confirm(1);
  BOOST_TEST(all[1].has_budget_for(SubscriberCounts::own_bytes_max));
}

BOOST_AUTO_TEST_CASE(
    subscriber_counts_end_up_correct_despite_restarts_and_lost_duplicated_or_delayed_messages) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    Exchanges all;
    all.random = Random{seed};
    all.loss = 0.3;
    all.delay_max = seed % 2 == 0 ? 1500ms : 50ms;
    std::map<std::uint32_t, std::multiset<std::string>> truth;
    for (int step = 0; step < 100; ++step) {
      const auto node = static_cast<std::uint32_t>(all.random.between(1, 3));
      const std::string channel = std::to_string(all.random.below(8));
      if (all.random.chance(0.03)) {
        all.start(node);
        truth.erase(node);
      } else if (all.random.chance(0.05)) {
        all.frozen = {node};
      } else if (truth[node].extract(channel)) {
        all.remove(node, channel);
      } else {
        truth[node].insert(channel);
        all.add(node, channel);
      }
      all.run(all.random.between(Duration{}, Duration{150ms}));
    }
    all.frozen = {};
    all.loss = 0;
    all.delay_max = 1ms;
    all.run(5s);
    for (int number = 0; number < 8; ++number) {
      const std::string channel = std::to_string(number);
      for (const std::uint32_t node : {1U, 2U, 3U}) {
        BOOST_TEST(all[node].subscribers(channel) ==
                   truth[1].count(channel) + truth[2].count(channel) + truth[3].count(channel));
      }
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
