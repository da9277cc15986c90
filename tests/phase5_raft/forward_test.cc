// Requests that reach the leader through another replica, and messages that come twice or late.
#include <boost/test/unit_test.hpp>

#include "tests/phase5_raft/raft_group.h"

namespace kv::raft {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Takes the next reply of node 1 to node 2 out of the network.
Forwarded await_reply(RaftGroup& group) {
  std::optional<Forwarded> reply;
  BOOST_REQUIRE(group.run_until([&] {
    reply = reply ? reply : group.take_mail<Forwarded>(1, 2);
    return reply.has_value();
  }));
  return *reply;
}

RaftReplicaOptions keeping_little_log() {
  RaftReplicaOptions options;
  options.log_bytes_kept = 1024;
  return options;
}

/// Node 1 leads and accepts a swap of `n` from 1 to 2, which node 2 forwarded. Only node 3 gets the
/// entry, and leads next.
struct SwapAtTwoLeaders {
  SwapAtTwoLeaders() {
    BOOST_REQUIRE(group.make_leader(1));
    group.put(1, "n", "1");
    group.settle();
    swap = group.ask(
        2,
        {.verb = Verb::compare_and_set, .origin = {}, .key = "n", .value = "2", .expected = "1"});
    group.timeout(2);
    forward = group.take_mail<Forward>(2, 1).value();
    group.drop_mail();
    group.post(2, 1, forward);
    group.deliver_one();
    group.nudge(1);
    const auto entries = group.take_mail<AppendEntries>(1, 3);
    BOOST_REQUIRE(entries.has_value());
    group.drop_mail();
    group.post(1, 3, *entries);
    group.deliver_one();
    group.cut(1, 2);  // its answer is lost
    BOOST_REQUIRE(group.win(3));
    group.run(milliseconds{200});
  }

  /// The network has another copy of the message.
  void repeat_message() {
    group.heal();
    group.post(2, 1, forward);
    const bool denied = group.run_until([this] {
      const auto answer = group.take_mail<Forwarded>(1, 2);
      return answer && answer->replies.front().not_taken != 0;
    });
    BOOST_TEST(!denied);
    group.run(seconds{6});
  }

  /// Done, or unknown; but never reported as not done, and never tried again.
  bool is_honest() {
    const RequestId get = group.get(3, "n");
    group.run(seconds{1});
    return group.is(get, Status::ok, "2") &&
           (group.is(swap, Status::ok) || group.is(swap, Status::unknown));
  }

  RaftGroup group{3};
  RequestId swap;
  Forward forward;
};

/// Node 2 has forwarded a put. Leader 1 has committed it, and its reply is held back. That reply
/// has a wrong result, as from damaged data.
struct WrongResult {
  explicit WrongResult(const Origin& origin) {
    BOOST_REQUIRE(group.make_leader(1));
    put = group.ask(2, {.verb = Verb::put, .origin = origin, .key = "k", .value = "v"});
    reply = await_reply(group);
    reply.replies.at(0).reply.status = Status::conflict;
    BOOST_REQUIRE(group.answer(put) == nullptr);
  }

