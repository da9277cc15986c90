// A store commits most requests as they end. These tests compare that with execute(), which
// collects all changes of a command.
#include <map>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/hash.h"
#include "common/store/backup/snapshot_chunk.h"
#include "common/store/commands/execute.h"
#include "common/store/sharded_store.h"
#include "common/store/store.h"
#include "common/store/views/store_view.h"
#include "tests/common/store/random_writes.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_commit_request)

namespace {

constexpr std::uint64_t first_ms = 1'700'000'000'000;

struct StoreContent {
  std::map<Bytes, std::pair<Bytes, Revision>> entries;
  Bytes state;  // time, revision and erasures
};

/// Reads the snapshot that is open there.
StoreContent content_of_snapshot(Store& store, std::size_t handle) {
  StoreContent content;
  for (Bytes chunk; store.next_snapshot_piece(chunk, 1 << 20, handle);) {
    BOOST_REQUIRE(read_snapshot_chunk(
        chunk,
        [&](ByteView key, ByteView value, Revision revision) {
          content.entries[Bytes{key}] = {Bytes{value}, revision};
        },
        [&](ByteView state) { return !content.state.append(state).empty(); }));
  }
  return content;
}

StoreContent content_of(Store& store) {
  store.begin_snapshot();
  return content_of_snapshot(store, 0);
}

Bytes history_of(Store& store) {
  std::vector<ChangeBatch> batches;
  store.take_changes(batches);
  return batches.empty() ? "" : batches.front().changes;
}

struct TwoStores {
  TwoStores(std::uint64_t seed, bool has_ends) : writes(seed, has_ends) {
    history_of(early);
    history_of(collecting);
  }

  void run(std::uint64_t requests_max) {
    Command command = writes.next(requests_max);
    command.stamp = {++now_ms, memory_max, newest_feature_level};
    command.wants_revision = true;  // or a put takes a shortcut, which sweeps nothing
    Reply reply;
    early.apply(command, reply);
    BOOST_REQUIRE(collecting.enter_epoch(command.stamp));
    const Plan plan = execute(command, collecting, collecting.basis(command.stamp));
    if (!plan.changes.empty()) {
      collecting.carry_out(plan.changes);
    }
    BOOST_REQUIRE(reply == plan.reply);
    BOOST_REQUIRE(early.revision() == collecting.revision());
    BOOST_REQUIRE(early.used_bytes() == collecting.used_bytes());
    refusals += reply.value.contains("-OOM") ? 1 : 0;
  }

  RandomWrites writes;
  Store early;
  Store collecting;
  std::uint64_t now_ms = first_ms;
  std::uint64_t memory_max = 0;
  int refusals = 0;
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_single_request_leaves_the_same_store_and_history_either_way) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    TwoStores stores{seed, true};
    for (int i = 1; i <= 3000; ++i) {
      stores.run(1);
      BOOST_REQUIRE(history_of(stores.early) == history_of(stores.collecting));
      if (i % 500 == 0) {
        const StoreContent early = content_of(stores.early);
        const StoreContent collected = content_of(stores.collecting);
        BOOST_REQUIRE(early.entries == collected.entries);
        BOOST_REQUIRE(early.state == collected.state);
      }
    }
  }
}

BOOST_AUTO_TEST_CASE(a_pipeline_gets_the_same_answers_and_revisions_either_way_up_to_a_full_store) {
  TwoStores stores{4, false};
  for (int i = 1; i <= 1500; ++i) {
    if (i == 1200) {
      stores.memory_max = stores.early.used_bytes();
    }
    stores.run(8);
    BOOST_REQUIRE(history_of(stores.early) == history_of(stores.collecting));
  }
  BOOST_TEST((content_of(stores.early).entries == content_of(stores.collecting).entries));
  BOOST_TEST(stores.refusals > 0);
}

