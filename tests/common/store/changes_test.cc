// Watches of a store in this thread: what they report, and when they tell that they can't.
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/core/varint.h"
#include "common/store/changes/resuming_watch.h"
#include "common/store/sharded_store.h"

namespace kv {
namespace {

WatchReply watch_once(Service& service, const WatchRequest& request) {
  Watch open{service, request, [] {}};
  for (;;) {
    if (std::optional<WatchReply> reply = open.poll(false)) {
      return *reply;
    }
  }
}

class WatchedStore final : public Service {
 public:
  explicit WatchedStore(std::uint64_t history_bytes = history_bytes_default)
      : feed_(history_bytes) {
    store.set_clock([this] { return now_ms; });
    publish();
  }

  void submit(const Command& command, Done done) override { done(apply(command)); }
  bool healthy() const override { return true; }
  ChangeFeed* feed() override { return &feed_; }

  Reply apply(const Command& command) {
    Reply reply;
    store.apply(command, reply);
    publish();
    return reply;
  }
  void put(const std::string& key, const std::string& value, std::uint64_t lives_ms = 0) {
    apply({.verb = Verb::put, .key = key, .value = value, .lives_ms = lives_ms});
  }
  /// One program. Each element is a request: a MULTI of these commands.
  void run(const std::vector<std::vector<std::vector<ByteView>>>& requests) {
    Bytes all;
    for (const auto& commands : requests) {
      Bytes request;
      begin_request(request, {.is_multi = true});
      for (const std::vector<ByteView>& words : commands) {
        append_words(request, words);
      }
      write_string(all, request);
    }
    Command update{.verb = Verb::update};
    append_program(update.value, {.requests = all});
    apply(update);
  }
  WatchReply watch(const WatchRequest& request) { return watch_once(*this, request); }
  /// All changes since the last call, with their revisions counted from that call.
  std::string news() {
    const WatchReply reply = watch({.is_prefix = true, .after = seen_});
    BOOST_TEST_REQUIRE(reply.why == "");
    std::string text;
    for (const Change& change : reply.changes) {
      text += to_text({change.position.revision - seen_.revision, change.position.index}) + " " +
              std::string{name_of(change.kind)} + " " + change.key + "=" + change.value + "; ";
    }
    seen_ = reply.position;
    return text;
  }
  void publish() {
    std::vector<ChangeBatch> batches;
    store.take_changes(batches, order);
    feed_.add(batches);
  }

  Store store;
  ChangeOrder order = ChangeOrder::of_all_keys;
  std::uint64_t now_ms = 1'000'000;

 private:
  ChangeFeed feed_;
  Position seen_{oldest_revision};
};

/// A sharded store that publishes while its feed is needed.
class WatchedShards final : public Service {
 public:
  static constexpr Revision epoch = 1'000'000;

  WatchedShards() {
    store_.set_clock([this] { return now_ms; });
    store_.observe_locks([this](const auto& taken) { was_ordered_ = taken.is_ordered; });
    store_.begin_at({epoch}, feed_);
    store_.publish_on_demand(feed_, [this] { return now_ms; });
  }

  void submit(const Command& command, Done done) override { done(apply(command)); }
  bool healthy() const override { return true; }
  ChangeFeed* feed() override { return &feed_; }

  Reply apply(const Command& command) {
    Reply reply;
    store_.apply(command, reply);
    return reply;
  }
  Revision put(const std::string& key) {
    return apply({.verb = Verb::put, .key = key, .value = "v", .wants_revision = true}).revision;
  }
  bool orders_commands() {
    apply({.key = "any"});
    return was_ordered_;
  }

  std::uint64_t now_ms = 1000;