  RaftGroup group{3};
  RequestId put;
  Forwarded reply;
};

/// Node 2 has forwarded a put, and lacks its entry, which the others have discarded. It has the
/// reply of leader 1, with a result that shows whether it is used.
struct EntryInSnapshot {
  explicit EntryInSnapshot(const Origin& origin) {
    BOOST_REQUIRE(group.make_leader(1));
    put = group.ask(2, {.verb = Verb::put, .origin = origin, .key = "k", .value = "v"});
    group.cut(1, 2);
    group.settle();
    const Forwarded reply{
        .boot = sent_forward().boot,
        .replies = {{.number = 1, .not_taken = 0, .reply = {.status = Status::conflict}}},
        .term = group.raft(1).term(),
        .commit = group.raft(1).commit()};
    group.step(2, [&](RaftReplica& replica, Instant now, Effects& out) {
      replica.receive(now, {1}, encode_message(reply), out);
    });
    for (int i = 0; i < 20; ++i) {
      group.put(1, "other", std::string(50'000, 'v'));
      group.settle();
    }
    BOOST_REQUIRE(group.raft(3).log().base() >= reply.commit);
    BOOST_REQUIRE(group.answer(put) == nullptr);
  }

  Forward sent_forward() const {
    Forward last;
    for (const auto& each : group.sent) {
      const std::optional<Message> message = decode_message(each.message);
      if (message && std::holds_alternative<Forward>(*message)) {
        last = std::get<Forward>(*message);
      }
    }
    return last;
  }

  RaftGroup group{3, keeping_little_log()};
  RequestId put;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(phase5_forward)

BOOST_AUTO_TEST_CASE(no_more_is_forwarded_than_arrives_soon_and_a_reply_makes_room) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  const std::string large(700'000, 'v');
  std::vector<RequestId> puts;
  for (int i = 0; i < 4; ++i) {
    puts.push_back(group.put(2, "k" + std::to_string(i), large));
  }
  group.timeout(2);
  BOOST_TEST(group.take_mail<Forward>(2, 1).has_value());
  BOOST_TEST(group.take_mail<Forward>(2, 1).has_value());
  BOOST_TEST(!group.take_mail<Forward>(2, 1).has_value());  // and these two are lost
  group.run(seconds{3});
  BOOST_TEST(group.is(puts[2], Status::ok));
  BOOST_TEST(group.is(puts[3], Status::ok));
}

BOOST_AUTO_TEST_CASE(what_may_be_lost_is_forwarded_again_only_when_it_would_have_arrived) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(milliseconds{300});
  group.cut(2, 1);  // all messages of 2 are still on their way
  const std::size_t before = group.bytes_sent();
  const std::string large(700'000, 'v');
  for (int i = 0; i < 4; ++i) {
    group.ask(
        2,
        {.verb = Verb::put, .origin = {"c" + std::to_string(i), 1, 1}, .key = "k", .value = large});
  }
  group.run(milliseconds{950});
  BOOST_TEST(group.bytes_sent() - before < 3 * large.size());
}

BOOST_AUTO_TEST_CASE(a_forward_that_is_repeated_takes_one_place_at_the_leader) {
  RaftReplicaOptions options;
  options.requests_max = 4;
  RaftGroup group{3, options};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(milliseconds{300});
  group.cut(1, 2);  // nothing is answered, and the leader only hears from 3 that it leads
  for (std::uint32_t node : {1U, 2U, 3U}) {
    group.hang_disk(node);  // and nothing is committed
  }
  group.ask(2, {.verb = Verb::put, .origin = {"c", 1, 1}, .key = "k", .value = "v"});
  group.run(milliseconds{390});  // three more
  const RequestId put = group.put(1, "k", "w");
  BOOST_TEST(group.answer(put) == nullptr);  // it waits and is not refused
}

BOOST_AUTO_TEST_CASE(one_that_was_lost_takes_one_place_of_those_who_may_wait) {
  RaftReplicaOptions options;
  options.requests_max = 4;
  RaftGroup group{3, options};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(milliseconds{300});
  group.put(2, "lost", "v");
  group.timeout(2);
  BOOST_REQUIRE(group.take_mail<Forward>(2, 1).has_value());
  for (int i = 0; i < 20; ++i) {
    const RequestId put = group.put(2, "k", "v");
    group.run(milliseconds{5});
    BOOST_TEST(group.is(put, Status::ok));
  }
}

BOOST_AUTO_TEST_CASE(a_change_asked_of_a_follower_is_done_once_though_its_message_comes_twice) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  const RequestId put = group.put(2, "k", "v");
  group.timeout(2);
  const auto forward = group.take_mail<Forward>(2, 1);
  BOOST_REQUIRE(forward.has_value());
  group.post(2, 1, *forward);
  group.post(2, 1, *forward);
  group.settle();
  BOOST_TEST(group.is(put, Status::ok));
  BOOST_TEST((group.raft(1).log().last() == Index{2}));
}

BOOST_AUTO_TEST_CASE(a_former_leader_does_not_deny_what_it_took) {
  SwapAtTwoLeaders world;
  world.repeat_message();
  BOOST_TEST(world.is_honest());
}

BOOST_AUTO_TEST_CASE(a_restarted_leader_does_not_deny_a_write_that_it_accepted_before) {
  SwapAtTwoLeaders world;
  world.group.crash(1);
  world.group.restart(1);
  world.repeat_message();
  BOOST_TEST(world.is_honest());
}

BOOST_AUTO_TEST_CASE(a_leader_does_not_deny_what_it_took_in_an_earlier_term) {
  SwapAtTwoLeaders world;
  world.group.heal();
  BOOST_REQUIRE(world.group.make_leader(1));
  world.repeat_message();
  BOOST_TEST(world.is_honest());
}

BOOST_AUTO_TEST_CASE(a_change_that_a_dead_leader_never_took_is_done_by_the_next_one) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(milliseconds{300});
  group.crash(1);
  const RequestId put = group.put(2, "k", "v");
  BOOST_TEST(group.run_until([&] { return group.answer(put) != nullptr; }, seconds{2}));
  BOOST_TEST(group.is(put, Status::ok));
}

BOOST_AUTO_TEST_CASE(a_change_that_a_dead_leader_took_is_answered_when_it_is_seen_in_the_log) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.put(1, "n", "1");
  group.run(milliseconds{300});
  const RequestId swap = group.ask(
      2, {.verb = Verb::compare_and_set, .origin = {}, .key = "n", .value = "2", .expected = "1"});
  BOOST_REQUIRE(group.run_until([&] { return group.raft(3).log().last() == Index{3}; }));
  group.crash(1);
  group.drop_mail();
  BOOST_REQUIRE(group.run_until([&] { return group.answer(swap) != nullptr; }, seconds{3}));
  BOOST_TEST(group.is(swap, Status::ok));  // a second one would be a conflict
  BOOST_TEST((group.raft(3).log().last() == group.raft(2).log().last()));
}

BOOST_AUTO_TEST_CASE(a_former_leader_says_what_became_of_its_own_as_soon_as_that_is_certain) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.run(milliseconds{300});
  group.cut(1);
  const RequestId put = group.put(1, "k", "v");
  BOOST_REQUIRE(group.make_leader(2));
  BOOST_TEST(group.answer(put) == nullptr);
  group.heal();
  group.run(milliseconds{200});
  BOOST_REQUIRE(group.answer(put) != nullptr);
  BOOST_TEST((group.answer(put)->status == Status::aborted));
}

BOOST_AUTO_TEST_CASE(a_replica_that_restarts_without_end_keeps_nobody_from_forwarding) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  for (int i = 0; i < 300; ++i) {
    group.restart(2);
    group.run(milliseconds{60});
    group.put(2, "k", "v");
    group.run(milliseconds{5});
  }
  for (const std::uint32_t node : {2U, 3U}) {
    const RequestId put = group.put(node, "k", "w");
    group.run(seconds{2});
    BOOST_TEST(group.is(put, Status::ok));
  }
}

BOOST_AUTO_TEST_CASE(writes_that_waited_for_a_leader_are_records_of_bounded_length) {
  RaftGroup group{3};
  const std::string large(1'000'000, 'v');
  for (int i = 0; i < 20; ++i) {
    group.put(1, "k" + std::to_string(i), large);
  }
  BOOST_REQUIRE(group.make_leader(1));
  group.run(seconds{1});
  BOOST_TEST((group.raft(1).commit() == Index{21}));
  for (const Bytes& record : group.records(1)) {
    BOOST_TEST(record.size() < 3U * 1024 * 1024);
  }
}

BOOST_AUTO_TEST_CASE(a_follower_answers_with_its_own_result_and_waits_for_no_heartbeat) {
  for (const Origin& origin : {Origin{}, Origin{"c", 1, 1}}) {
    WrongResult world{origin};
    world.group.post(1, 2, world.reply);
    world.group.settle();
    BOOST_TEST(world.group.is(world.put, Status::ok));
  }
}