BOOST_AUTO_TEST_CASE(an_open_snapshot_and_an_open_view_show_no_later_request) {
  TwoStores stores{5, false};
  for (int i = 0; i < 200; ++i) {
    stores.run(8);
  }
  const StoreContent then = content_of(stores.early);
  stores.early.begin_snapshot(1);
  Command ask{.verb = Verb::view, .stamp = {stores.now_ms, 0, newest_feature_level}};
  append_program(ask.value, {.is_guarded = true, .wants_view = true});
  Reply opened;
  stores.early.read(ask, opened);
  for (int i = 0; i < 200; ++i) {
    stores.run(8);
  }
  BOOST_TEST((content_of(stores.early).entries != then.entries));
  BOOST_TEST((content_of_snapshot(stores.early, 1).entries == then.entries));
  for (const auto& [key, old] : then.entries) {
    const StoreView::Entry seen = opened.view->find(key).value_or(StoreView::Entry{});
    BOOST_REQUIRE(seen.stored == old.first && seen.revision == old.second);
  }
}

BOOST_AUTO_TEST_CASE(a_sharded_store_answers_as_one_store_does) {
  RandomWrites writes{6, false};
  Store one;
  ShardedStore sharded{8};
  one.set_clock([] { return first_ms; });
  sharded.set_clock([] { return first_ms; });
  for (int i = 0; i < 2000; ++i) {
    const Command command = writes.next(1);
    Reply expected;
    Reply reply;
    one.apply(command, expected);
    sharded.apply(command, reply);
    BOOST_REQUIRE(reply == expected);
  }
}

BOOST_AUTO_TEST_CASE(a_request_outside_a_program_leaves_the_same_answer_store_and_history) {
  RandomWrites writes{8, true};
  std::uint64_t now_ms = first_ms;
  Store in_program;
  Store alone;
  in_program.set_clock([&now_ms] { return now_ms; });
  alone.set_clock([&now_ms] { return now_ms; });
  for (; now_ms < first_ms + 3000; ++now_ms) {
    const Command command = writes.next(1);
    ByteView requests = first_attempt_requests(command);
    if (Request request; read_request(read_string(requests).value_or(""), request)) {
      Bytes answer;
      BOOST_REQUIRE(alone.try_request(request, answer));
      BOOST_REQUIRE(answer == program_reply_of(in_program.apply(command).value).value().answers);
      BOOST_REQUIRE(history_of(alone) == history_of(in_program));
      BOOST_REQUIRE(alone.used_bytes() == in_program.used_bytes());
    }
  }
  BOOST_TEST((content_of(alone).entries == content_of(in_program).entries));
  BOOST_TEST(content_of(alone).state == content_of(in_program).state);
}

BOOST_AUTO_TEST_CASE(shards_answer_the_first_requests_of_a_pipeline_as_one_store_does) {
  RandomWrites writes{9, false};
  Store one;
  ShardedStore sharded;
  one.set_clock([] { return first_ms; });
  sharded.set_clock([] { return first_ms; });
  std::size_t executed = 0;
  for (int i = 0; i < 1000; ++i) {
    const Command pipeline = writes.next(20);
    ByteView rest = first_attempt_requests(pipeline);
    Bytes answers;
    Bytes expected;
    for (std::size_t left = sharded.try_requests(rest, answers); left > 0; --left, ++executed) {
      Request request;
      BOOST_REQUIRE(read_request(read_string(rest).value(), request));
      BOOST_REQUIRE(one.try_request(request, expected));
    }
    BOOST_REQUIRE(answers == expected);
  }
  BOOST_TEST(executed > 1000U);
  BOOST_TEST(sharded.size() == one.size());
}

/// Release 0.3.0 gives this hash.
BOOST_AUTO_TEST_CASE(the_first_feature_level_keeps_its_answers_entries_and_history) {
  RandomWrites writes{7, true};
  Store store;
  history_of(store);
  std::uint64_t hash = 0;
  for (std::uint64_t i = 0; i < 2000; ++i) {
    Command command = writes.next(8);
    command.stamp.now_ms = first_ms + i;
    hash = hash_of(store.apply(command).value, hash);
    hash = hash_of(history_of(store), hash);
  }
  for (const auto& [key, entry] : content_of(store).entries) {
    hash = hash_of(key + entry.first, hash + entry.second);
  }
  BOOST_TEST(hash == 11595181082389308704U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
