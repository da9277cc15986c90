#include "common/store/commands/execute.h"

#include <string>

#include <boost/test/unit_test.hpp>

#include "common/store/sharded_store.h"
#include "common/store/state_machine.h"
#include "common/wire/fields.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_execute)

namespace {

/// One replica, whose host stamps commands.
struct World {
  Reply run(Command command) {
    command.stamp = stamp;
    Reply reply;
    changes_something(command.verb) ? machine.apply({command}, reply)
                                    : machine.read(command, reply);
    return reply;
  }
  Reply get() { return run({.verb = Verb::get, .key = "k", .wants_revision = true}); }
  Reply put(std::uint64_t lives_ms = 0) {
    return run({.verb = Verb::put,
                .key = "k",
                .value = "v",
                .lives_ms = lives_ms,
                .wants_revision = true});
  }
  Status guarded_by(const Reply& seen) {
    const Guard guard{.key = "k", .absent = seen.status != Status::ok, .revision = seen.revision};
    return run({.verb = Verb::batch, .guards = {guard}, .writes = {{.key = "other"}}}).status;
  }
  void restart() {
    machine.begin_snapshot();
    std::vector<Bytes> chunks;
    while (!chunks.emplace_back(machine.next_snapshot_piece()).empty()) {
    }
    chunks.pop_back();
    for (const Bytes& chunk : chunks) {
      BOOST_REQUIRE(machine.restore(chunk) != StateMachine::Restored::damaged);
    }
  }

