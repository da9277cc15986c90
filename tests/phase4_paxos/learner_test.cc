#include "phase4_paxos/learner.h"

#include <deque>
#include <map>

#include <boost/test/unit_test.hpp>

#include "tests/phase4_paxos/role_step.h"
#include "tests/tight_memory.h"

namespace kv::paxos {
namespace {

/// Chunks of a snapshot have up to a quarter of a MiB: a few values fill one.
const Bytes long_value(100'000, 'x');

PaxosOptions few_kept() {
  PaxosOptions options;
  options.log_slots_max = 4;
  return options;
}

constexpr Duration long_enough = std::chrono::seconds{2};

/// The learners of nodes 1 and 2, which hear only each other. Node 1 leads and knows what is
/// chosen.
struct TwoLearners {
  TwoLearners() { second.on_heartbeat(now, {.ballot = ballot(1, 1)}, said_by_second.output); }

  void choose(std::uint64_t count, const Bytes& value = "v") {
    for (std::uint64_t i = 0; i < count; ++i) {
      ++chosen;
      Bytes batch = begin_batch({three, 1, chosen});
      Bytes scratch;
      append_command(batch, {.verb = Verb::put, .key = std::to_string(chosen), .value = value},
                     scratch);
      Bytes slot = begin_value({});
      append_batch(slot, batch);
      first.on_accept(now, {.ballot = ballot(1, 3), .slot = {chosen}, .chosen = {chosen}},
                      std::make_shared<const Bytes>(slot), said_by_first.output);
    }
  }

  /// Time passes. The link to node 2 carries one message each `per_message`; the other direction
  /// has no delay.
  void pass(Duration time, Duration per_message = {}) {
    for (const Instant end = now + time; now < end; now += std::chrono::milliseconds{5}) {
      for (const Send& send : std::exchange(said_by_second.effects.sends, {})) {
        hear_first(two, send);
      }
      std::ranges::move(std::exchange(said_by_first.effects.sends, {}), std::back_inserter(link));
      while (!link.empty() && now >= carried_at + per_message) {
        carried_at = now;
        hear_second(link.front());
        link.pop_front();
      }
      first.tick(now, said_by_first.output);
      second.tick(now, said_by_second.output);
    }
  }
  void hear_first(NodeId from, const Send& send) {
    if (const auto learn = unpack<Learn>(send.message); learn && send.to == one) {
      first.on_learn(now, from, *learn, said_by_first.output);
    } else if (const auto ask = unpack<SnapshotAsk>(send.message); ask && send.to == one) {
      first.on_snapshot_ask(now, from, *ask, said_by_first.output);
    }
  }
  void hear_second(const Send& send) {
    if (const auto learned = unpack<Learned>(send.message)) {
      second.on_learned(now, one, *learned, send.message, said_by_second.output);
    } else if (const auto chunk = unpack_with_body<SnapshotChunk>(send.message)) {
      ++chunks[{chunk->first.snapshot, chunk->first.chunk}];
      second.on_snapshot_chunk(now, chunk->first, chunk->second, send.message,
                               said_by_second.output);
    }
  }
  bool second_is_there() const { return second.applied() == first.applied(); }

  const PaxosOptions options = few_kept();
  Learner first{one, {one, two}, options, 1};
  Learner second{two, {one, two}, options, 2};
  Said said_by_first{one};
  Said said_by_second{two};
  Instant now = at(0);
  std::deque<Send> link;
  Instant carried_at{};
  std::uint64_t chosen = 0;
  std::map<std::pair<std::uint64_t, std::uint64_t>, int> chunks;  // how often each was sent
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(phase4_learner, TwoLearners)

BOOST_AUTO_TEST_CASE(over_a_slow_link_each_chunk_of_a_snapshot_is_sent_about_once) {
  choose(100, long_value);
  second.catch_up_to(now, {chosen});
  pass(std::chrono::seconds{15}, std::chrono::milliseconds{150});
  BOOST_TEST(second_is_there());
  int sent = 0;
  for (const auto& [chunk, times] : chunks) {
    sent += times;
  }
  BOOST_TEST(chunks.size() > 30U);
  BOOST_TEST(sent <= static_cast<int>(chunks.size()) + 5);
}

BOOST_AUTO_TEST_CASE(after_a_restart_with_the_same_seed_a_snapshot_has_another_id) {
  const auto id_of_snapshot = [](Duration later) {
    TwoLearners learners;
    learners.choose(10);
    learners.second.catch_up_to(learners.now += later, {learners.chosen});
    learners.pass(long_enough);
    BOOST_REQUIRE(!learners.chunks.empty());
    return learners.chunks.begin()->first.first;
  };
  BOOST_TEST(id_of_snapshot({}) != id_of_snapshot(std::chrono::milliseconds{1}));
}

BOOST_AUTO_TEST_CASE(while_another_catches_up_the_log_is_kept_from_where_it_is) {
  choose(100, long_value);
  second.catch_up_to(now, {chosen});
  pass(std::chrono::milliseconds{35});
  BOOST_TEST(second.receives_snapshot());
  choose(1000);
  pass(long_enough);
  BOOST_TEST(second_is_there());
  const auto snapshots = std::ranges::count_if(chunks, [](const auto& chunk) {
    return chunk.first.second == 0;  // a snapshot has one first chunk
  });
  BOOST_TEST(snapshots == 1);
  pass(2 * options.snapshot_transfer_timeout);
  choose(1);
  BOOST_TEST(first.kept_from().value + options.log_slots_max >= chosen);
}

BOOST_AUTO_TEST_CASE(a_learner_that_lacks_memory_keeps_no_log_for_another) {
  choose(100, long_value);
  second.catch_up_to(now, {chosen});
  pass(std::chrono::milliseconds{35});
  BOOST_TEST(second.receives_snapshot());
  const TightMemory tight;
  choose(1000);
  BOOST_TEST(first.kept_from().value + options.log_slots_max >= chosen);
  second.catch_up_to(now, {chosen});
  pass(2 * long_enough);
  BOOST_TEST(second_is_there());
}

BOOST_AUTO_TEST_CASE(values_that_come_late_make_a_snapshot_from_another_learner_needless) {
  choose(2);
  first.on_learn(now, two, {.from = {1}}, said_by_first.output);
  second.receive(now, three, pack(Learned{.first = {1}, .kept_from = {2}, .applied = {2}}),
                 said_by_second.output);
  BOOST_TEST(said_by_second.to<SnapshotAsk>(three).has_value());
  pass(std::chrono::milliseconds{5});
  BOOST_TEST(second_is_there());
  BOOST_TEST((second.wake_at() == never));
}

BOOST_AUTO_TEST_CASE(the_log_is_kept_for_the_slowest_of_two_readers) {
  choose(3);
  first.on_learn(now, two, {.from = {3}}, said_by_first.output);
  first.on_learn(now, three, {.from = {2}}, said_by_first.output);
  choose(100);
  BOOST_TEST(first.kept_from().value == 2U);
}

BOOST_AUTO_TEST_CASE(answers_grow_while_their_reader_is_quick_and_shrink_when_it_is_slow) {
  Slot next{1};
  const auto values_after = [&](int ms) {
    now += std::chrono::milliseconds{ms};
    said_by_first.clear();
    first.on_learn(now, two, {next}, said_by_first.output);
    const std::size_t count = said_by_first.to<Learned>(two)->values.size();
    next = next + count;
    return count;
  };
  choose(1, long_value);
  values_after(1000);
  choose(50, long_value);
  for (const std::size_t count : {2U, 3U, 6U, 11U, 11U}) {
    BOOST_TEST(values_after(1) == count);
  }
  BOOST_TEST(values_after(200) == 1U);
}

BOOST_AUTO_TEST_CASE(the_answer_to_a_repeated_request_causes_no_further_request) {
  for (const std::size_t count : {1U, 2U}) {
    said_by_second.clear();
    const Learned learned{.first = {1}, .values = std::vector<Bytes>(count), .applied = {9}};
    second.receive(now, one, pack(learned), said_by_second.output);
    BOOST_TEST(second.applied().value == count);
    BOOST_TEST(said_by_second.to<Learn>(one).has_value() == (count == 1));
  }
}

BOOST_AUTO_TEST_CASE(a_restart_does_not_resume_a_snapshot_that_values_have_overtaken) {
  second.recover(SnapshotChunk{7, 0, 1}, pack(Head{.applied = {2}}, first.head_body()));
  BOOST_TEST(second.receives_snapshot());
  second.recover(Learned{.first = {1}, .values = {"", ""}});
  second.start(now);
  second.tick(now, said_by_second.output);
  BOOST_TEST(second.begin_snapshot());
}

BOOST_AUTO_TEST_CASE(a_leader_that_joined_in_the_missing_slots_is_asked_more_than_once) {
  second.on_heartbeat(now, {.ballot = ballot(2, 3), .chosen = {5}}, said_by_second.output);
  for (int i = 0; i < 30; ++i) {
    second.tick(second.wake_at(), said_by_second.output);
  }
  BOOST_TEST(std::ranges::count(said_by_second.effects.sends, three, &Send::to) > 1);
}

BOOST_AUTO_TEST_CASE(silent_peers_are_asked_in_turn) {
  Learner late{two, {one, two, three, {4}}, options, 2};
  late.on_heartbeat(now, {.ballot = ballot(1, 3), .chosen = {9}}, said_by_second.output);
  for (const NodeId next : {three, NodeId{4}, one, three, NodeId{4}, one}) {
    said_by_second.clear();
    late.tick(late.wake_at(), said_by_second.output);
    BOOST_TEST(said_by_second.to<Learn>(next).has_value());
  }
}

BOOST_AUTO_TEST_CASE(while_the_leader_sends_no_snapshot_another_peer_is_soon_asked) {
  Learner late{two, {one, two, three}, options, 2};
  late.on_heartbeat(now, {.ballot = ballot(1, 1), .chosen = {9}}, said_by_second.output);
  const Bytes gone = pack(Learned{.first = {1}, .kept_from = {5}, .applied = {9}});
  while (now < at(10'000) && !said_by_second.to<Learn>(three)) {
    said_by_second.clear();
    late.tick(now = late.wake_at(), said_by_second.output);
    if (said_by_second.to<Learn>(one)) {
      late.receive(now, one, gone, said_by_second.output);
    }
  }
  // The learner does not wait until the leader's transfer to another peer times out.
  BOOST_TEST((now < at(0) + options.snapshot_transfer_timeout));
}

BOOST_AUTO_TEST_CASE(a_learner_keeps_asking_the_only_peer_that_can_send_a_snapshot) {
  Learner late{two, {one, two, three, {4}, {5}}, options, 2};
  late.receive(now, one, pack(Learned{.first = {1}, .kept_from = {5}, .applied = {9}}),
               said_by_second.output);
  for (Instant asked = now; now < at(10'000);) {
    said_by_second.clear();
    late.tick(now = late.wake_at(), said_by_second.output);
    BOOST_REQUIRE((now - asked <= options.knock_every));
    asked = said_by_second.to<SnapshotAsk>(one) ? now : asked;
  }
  BOOST_TEST(late.begin_snapshot());  // the wait does not hold up its own snapshots
}

BOOST_AUTO_TEST_CASE(a_learner_that_never_takes_the_first_chunk_loses_its_transfer) {
  choose(10);
  const auto gets_chunk = [this](NodeId asker) {
    said_by_first.clear();
    first.tick(now, said_by_first.output);
    first.on_snapshot_ask(now, asker, {.snapshot = 0, .chunk = 0, .end = 1}, said_by_first.output);
    return said_by_first.to<SnapshotChunk>(asker).has_value();
  };
  for (; now < at(0) + options.snapshot_transfer_timeout / 2; now += options.knock_every) {
    BOOST_TEST(gets_chunk(two));
    BOOST_TEST(!gets_chunk(three));
  }
  BOOST_TEST(gets_chunk(three));
  BOOST_TEST(!gets_chunk(two));
}

BOOST_AUTO_TEST_CASE(a_new_leader_is_asked_out_of_turn) {
  Learner late{two, {one, two, three, {4}}, options, 2};
  late.on_heartbeat(now, {.ballot = ballot(1, 3), .chosen = {9}}, said_by_second.output);
  late.tick(now = late.wake_at(), said_by_second.output);
  late.on_heartbeat(now, {.ballot = ballot(2, 1), .chosen = {9}}, said_by_second.output);
  late.tick(late.wake_at(), said_by_second.output);
  BOOST_TEST(said_by_second.to<Learn>(one).has_value());
}

BOOST_AUTO_TEST_CASE(values_that_two_peers_send_are_recorded_once) {
  const Bytes learned = pack(Learned{.first = {1}, .values = {""}, .applied = {9}});
  second.receive(now, one, learned, said_by_second.output);
  BOOST_TEST((said_by_second.to<Learn>(one) && !said_by_second.after_records));
  said_by_second.clear();
  second.receive(now, three, learned, said_by_second.output);
  BOOST_TEST(said_by_second.records() == 0U);
}

BOOST_AUTO_TEST_CASE(a_senders_own_snapshots_and_transfers_do_not_wait_for_each_other) {
  choose(100, long_value);
  BOOST_TEST(first.begin_snapshot());
  second.catch_up_to(now, {chosen});
  pass(std::chrono::milliseconds{35});
  BOOST_TEST(!chunks.empty());
  BOOST_TEST(first.begin_snapshot());
  pass(long_enough);
  BOOST_TEST(second.checksum() == first.checksum());
  StateMachine restored;
  while (restored.restore(first.next_snapshot_piece()) == StateMachine::Restored::more) {
  }
  BOOST_TEST(restored.checksum() == first.checksum());
}

BOOST_AUTO_TEST_CASE(a_snapshot_that_had_to_wait_for_a_transfer_comes_before_the_next_one) {
  choose(100, long_value);
  second.catch_up_to(now, {chosen});
  pass(std::chrono::milliseconds{35});
  BOOST_TEST(!second.begin_snapshot());
  pass(2 * options.snapshot_transfer_timeout);
  choose(20);
  second.catch_up_to(now, {chosen});
  pass(long_enough);
  BOOST_TEST(!second_is_there());
  BOOST_TEST(second.begin_snapshot());
  pass(3 * long_enough);
  BOOST_TEST(second_is_there());
}

BOOST_AUTO_TEST_CASE(two_late_requests_do_not_end_each_others_snapshots) {
  choose(100, long_value);
  second.catch_up_to(now, {chosen});
  pass(std::chrono::milliseconds{35});
  BOOST_REQUIRE(second.receives_snapshot());
  for (int i = 0; i < 2; ++i) {
    first.on_snapshot_ask(now, two, {.snapshot = 2, .chunk = 1, .end = 3}, said_by_first.output);
  }
  pass(long_enough);
  BOOST_TEST(second_is_there());
}

BOOST_AUTO_TEST_CASE(the_next_learner_gets_its_snapshot_as_soon_as_the_last_one_has_arrived) {
  choose(100, long_value);
  second.catch_up_to(now, {chosen});
  for (int i = 0; i < 1000 && !second_is_there(); ++i) {
    pass(std::chrono::milliseconds{5});
  }
  BOOST_TEST(second_is_there());
  pass(std::chrono::milliseconds{10});
  said_by_first.clear();
  first.on_snapshot_ask(now, three, {.snapshot = 0, .chunk = 0, .end = 1}, said_by_first.output);
  BOOST_TEST(said_by_first.to<SnapshotChunk>(three).has_value());
}

BOOST_AUTO_TEST_CASE(a_snapshot_shows_what_it_began_with_though_two_transfers_come_meanwhile) {
  choose(1, long_value);
  second.catch_up_to(now, {chosen});
  pass(long_enough);
  const std::uint64_t checksum = second.checksum();
  BOOST_TEST(second.begin_snapshot());
  for (int snapshot = 0; snapshot < 2; ++snapshot) {
    pass(2 * options.snapshot_transfer_timeout);  // nobody reads, so little is kept
    choose(20);
    second.catch_up_to(now, {chosen});
    pass(long_enough);
    BOOST_TEST(second_is_there());
  }
  StateMachine restored;
  auto state = StateMachine::Restored::more;
  for (Bytes chunk = second.next_snapshot_piece(); !chunk.empty();
       chunk = second.next_snapshot_piece()) {
    state = restored.restore(chunk);
  }
  BOOST_TEST((state == StateMachine::Restored::done));
  BOOST_TEST(restored.checksum() == checksum);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos
