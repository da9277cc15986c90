// The cost of a write, as the papers count it: messages, and forced writes that something waits
// for.
#include <boost/test/unit_test.hpp>

#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {
namespace {

/// Until records that wait for others have been written without them.
constexpr Duration acknowledged = std::chrono::milliseconds{10};

std::size_t sum_of(const std::map<NodeId, std::size_t>& forces) {
  std::size_t sum = 0;
  for (const auto& [node, count] : forces) {
    sum += count;
  }
  return sum;
}

/// Delivers nothing that causes an acknowledgement before the OK. So it counts the state when the
/// client got it.
struct UntilOk {
  std::size_t coordinator = 0;
  std::size_t participants = 0;
};

UntilOk forces_until_ok(Cluster& cluster, NodeId home) {
  UntilOk count;
  for (const auto& [node, kind] : cluster.log) {
    count.coordinator += node == home && kind == RecordKind::decided ? 1 : 0;
    count.participants += node != home && kind == RecordKind::prepared ? 1 : 0;
  }
  return count;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase3_cost)

BOOST_AUTO_TEST_CASE(a_write_with_five_replicas_is_sixteen_messages) {
  Cluster cluster{5};
  const std::string key = cluster.key_of_home(2);
  BOOST_TEST((cluster.told(2, put(key, "v")).status == Status::ok));
  cluster.pass(acknowledged);
  BOOST_TEST(cluster.messages[MessageKind::prepare] == 4);
  BOOST_TEST(cluster.messages[MessageKind::vote] == 4);
  BOOST_TEST(cluster.messages[MessageKind::decide] == 4);
  BOOST_TEST(cluster.messages[MessageKind::ack] == 4);
  BOOST_TEST(cluster.messages_sent() == 16);
}

BOOST_AUTO_TEST_CASE(slow_links_add_no_messages_to_a_write) {
  for (const int latency_ms : {14, 20, 40, 65, 200}) {
    for (const std::uint32_t asked : {2U, 4U}) {
      BOOST_TEST_INFO_SCOPE(latency_ms << " ms, at node " << asked);
      Cluster cluster{5, {}, std::chrono::milliseconds{latency_ms}};
      const RequestId request = cluster.ask(asked, put(cluster.key_of_home(2), "v", {"c", 1, 1}));
      cluster.pass(std::chrono::seconds{2});
      BOOST_TEST((cluster.answers.at(request).status == Status::ok));
      BOOST_TEST(cluster.messages_sent() == (asked == 2 ? 16U : 17U));  // 17 with the forward
    }
  }
}

BOOST_AUTO_TEST_CASE(a_message_that_a_slow_link_loses_is_repeated) {
  for (const MessageKind lost : {MessageKind::forward, MessageKind::prepare, MessageKind::vote,
                                 MessageKind::decide, MessageKind::ack}) {
    Cluster cluster{3, {}, std::chrono::milliseconds{40}};
    bool has_lost = false;
    cluster.loses = [&](const Cluster::Mail& mail) {
      return static_cast<MessageKind>(mail.message.front()) == lost &&
             !std::exchange(has_lost, true);
    };
    const RequestId request = cluster.ask(1, put(cluster.key_of_home(2), "v", {"c", 1, 1}));
    cluster.pass(std::chrono::milliseconds{700});
    BOOST_TEST(has_lost);
    BOOST_TEST((cluster.answers.at(request).status == Status::ok));
    BOOST_TEST(cluster.at(2).coordinator().unacknowledged() == 0);
    check_alike(cluster, 3);
  }
}

BOOST_AUTO_TEST_CASE(a_link_that_suddenly_slows_down_aborts_no_transaction) {
  Cluster cluster{3};
  cluster.hold(1, 3);
  const RequestId request = cluster.ask(1, put(cluster.key_of_home(1), "v"));
  cluster.pass(std::chrono::milliseconds{400});
  // Node 3 would refuse the transaction if node 2 asked it before the Prepare has arrived.
  BOOST_TEST(!std::ranges::contains(cluster.log, std::pair{NodeId{3}, RecordKind::refused}));
  cluster.release(1, 3);
  cluster.settle();
  BOOST_TEST((cluster.answers.at(request).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(four_parallel_forces_and_one_come_before_the_ok) {
  Cluster cluster{5};
  const std::string key = cluster.key_of_home(2);
  for (std::uint32_t peer : {1U, 3U, 4U, 5U}) {
    cluster.cut.insert({{2}, {peer}});
  }
  const RequestId request = cluster.ask(2, put(key, "v"));
  BOOST_TEST(sum_of(cluster.forces) == 0);  // Prepare waits for no disk
  BOOST_TEST(!cluster.answers.contains(request));

  Cluster whole{5};
  BOOST_TEST((whole.told(2, put(key, "v")).status == Status::ok));
  const UntilOk until = forces_until_ok(whole, {2});
  BOOST_TEST(until.participants == 4);
  BOOST_TEST(until.coordinator == 1);
  BOOST_TEST(sum_of(whole.forces) == 5);
  // Without other work, each participant forces its commit record in the end, before its ack.
  whole.pass(acknowledged);
  BOOST_TEST(sum_of(whole.forces) == 9);
  BOOST_TEST(whole.forces[{2}] == 1);
}

BOOST_AUTO_TEST_CASE(the_next_write_carries_the_commit_record_and_the_ack_of_the_one_before) {
  Cluster cluster{5};
  const std::string key = cluster.key_of_home(2);
  for (const char* value : {"a", "b", "c"}) {
    BOOST_TEST((cluster.told(2, put(key, value)).status == Status::ok));
  }
  BOOST_TEST(sum_of(cluster.forces) == 15);
  BOOST_TEST(cluster.messages[MessageKind::ack] == 8);
  BOOST_TEST(cluster.at(2).coordinator().unacknowledged() == 1);
}

BOOST_AUTO_TEST_CASE(what_comes_while_votes_are_under_way_shares_the_next_round) {
  Cluster cluster{5};
  std::vector<RequestId> requests{cluster.ask(2, put(cluster.key_of_home(2), "v"))};
  for (int i = 1; i < 100; ++i) {  // each in a turn of its own
    requests.push_back(cluster.ask(2, put(cluster.key_of_home(2, i), "v")));
  }
  BOOST_TEST(cluster.messages[MessageKind::prepare] == 4);
  cluster.settle();
  for (const RequestId request : requests) {
    BOOST_TEST((cluster.answers[request].status == Status::ok));
  }
  BOOST_TEST(cluster.messages[MessageKind::prepare] == 8);
  BOOST_TEST(sum_of(cluster.forces) == 10);
}

BOOST_AUTO_TEST_CASE(a_vote_that_does_not_come_holds_the_next_round_up_for_a_moment_only) {
  Cluster cluster{3};
  cluster.cut = {{{3}, {2}}};
  cluster.ask(2, put(cluster.key_of_home(2), "v"));
  cluster.settle();
  cluster.cut.clear();
  const RequestId next = cluster.ask(2, put(cluster.key_of_home(2, 1), "v"));
  cluster.settle();
  BOOST_TEST(!cluster.answers.contains(next));
  cluster.pass(std::chrono::milliseconds{10});  // the lost vote is asked for after 30
  BOOST_TEST((cluster.answers[next].status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_hundred_writes_of_one_turn_share_their_messages_and_forces) {
  Cluster cluster{5};
  std::vector<Command> commands;
  for (int i = 0; i < 100; ++i) {
    commands.push_back(put(cluster.key_of_home(2, i), "v"));
  }
  const auto requests = cluster.ask(2, commands);
  cluster.settle();
  for (const RequestId request : requests) {
    BOOST_TEST((cluster.answers[request].status == Status::ok));
  }
  BOOST_TEST(cluster.messages_sent() <= 28);  // votes that come one by one are still one commit
  BOOST_TEST(cluster.messages[MessageKind::prepare] == 4);
  const UntilOk until = forces_until_ok(cluster, {2});
  BOOST_TEST(until.participants == 4);
  BOOST_TEST(until.coordinator == 1);
}

BOOST_AUTO_TEST_CASE(an_abort_costs_its_coordinator_no_record_and_each_participant_one_ack) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(1);
  cluster.loses = [](const Cluster::Mail& mail) { return mail.is(MessageKind::vote, {3}, {1}); };
  const RequestId request = cluster.ask(1, put(key, "v"));
  cluster.pass(std::chrono::seconds{2});
  BOOST_TEST((cluster.answers[request].status == Status::aborted));
  for (const auto& [node, kind] : cluster.log) {
    BOOST_TEST((node != NodeId{1}));
  }
  BOOST_TEST(cluster.messages[MessageKind::ack] == 2);
}

BOOST_AUTO_TEST_CASE(presumed_commit_saves_the_acks_and_forces_once_before_it_begins) {
  Cluster cluster{5, {.presumed = Presumed::commit}};
  const std::string key = cluster.key_of_home(2);
  BOOST_TEST((cluster.told(2, put(key, "v")).status == Status::ok));
  BOOST_TEST(cluster.messages[MessageKind::ack] == 0);
  BOOST_TEST(cluster.messages_sent() == 12);
  BOOST_TEST(cluster.forces[{2}] == 2);
  BOOST_TEST(sum_of(cluster.forces) == 6);
}

BOOST_AUTO_TEST_CASE(a_write_that_comes_elsewhere_costs_one_message_more) {
  Cluster cluster{5};
  const std::string key = cluster.key_of_home(2);
  BOOST_TEST((cluster.told(4, put(key, "v")).status == Status::ok));
  cluster.pass(acknowledged);
  BOOST_TEST(cluster.messages_sent() == 17);
}

BOOST_AUTO_TEST_CASE(a_finished_write_leaves_no_timer) {
  Cluster cluster{5};
  BOOST_TEST((cluster.told(4, put(cluster.key_of_home(2), "v")).status == Status::ok));
  cluster.pass(acknowledged);
  BOOST_TEST((cluster.at(2).coordinator().wake_at() == never));
  BOOST_TEST((cluster.at(2).scheduler().wake_at() == never));
  BOOST_TEST((cluster.at(4).participant().wake_at() == never));
}

BOOST_AUTO_TEST_CASE(clients_that_come_back_one_by_one_share_a_round_again) {
  constexpr int clients = 16;
  Cluster cluster{5};
  const auto write = [&](int client) { cluster.ask(2, put(cluster.key_of_home(2, client), "v")); };
  for (int client = 0; client <= clients; ++client) {
    write(client);  // the first has a round of its own
  }
  while (cluster.messages[MessageKind::prepare] < 8) {
    cluster.deliver_one();
  }
  cluster.idle(std::chrono::milliseconds{1});  // so long does the second round take
  cluster.settle();
  cluster.forget_counts();
  for (int client = 0; client < clients * 7 / 8; ++client) {
    BOOST_TEST(cluster.messages[MessageKind::prepare] == 0);
    write(client);
    cluster.settle();
  }
  BOOST_TEST(cluster.messages[MessageKind::prepare] == 4);
}

BOOST_AUTO_TEST_CASE(a_round_does_not_wait_for_clients_that_wait_for_a_lock) {
  constexpr int keys = 4;
  constexpr int clients = 64;
  Cluster cluster{5};
  for (int client = 0; client < clients; ++client) {
    cluster.ask(2, put(cluster.key_of_home(2, client % keys), "v"));
  }
  while (cluster.messages[MessageKind::prepare] < 8) {
    cluster.deliver_one();
  }
  cluster.idle(std::chrono::milliseconds{1});  // so long does the second round take
  cluster.settle();
  BOOST_TEST(cluster.messages[MessageKind::prepare] > 12);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::two_phase