  StateMachine machine;
  Stamp stamp{.now_ms = 1'000};
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_revision_rises_with_each_change_and_across_a_delete_and_a_snapshot) {
  World world;
  const Reply absent = world.get();
  const Reply first = world.put();
  BOOST_TEST(world.get().revision == first.revision);
  BOOST_TEST((world.guarded_by(first) == Status::ok));
  world.run({.verb = Verb::erase, .key = "k"});
  world.restart();
  BOOST_TEST((world.guarded_by(absent) == Status::conflict));
  BOOST_TEST((world.guarded_by(world.get()) == Status::ok));
  const Reply second = world.put();
  world.restart();
  BOOST_TEST(second.revision > first.revision + 1);
  BOOST_TEST(world.get().revision == second.revision);
  BOOST_TEST((world.guarded_by(first) == Status::conflict));
}

BOOST_AUTO_TEST_CASE(entries_without_a_stamp_keep_their_bytes_and_share_one_revision) {
  const Command old{
      .verb = Verb::put, .key = "k", .value = stored({.value = "v", .ends_ms = 2'000})};
  BOOST_TEST(wire::encode(old).ends_with(old.value + std::string(3, '\0')));
  World world;
  Reply reply;
  world.machine.apply({old}, reply);
  world.machine.apply({old}, reply);
  BOOST_TEST((world.get() == Reply{.value = "v", .revision = oldest_revision}));
}

BOOST_AUTO_TEST_CASE(a_retry_gets_the_revision_of_its_first_execution) {
  World world;
  const Command put{.verb = Verb::put, .origin = {"c", 1}, .key = "k", .wants_revision = true};
  const Reply first = world.run(put);
  world.put();
  world.restart();
  BOOST_TEST((world.run(put) == first));
}

BOOST_AUTO_TEST_CASE(a_refusal_has_no_revision) {
  World world;
  const Bytes hash = stored({.value = "\1a\1b", .kind = ItemKind::hash});
  Reply reply;
  world.machine.apply({Command{.verb = Verb::put, .key = "k", .value = hash}}, reply);
  BOOST_TEST((world.get().status == Status::bad_request));
  BOOST_TEST(world.get().revision == 0U);
}

BOOST_AUTO_TEST_CASE(an_expired_item_is_absent_for_every_verb) {
  for (const Command& command :
       {Command{.verb = Verb::erase, .key = "k"}, Command{.verb = Verb::expire, .key = "k"},
        Command{.verb = Verb::compare_and_set, .key = "k", .expected = "v"}}) {
    World world;
    world.put(5);
    world.stamp.now_ms += 5;
    BOOST_TEST((world.run(command).status == Status::not_found));
    BOOST_TEST(world.machine.size() == 0U);
  }
}

BOOST_AUTO_TEST_CASE(a_read_does_not_say_that_an_item_is_gone_before_it_is_erased) {
  World world;
  world.put(5);
  BOOST_TEST(world.get().value == "v");
  world.stamp.now_ms += 5;
  BOOST_TEST((world.get().reason == FailureReason::time_is_needed));
  BOOST_TEST(world.machine.size() == 1U);
}

BOOST_AUTO_TEST_CASE(only_commands_about_expiry_need_the_time) {
  World world;
  world.stamp.now_ms = Stamp::time_unknown;
  BOOST_TEST((world.put().status == Status::ok));
  BOOST_TEST((world.put(5).reason == FailureReason::time_is_needed));
  BOOST_TEST(world.get().value == "v");
}

BOOST_AUTO_TEST_CASE(the_time_never_runs_backwards) {
  World world;
  world.put();
  world.restart();
  world.stamp.now_ms = 500;
  world.put(5);
  BOOST_TEST(item_of(world.machine.value_of("k").value_or("")).ends_ms == 1'005U);
}

BOOST_AUTO_TEST_CASE(writes_erase_expired_items_faster_than_they_add_them) {
  World world;
  for (int i = 0; i < 1'000; ++i, ++world.stamp.now_ms) {
    world.run({.verb = Verb::put, .key = std::to_string(i), .lives_ms = 10});
  }
  BOOST_TEST(world.machine.size() == 10U);
}

BOOST_AUTO_TEST_CASE(a_write_that_found_the_store_full_is_not_executed_by_a_later_copy) {
  World world;
  world.put();
  world.stamp.memory_max = 1;
  const Command put{.verb = Verb::put, .origin = {"c", 1}, .key = "new"};
  BOOST_TEST((world.run(put).reason == FailureReason::store_is_full));
  BOOST_TEST((world.run({.verb = Verb::erase, .key = "k"}).status == Status::ok));
  BOOST_TEST((world.run(put).reason == FailureReason::store_is_full));
  BOOST_TEST((world.put().status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_value_or_key_that_begins_like_a_head_is_a_value_or_key) {
  World world;
  const Bytes tricky = stored({.value = "v", .ends_ms = 1});
  world.run({.verb = Verb::put, .key = tricky, .value = tricky});
  BOOST_TEST(world.run({.verb = Verb::get, .key = tricky}).value == tricky);
  BOOST_TEST(
      (world.run({.verb = Verb::compare_and_set, .key = tricky, .expected = tricky}) == Reply{}));
}

BOOST_AUTO_TEST_CASE(a_get_of_a_hash_is_a_bad_request) {
  Store store;
  store.put("k", stored({.value = "", .kind = ItemKind::hash}));
  BOOST_TEST((store.apply({.verb = Verb::get, .key = "k", .stamp = {1'000}}).reason ==
              FailureReason::other_kind));
}

BOOST_AUTO_TEST_CASE(shards_share_one_memory_limit) {
  ShardedStore store;
  store.set_clock([] { return 1'000; });
  store.set_memory_max(10'000);
  Reply reply;
  int count = 0;
  for (; reply.status == Status::ok && count < 100; ++count) {
    store.apply({.verb = Verb::put, .key = std::to_string(count), .value = Bytes(1'000, 'v')},
                reply);
  }
  BOOST_TEST(count == 11);
}

BOOST_AUTO_TEST_CASE(a_page_of_a_scan_does_not_depend_on_how_the_store_has_grown) {
  Store small;
  Store shrunk;
  for (int i = 0; i < 6'000; ++i) {
    shrunk.put(std::to_string(i), "v");
  }
  for (int i = 0; i < 6'000; ++i) {
    i % 3 == 0 ? small.put(std::to_string(i), "v") : void(shrunk.erase(std::to_string(i)));
  }
  Scan scan{.keys_max = 1};
  do {
    Bytes one;
    Bytes other;
    const std::uint64_t next = small.scan(scan, one);
    BOOST_REQUIRE((shrunk.scan(scan, other) == next && one == other));
    scan.from = next;
    scan.keys_max = 37;
  } while (scan.from != 0);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