 private:
  ShardedStore store_{8};
  ChangeFeed feed_;
  bool was_ordered_ = false;
};

/// Other keys overrun a history of `bytes` several times.
void overrun(WatchedStore& world, std::size_t bytes) {
  for (int i = 0; i < 4; ++i) {
    world.put("other", std::string(bytes, 'o'));
  }
}

}  // namespace

BOOST_AUTO_TEST_SUITE(kv_changes)

BOOST_AUTO_TEST_CASE(a_pipeline_shows_every_value_and_a_multi_its_result) {
  WatchedStore world;
  world.run({{{"set", "b", "1"}},
             {{"set", "b", "x"}, {"set", "b", "2"}, {"set", "a", "3"}},
             {{"del", "b"}, {"set", "c", "4"}, {"del", "c"}},
             {{"hset", "h", "f", "v"}}});
  BOOST_TEST(world.news() ==
             "1.0 put b=1; 2.0 put b=2; 2.1 put a=3; 3.0 delete b=; 4.0 modify h=; ");
}

BOOST_AUTO_TEST_CASE(a_flush_stands_between_the_writes_before_and_after_it) {
  WatchedStore world;
  world.run({{{"set", "a", "1"}}, {{"set", "b", "2"}, {"flushdb"}, {"set", "c", "3"}}});
  BOOST_TEST(world.news() == "1.0 put a=1; 2.0 flush =; 2.1 put c=3; ");
}

BOOST_AUTO_TEST_CASE(an_expiry_shows_once_however_the_item_goes) {
  const std::vector<std::function<void(WatchedStore&)>> ways{
      [](WatchedStore& world) { world.apply({.key = "k"}); },
      [](WatchedStore& world) { world.put("k", "new"); },
      [](WatchedStore& world) { world.run({{{"set", "k", "new"}}}); },
      [](WatchedStore& world) { world.run({{{"setnx", "k", "new"}}}); },
      [](WatchedStore& world) { world.run({{{"keys", "*"}, {"set", "k", "new"}}}); },
      [](WatchedStore& world) { world.run({{{"keys", "*"}}}); },
      [](WatchedStore& world) { world.run({{{"set", "other", "sweeps"}}}); }};
  for (const auto& way : ways) {
    WatchedStore world;
    world.put("k", "old", 5);
    world.now_ms += 5;
    way(world);
    const WatchReply reply = world.watch({.key = "k", .after = Position{oldest_revision + 1}});
    BOOST_TEST_REQUIRE(reply.changes.size() == (world.store.get("k") ? 2 : 1));
    BOOST_TEST(name_of(reply.changes.front().kind) == "expire");
  }
}

BOOST_AUTO_TEST_CASE(a_request_with_too_many_notices_gives_one_for_each_key) {
  WatchedStore world;
  const std::string key(key_bytes_max, 'k');
  world.run({{20, {"append", key, "v"}}, {{"append", "a", "v"}}});
  world.apply({.verb = Verb::batch, .writes = {{"a", "", true}}});
  ChangeFeed::Reader reader{*world.feed(), [] {}};
  reader.seek({oldest_revision});
  std::string notices;
  reader.read([&](const ChangeView& change) {
    notices += name_of(change.notice);
    return true;
  });
  BOOST_TEST(notices == "setappenddel");
}

BOOST_AUTO_TEST_CASE(a_watch_continues_inside_a_revision) {
  WatchedStore world;
  world.run({{{"mset", "a", "1", "b", "2", "other", "3"}}});
  const WatchReply first = world.watch({.is_prefix = true, .after = Position{1}, .changes_max = 1});
  const WatchReply rest = world.watch({.key = "b", .is_prefix = true, .after = first.position});
  BOOST_TEST(to_text(first.position) == "2.0");
  BOOST_TEST_REQUIRE(rest.changes.size() == 1);
  BOOST_TEST(to_text(rest.changes[0].position) + " " + to_text(rest.position) == "2.1 2");
}

BOOST_AUTO_TEST_CASE(a_position_is_a_whole_revision_unless_that_has_more_for_the_watch) {
  for (const ChangeOrder order : {ChangeOrder::of_all_keys, ChangeOrder::of_each_key}) {
    WatchedStore world;
    world.order = order;
    world.store.clear();
    world.publish();
    std::vector<std::string> keys;
    for (std::size_t i = 0; i < 2 * ChangeFeed::Reader::changes_max; ++i) {
      keys.push_back("m" + std::to_string(i));
    }
    std::vector<ByteView> mset{"mset", "a", "1"};
    for (const std::string& key : keys) {
      mset.insert(mset.end(), {key, "v"});
    }
    world.run({{mset}, {{"flushdb"}, {"set", "a", "2"}, {"set", "b", "3"}}, {{"set", "a", "4"}}});
    std::string positions;
    Position after{1};
    for (int i = 0; i < 4; ++i) {
      after = world.watch({.key = "a", .after = after, .changes_max = 1}).position;
      positions += to_text(after) + " ";
    }
    BOOST_TEST(positions == "2 3.0 3 4 ");
  }
}

BOOST_AUTO_TEST_CASE(other_keys_that_overrun_the_history_leave_a_recent_watch_its_changes) {
  for (const bool is_prefix : {false, true}) {
    WatchedStore world{4000};
    Position after = world.watch({.key = "k", .is_prefix = is_prefix}).position;
    world.put("k", "1");
    overrun(world, 4000);
    world.run({{{"flushdb"}}, {{"set", "k", "2"}}});
    std::string got;
    for (int i = 0; i < 5; ++i) {
      overrun(world, 4000);
      const WatchReply reply = world.watch({"k", is_prefix, after, 1});
      BOOST_TEST_REQUIRE(reply.why == "");
      got += reply.changes.empty() ? "-" : "=" + reply.changes[0].value;
      after = reply.position;
    }
    BOOST_TEST(got == "=1==2--");
  }
}

BOOST_AUTO_TEST_CASE(without_an_order_of_all_keys_an_old_position_continues_at_its_bookmark) {
  WatchedStore world{4000};
  world.order = ChangeOrder::of_each_key;
  world.store.clear();
  world.put("k", "1");
  overrun(world, 4000);
  const Position after = world.watch({.key = "k"}).position;
  overrun(world, 4000);
  world.put("k", "2");
  overrun(world, 4000);
  const WatchReply reply = world.watch({.key = "k", .after = after});
  BOOST_TEST_REQUIRE(reply.changes.size() == 1U);
  BOOST_TEST(reply.changes[0].value == "2");
}

BOOST_AUTO_TEST_CASE(a_batch_beyond_the_recorders_limit_ends_only_the_watches_of_its_strings) {
  WatchedStore world;
  const Position before = world.watch({.key = "quiet", .is_prefix = true}).position;
  world.watch({.key = "big", .is_prefix = true});
  world.put("quiet", "kept");
  ChangeFeed::Reader subscriber{*world.feed(), [] {}, [](const ChangeView&) { return true; }};
  subscriber.add_topic(Topic::of_all_notices());
  const std::string value(value_bytes_max, 'v');
  const std::size_t count = ChangeRecorder::bytes_max / value_bytes_max + 2;
  for (std::size_t i = 0; i < count; ++i) {
    world.store.put("big", value);
  }
  world.publish();
  std::size_t notices = 0;
  subscriber.read([&](const ChangeView&) { return ++notices > 0; });
  subscriber.remove_topic(Topic::of_all_notices());
  BOOST_TEST(notices == count);
  const WatchReply quiet = world.watch({"quiet", true, before});
  BOOST_TEST_REQUIRE(quiet.changes.size() == 1U);
  BOOST_TEST(quiet.changes[0].value == "kept");
  BOOST_TEST(name_of(world.watch({"big", true, before}).status) == "not_found");
}

BOOST_AUTO_TEST_CASE(only_its_own_keys_wake_a_watch_and_others_leave_it_its_position) {
  WatchedStore world{1000};
  int wakes = 0;
  Watch watch{world, {.key = "a/", .is_prefix = true, .after = Position{1}}, [&] { ++wakes; }};
  BOOST_TEST(!watch.poll(true));
  for (int i = 0; i < 100; ++i) {
    world.put("a", "more than the history holds");
  }
  BOOST_TEST(wakes == 0);
  world.put("a/1", "v");
  BOOST_TEST(wakes == 1);
  BOOST_TEST(watch.poll(true).value_or(WatchReply{}).changes.size() == 1);
}

BOOST_AUTO_TEST_CASE(a_watch_behind_the_history_is_told_unless_its_key_is_unchanged) {
  WatchedStore world{1000};
  world.put("quiet", "v");
  for (int i = 0; i < 100; ++i) {
    world.put("busy", "v");
  }
  const auto status = [&](const char* key, bool is_prefix, Revision after) {
    return name_of(world.watch({key, is_prefix, Position{after}}).status);
  };
  BOOST_TEST(status("quiet", false, 2) == "ok");
  BOOST_TEST(status("quiet", false, 1) == "not_found");
  BOOST_TEST(status("quiet", true, 2) == "not_found");
  BOOST_TEST(status("busy", false, 2) == "not_found");
  BOOST_TEST(status("busy", false, 1000) == "not_found");  // of another store
}

BOOST_AUTO_TEST_CASE(a_snapshot_or_an_outage_ends_a_waiting_watch) {
  WatchedStore world;
  const auto end_of = [&](const std::function<void()>& trouble) {
    bool is_woken = false;
    Watch watch{world, {.is_prefix = true}, [&] { is_woken = true; }};
    BOOST_TEST(!watch.poll(true));
    is_woken = false;
    trouble();
    std::optional<WatchReply> reply;
    while (!reply && std::exchange(is_woken, false)) {
      reply = watch.poll(true);
    }
    return name_of(reply.value_or(WatchReply{}).status);
  };
  BOOST_TEST(end_of([&] {
               world.store.clear();
               world.store.raise_revision_to(50);
               world.publish();
             }) == "not_found");
  BOOST_TEST(end_of([&] { world.feed()->suspend("no majority"); }) == "unavailable");
}

BOOST_AUTO_TEST_CASE(a_role_that_applies_its_log_again_repeats_no_change) {
  WatchedStore world;
  world.put("k", "1");
  world.store.clear();
  world.publish();
  world.run({{{"set", "k", "1"}}, {{"set", "k", "2"}}});
  ChangeFeed::Reader reader{*world.feed(), [] {}};
  reader.seek({oldest_revision});
  std::string values;
  reader.read([&](const ChangeView& change) {
    values += change.value;
    return true;
  });
  BOOST_TEST(values == "12");
}

BOOST_AUTO_TEST_CASE(shards_give_their_changes_one_order) {
  ShardedStore store{8};
  std::uint64_t now_ms = 1000;
  store.set_clock([&] { return ++now_ms; });
  ChangeFeed feed;
  store.begin_at({100}, feed);
  store.publish_on_demand(feed, [] { return 1; });
  const ChangeFeed::Reader subscriber{feed, [] {}};
  Reply reply;
  for (int i = 0; i < 50; ++i) {
    const std::string key = std::to_string(i);
    store.apply({.verb = Verb::put, .key = "p" + key, .value = "v"}, reply);
    store.apply(
        {.verb = Verb::batch, .writes = {{"a" + key, "v"}, {"b" + key, "v"}}, .lives_ms = 3},
        reply);
  }
  ChangeFeed::Reader reader{feed, [] {}};
  Position last{100};
  reader.seek(last);
  std::size_t keys = 0;
  reader.read([&](const ChangeView& change) {
    if (changes_keys(change.kind)) {
      BOOST_TEST((std::exchange(last, change.position) < change.position));
      keys = change.kind == ChangeKind::put ? keys + 1 : keys - 1;
    }
    return true;
  });
  BOOST_TEST(keys == store.size());
  BOOST_TEST(keys < 150);
}

BOOST_AUTO_TEST_CASE(shards_have_one_order_only_while_the_feed_is_needed) {
  WatchedShards world;
  BOOST_TEST(!world.orders_commands());
  {
    const ChangeFeed::Reader subscriber{*world.feed(), [] {}};
    world.now_ms += ChangeFeed::linger_ms_max;
    BOOST_TEST(world.orders_commands());
  }
  BOOST_TEST(!world.orders_commands());
  Position after = watch_once(world, {.is_prefix = true}).position;
  for (int i = 0; i < 3; ++i) {
    world.now_ms += ChangeFeed::linger_ms_min - 1;
    world.put("k");
    const WatchReply reply = watch_once(world, {.is_prefix = true, .after = after});
    BOOST_TEST(reply.changes.size() == 1U);
    after = reply.position;
  }
  world.now_ms += ChangeFeed::linger_ms_min;
  BOOST_TEST(!world.orders_commands());
  BOOST_TEST(watch_once(world, {.is_prefix = true, .after = after}).why == "");  // nothing is new
}

BOOST_AUTO_TEST_CASE(a_watch_that_returns_after_a_pause_misses_nothing_silently) {
  WatchedShards world;
  world.put("quiet");
  const Position before = watch_once(world, {.is_prefix = true}).position;
  BOOST_TEST(before.revision == WatchedShards::epoch + 2);  // the write, and the shards' gap
  world.now_ms += ChangeFeed::linger_ms_min;
  Revision highest = 0;
  for (int i = 0; i < 20; ++i) {
    highest = world.put("busy");
  }
  for (int i = 0; i < 20; ++i) {
    const std::string key = std::to_string(i);
    BOOST_TEST(world.put(key) > before.revision);
    highest = std::max(highest, world.put(key));
  }
  const auto status = [&](const char* key, bool is_prefix, Position after) {
    return name_of(watch_once(world, {key, is_prefix, after}).status);
  };
  BOOST_TEST(status("quiet", false, before) == "ok");
  BOOST_TEST(status("7", false, before) == "not_found");
  BOOST_TEST(status("1", true, {highest}) == "not_found");
  BOOST_TEST(status("quiet", false, {WatchedShards::epoch - 1}) ==
             "not_found");  // of an earlier run
  BOOST_TEST(world.put("quiet") > highest);
}

BOOST_AUTO_TEST_CASE(a_watch_with_long_pauses_falls_behind_once) {
  for (const bool is_prefix : {false, true}) {
    WatchedShards world;
    std::string statuses;
    Position after = watch_once(world, {"k", is_prefix}).position;
    for (int i = 0; i < 3; ++i) {
      world.now_ms += 10 * ChangeFeed::linger_ms_min;
      world.put("k");
      statuses += name_of(watch_once(world, {"k", is_prefix, after}).status);
      after = watch_once(world, {"k", is_prefix}).position;
    }
    BOOST_TEST(statuses == "not_foundokok");
  }
}

BOOST_AUTO_TEST_CASE(a_topic_is_forgotten_when_its_last_watch_has_fallen_behind) {
  WatchedStore world{4000};
  world.watch({.is_prefix = true});
  std::uint64_t most = 0;
  for (int i = 0; i < 200; ++i) {
    world.put("k", "v");
    most = std::max(most, world.feed()->backlog_bytes());
  }
  BOOST_TEST(most > 0U);
  BOOST_TEST(world.feed()->backlog_bytes() == 0U);
}

/// Before each call, other keys overrun the history. They also come faster than pages of 1,000.
BOOST_AUTO_TEST_CASE(a_load_ends_at_any_rate_of_other_writes_and_reads_many_keys_at_once) {
  WatchedStore world{4000};
  for (int i = 0; i < 400; ++i) {
    world.put("in*/" + std::to_string(i), "v");
  }
  int calls = 0;
  const auto busy = [&]() -> WatchedStore& {
    BOOST_TEST_REQUIRE(++calls < 40);
    for (int i = 0; i < 4000; ++i) {
      world.store.put("in/" + std::to_string(calls * 4000 + i), "v");
    }
    overrun(world, 4000);
    return world;
  };
  const auto read_many = [&](std::span<const std::string> keys) {
    std::vector<Reply> replies;
    busy();
    for (const std::string& key : keys) {
      replies.push_back(world.apply({.key = key, .wants_revision = true}));
    }
    return replies;
  };
  const auto scan = [&](const std::string& prefix, std::uint64_t from) {
    return key_page_of(busy().apply(prefix_page_command(prefix, from)), prefix);
  };
  ResumingWatch watch{{[&](const WatchRequest& request) { return busy().watch(request); }, scan,
                       nullptr, read_many},
                      "in*/",
                      true,
                      ResumingWatch::beginning};
  std::map<ChangeKind, int> kinds;
  for (int waits = 0; waits < 3; waits += kinds[ChangeKind::loaded]) {
    for (const Change& change : watch.next(0).changes) {
      ++kinds[change.kind];
    }
  }
  BOOST_TEST(kinds[ChangeKind::reload] == 1);
  BOOST_TEST(kinds[ChangeKind::put] == 400);
}

/// Writers go on between all its calls, and some calls fail.
BOOST_AUTO_TEST_CASE(a_copy_by_a_resuming_watch_equals_the_store_and_never_goes_back) {
  int reloads = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    WatchedStore world{2500};
    Random random{seed};
    int writes_left = 400;
    const auto fails_after_writes = [&] {
      for (auto n = random.below(random.chance(0.1) ? 80 : 3); n > 0 && writes_left > 0; --n) {
        const std::string key =
            (random.chance(0.7) ? "in/" : "out/") + std::to_string(random.below(8));
        const std::string value = std::to_string(1000 - --writes_left + 1000);
        random.chance(0.01)  ? world.run({{{"flushdb"}}})
        : random.chance(0.2) ? world.run({{{"del", key}}})
                             : world.put(key, value);
      }
      return writes_left > 0 && random.chance(0.1);
    };
    const Reply refusal{.status = Status::unavailable};
    ResumingWatch watch{
        {.watch =
             [&](const WatchRequest& request) {
               return fails_after_writes() ? WatchReply{Status::unavailable} : world.watch(request);
             },
         .scan =
             [&](const std::string& prefix, std::uint64_t from) {
               return key_page_of(
                   fails_after_writes() ? refusal : world.apply(key_page_command(from, 4)), prefix);
             },
         .read =
             [&](const std::string& key) {
               return fails_after_writes() ? refusal
                                           : world.apply({.key = key, .wants_revision = true});
             }},
        "in/",
        true,
        ResumingWatch::beginning};
    std::map<std::string, std::string> copy;
    for (int quiet_calls = 0; quiet_calls < 10; quiet_calls += writes_left == 0 ? 1 : 0) {
      for (const Change& change : watch.next(0).changes) {
        reloads += change.kind == ChangeKind::reload ? 1 : 0;
        if (change.kind == ChangeKind::reload || change.kind == ChangeKind::flush) {
          copy.clear();
        } else if (change.kind == ChangeKind::put) {
          BOOST_TEST(std::exchange(copy[change.key], change.value) < change.value);
        } else {
          copy.erase(change.key);
        }
      }
    }
    std::map<std::string, std::string> content;
    for (const std::string& key : key_page_of(world.apply(key_page_command(0)), "in/").keys) {
      content[key] = world.store.get(key).value_or("");
    }
    BOOST_TEST((copy == content), "seed " << seed);
  }
  BOOST_TEST(reloads > 40);
}

BOOST_AUTO_TEST_CASE(a_store_reports_the_reservations_that_it_has_got_from_a_snapshot) {
  constexpr std::uint64_t now_ms = 1'700'000'000'000;
  Store source;
  source.commit(
      {.now_ms = now_ms,
       .revision = oldest_revision + 1,
       .writes = {{reservation_key("k"), stored({.value = "holder", .ends_ms = now_ms + 700})}}});
  Store copy;
  source.begin_snapshot();
  for (Bytes chunk; source.next_snapshot_piece(chunk, 1 << 20);) {
    BOOST_REQUIRE(copy.restore_chunk(chunk));
  }
  std::vector<ChangeBatch> batches;
  copy.take_changes(batches);
  BOOST_REQUIRE(batches.size() == 1U && batches[0].reservations.size() == 1U);
  BOOST_TEST(batches[0].reservations[0].key == "k");
  BOOST_TEST(batches[0].reservations[0].lives_ms == 700U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
