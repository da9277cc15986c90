// SharedRounds under closed-loop clients. The network delivers one message every 10 us.
#include <algorithm>
#include <functional>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {
namespace {

constexpr std::uint32_t busy_clients = 60;

/// The write with this number.
using NumberedWrite = std::function<Command(int)>;

Command put_of_new_key(int number) {
  return put("key" + std::to_string(number), "v");
}

/// The clients are spread over the first `nodes` replicas. Returns the longest wait for an answer.
Duration run_busy_clients(Cluster& cluster, std::uint32_t nodes, int writes,
                          const NumberedWrite& write = put_of_new_key) {
  struct Open {
    RequestId id;
    Instant since;
  };
  std::map<std::uint32_t, Open> open;
  Duration longest{};
  for (int asked = 0; asked < writes || !open.empty();) {
    for (std::uint32_t client = 0; client < busy_clients; ++client) {
      const auto found = open.find(client);
      if (found == open.end() && asked < writes) {
        open[client] = {cluster.ask(1 + client % nodes, write(asked++)), cluster.now()};
      } else if (found != open.end() && cluster.answer(found->second.id) != nullptr) {
        BOOST_REQUIRE((cluster.answer(found->second.id)->status == Status::ok));
        longest = std::max(longest, cluster.now() - found->second.since);
        open.erase(found);
      }
    }
    cluster.idle(std::chrono::microseconds{10});
    if (!cluster.mail().empty()) {
      cluster.deliver_one();
    } else {
      cluster.tick_next();
    }
  }
  return longest;
}

std::size_t forces_max(const Cluster& cluster) {
  std::size_t most = 0;
  for (const auto& [node, count] : cluster.forces) {
    most = std::max(most, count);
  }
  return most;
}

/// Of the Prepares and forwards since `cluster.sent` was cleared. At most 1: none was shared.
std::uint64_t highest_round(const Cluster& cluster) {
  std::uint64_t highest = 0;
  for (const Cluster::Mail& mail : cluster.sent) {
    const auto kind = static_cast<MessageKind>(mail.message.front());
    if (kind == MessageKind::prepare || kind == MessageKind::forward) {
      highest = std::max(highest, list_in(ByteView{mail.message}.substr(1)).value().header.round);
    }
  }
  return highest;
}

constexpr Duration step_timeout = TwoPhaseOptions{}.shared_step_timeout;

}  // namespace

BOOST_AUTO_TEST_SUITE(phase3_shared_rounds)

BOOST_AUTO_TEST_CASE(five_busy_coordinators_share_two_syncs_for_most_clients) {
  constexpr int writes = 1500;
  Cluster cluster{5};
  BOOST_TEST((run_busy_clients(cluster, 5, writes) < step_timeout));
  BOOST_TEST(writes / forces_max(cluster) >= 20U);  // 30 if no client ever missed a round
  BOOST_TEST(cluster.retries == 0);
  cluster.pass(step_timeout);
  check_alike(cluster, 5);
  for (std::uint32_t node = 1; node <= 5; ++node) {
    BOOST_TEST(cluster.at(node).coordinator().next_sequence() > writes / 10U);
  }
}

BOOST_AUTO_TEST_CASE(no_round_waits_for_the_forwards_of_a_replica_without_clients) {
  constexpr int writes = 1500;
  Cluster cluster{5};
  cluster.sent.clear();
  BOOST_TEST((run_busy_clients(cluster, 1, writes) < step_timeout));
  BOOST_TEST(writes / forces_max(cluster) >= 20U);
  BOOST_TEST(cluster.messages[MessageKind::forward] < cluster.messages[MessageKind::prepare]);
}

BOOST_AUTO_TEST_CASE(after_the_load_a_single_write_waits_for_nothing_and_is_sixteen_messages) {
  Cluster cluster{5};
  run_busy_clients(cluster, 5, 300);
  BOOST_TEST(highest_round(cluster) > 1U);
  cluster.pass(std::chrono::milliseconds{30});
  cluster.forget_counts();
  BOOST_TEST((cluster.told(2, put(cluster.key_of_home(2), "v")).status == Status::ok));
  cluster.pass(std::chrono::milliseconds{10});
  BOOST_TEST(cluster.messages_sent() == 16U);
}