BOOST_AUTO_TEST_CASE(a_retry_that_joins_an_entry_of_another_replica_is_answered_by_that_entry) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  Command put{.verb = Verb::put, .origin = {"c", 1, 1}, .key = "k", .value = "v"};
  std::vector<RequestId> attempts;
  for (const std::uint32_t node : {2U, 3U, 3U}) {
    put.stamp.now_ms += 1000;
    attempts.push_back(group.ask(node, put));
  }
  group.settle();
  for (const RequestId attempt : attempts) {
    BOOST_TEST(group.is(attempt, Status::ok));
  }
  BOOST_TEST((group.raft(1).log().last() == Index{2}));
}

BOOST_AUTO_TEST_CASE(another_command_with_the_same_id_does_not_get_the_first_ones_result) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  const RequestId first = group.ask(2, {.verb = Verb::put, .origin = {"c", 1, 1}, .key = "a"});
  const RequestId second = group.ask(2, {.verb = Verb::put, .origin = {"c", 1, 1}, .key = "b"});
  group.settle();
  BOOST_TEST(group.is(first, Status::ok));
  BOOST_TEST(group.is(second, Status::bad_request));
}

BOOST_AUTO_TEST_CASE(a_followers_writes_do_not_wait_for_its_own_disk) {
  RaftReplicaOptions options;
  options.in_flight_max = 2;
  RaftGroup group{3, options};
  BOOST_REQUIRE(group.make_leader(1));
  group.hang_disk(2);
  for (int i = 0; i < 5; ++i) {
    group.put(2, "k", "v");
    group.settle();
    BOOST_TEST((group.raft(2).commit() == Index{2} + static_cast<std::uint64_t>(i)));
  }
}

BOOST_AUTO_TEST_CASE(the_result_of_a_leader_counts_once_the_follower_has_its_snapshot) {
  EntryInSnapshot world{Origin{}};
  world.group.heal();
  world.group.run(seconds{1});
  BOOST_TEST(world.group.is(world.put, Status::conflict));
}

BOOST_AUTO_TEST_CASE(after_the_snapshot_of_another_leader_only_a_session_knows_the_result) {
  for (const Origin& origin : {Origin{}, Origin{"c", 1, 1}}) {
    EntryInSnapshot world{origin};
    world.group.crash(1);
    world.group.run(seconds{3});
    BOOST_TEST(world.group.is(world.put, origin.client.empty() ? Status::unknown : Status::ok));
  }
}

BOOST_AUTO_TEST_CASE(a_write_that_a_former_leader_refuses_late_keeps_its_place) {
  const RaftReplicaOptions options;
  ForwardedWrites writes{options};
  Command put{.verb = Verb::put, .key = "k"};
  put.stamp = {.now_ms = 1000, .feature_level = level_of(Feature::ordered_writes)};
  writes.hold({1}, put, never);
  Effects out;
  writes.forward(Instant{} + seconds{1}, {1}, Term{1}, out);
  writes.on_new_leader();
  writes.hold({2}, put, never);
  writes.on({1}, {.boot = 0, .replies = {{.number = 1, .not_taken = 1, .reply = {}}}}, out);
  std::vector<std::uint64_t> proposed;
  writes.hand_over([&](RequestId id, Instant, ByteView, bool) { proposed.push_back(id.value); });
  BOOST_TEST((proposed == std::vector<std::uint64_t>{1, 2}));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::raft