BOOST_AUTO_TEST_CASE(conflicts_between_homes_let_no_step_time_out) {
  Random random{1};
  const auto four_keys = [&random](int) {
    Command batch{.verb = Verb::batch};
    while (batch.writes.size() < 4) {
      batch.writes.push_back({.key = "k" + std::to_string(random.below(1000)), .value = "v"});
    }
    return batch;
  };
  Cluster cluster{5};
  BOOST_TEST((run_busy_clients(cluster, 5, 1000, four_keys) < step_timeout));
  BOOST_TEST(cluster.retries > 0);
  BOOST_TEST(highest_round(cluster) > 10U);
  cluster.pass(step_timeout);
  check_alike(cluster, 5);
}

BOOST_AUTO_TEST_CASE(lost_empty_lists_delay_one_round_and_then_the_coordinators_go_on_apart) {
  Cluster cluster{5};
  int lost = 0;
  cluster.loses = [&lost](const Cluster::Mail& mail) {
    const bool is_lost = mail.is(MessageKind::forward, mail.from, mail.to) &&
                         list_in(ByteView{mail.message}.substr(1)).value().items.empty();
    lost += is_lost ? 1 : 0;
    return is_lost;
  };
  const Instant began = cluster.now();
  BOOST_TEST((run_busy_clients(cluster, 5, 1500) >= step_timeout));
  BOOST_TEST(lost > 0);
  BOOST_TEST((cluster.now() - began < 2 * step_timeout));

  cluster.loses = {};
  cluster.pass(2 * TwoPhaseOptions{}.sharing_pause);
  const std::uint64_t before = highest_round(cluster);
  BOOST_TEST((run_busy_clients(cluster, 5, 600) < step_timeout));
  BOOST_TEST(highest_round(cluster) > before + 5);
}

BOOST_AUTO_TEST_CASE(a_restarted_replica_joins_the_rounds_without_a_timeout) {
  Cluster cluster{5};
  run_busy_clients(cluster, 5, 600);
  cluster.pass(step_timeout);
  const std::uint64_t before = highest_round(cluster);
  cluster.restart(3);
  cluster.pass(std::chrono::seconds{1});
  BOOST_TEST((run_busy_clients(cluster, 5, 600) < step_timeout));
  BOOST_TEST(highest_round(cluster) > before + 5);
}

BOOST_AUTO_TEST_CASE(a_replica_that_sits_a_round_out_ends_the_callers_wait) {
  Cluster cluster{5};
  run_busy_clients(cluster, 5, 300);
  cluster.pass(step_timeout);
  const auto send_round = [&cluster](NodeId from, std::uint64_t round) {
    const auto last = std::find_if(cluster.sent.rbegin(), cluster.sent.rend(), [&](auto& mail) {
      return mail.is(MessageKind::prepare, from, {5});
    });
    ListMessage<Forward> empty;
    empty.header = list_in(ByteView{last->message}.substr(1)).value().header;
    empty.header.round = round;
    cluster.inject({from, {5}, encode_as(MessageKind::forward, empty)});
    cluster.deliver_one();
  };
  const std::uint64_t next = highest_round(cluster) + 1;
  send_round({4}, 0);  // node 5 has not heard yet that node 4 agrees again
  send_round({1}, next);
  BOOST_TEST(std::ranges::any_of(cluster.mail(), [next](const Cluster::Mail& mail) {
    return mail.is(MessageKind::prepare, {5}, {1}) &&
           list_in(ByteView{mail.message}.substr(1)).value().header.round == next;
  }));
}

BOOST_AUTO_TEST_CASE(one_slow_link_keeps_all_coordinators_apart) {
  Cluster cluster{5};
  for (const Instant end = cluster.now() + 2 * SharedRounds::near_for; cluster.now() < end;) {
    cluster.hold(2, 1);
    cluster.pass(std::chrono::milliseconds{20});
    cluster.idle(std::chrono::milliseconds{10});
    cluster.release(2, 1);
    cluster.settle();
  }
  cluster.loses = [](const Cluster::Mail& mail) {  // the load is too short for a slow one
    return mail.is(MessageKind::lease_grant, {2}, {1}) ||
           mail.is(MessageKind::lease_grant, {1}, {2});
  };
  cluster.sent.clear();
  BOOST_TEST((run_busy_clients(cluster, 5, 300) < step_timeout));
  BOOST_TEST(highest_round(cluster) <= 1U);
}

BOOST_AUTO_TEST_CASE(no_header_has_a_round_at_the_first_feature_level_or_without_homes) {
  for (const TwoPhaseOptions& options : {TwoPhaseOptions{.feature_level_max = first_feature_level},
                                         TwoPhaseOptions{.conflict = Conflict::wait_die}}) {
    Cluster cluster{5, options};
    run_busy_clients(cluster, 5, 300);
    BOOST_TEST(highest_round(cluster) == 0U);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::two_phase
