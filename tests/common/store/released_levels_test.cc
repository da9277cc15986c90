// Replicas of different versions must execute a log alike. The expected numbers are those that this
// file gives when it is compiled with the release that each test names.
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/hash.h"
#include "common/store/backup/snapshot_chunk.h"
#include "common/store/commands/request.h"
#include "common/store/store.h"
#include "tests/common/store/random_writes.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_released_levels)

namespace {

/// Hashes all that replicas must agree on: units of work, replies, digests, used bytes, and pages.
class Agreement {
 public:
  Agreement(FeatureLevel level, std::uint64_t memory_max)
      : stamp_{.now_ms = 1'700'000'000'000, .memory_max = memory_max, .feature_level = level} {}

  void apply(Command command) {
    ++stamp_.now_ms;
    command.stamp = stamp_;
    for (ByteView rest = first_attempt_requests(command); const auto request = read_string(rest);) {
      const std::uint64_t work = try_request(*request, commands::Budget::work_max);
      try_request(*request, work / 2);
    }
    Reply reply;
    add(store_.apply_with_digest(command, reply));
    add(store_.used_bytes());
    hash_ = hash_of(reply.value + reply.why, hash_);
    was_full_ = was_full_ || reply.reason == FailureReason::store_is_full;
  }

  bool was_full() const { return was_full_; }
  /// The order of a snapshot's entries may differ between replicas, so their hashes are summed.
  std::uint64_t finish() {
    const auto on_entry = [this](ByteView key, ByteView value, Revision revision) {
      hash_ += hash_of(value, hash_of(key, revision));
    };
    const auto on_state = [this](ByteView state) {
      hash_ += hash_of(state);
      return true;
    };
    store_.begin_snapshot();
    for (Bytes chunk; store_.next_snapshot_piece(chunk, 1 << 20);) {
      BOOST_REQUIRE(read_snapshot_chunk(chunk, on_entry, on_state));
    }
    return hash_;
  }

 private:
  void add(std::uint64_t number) { hash_ = hash_of(std::to_string(number), hash_); }

  /// Returns the work that it has spent. The store does not change.
  std::uint64_t try_request(ByteView bytes, std::uint64_t work_left) {
    Request request;
    BOOST_REQUIRE(read_request(bytes, request));
    commands::Budget budget{stamp_.feature_level};
    budget.spend(commands::Budget::work_max - work_left);
    commands::Workspace items{store_, store_.basis(stamp_)};
    items.begin(budget, request.database, request.seed);
    std::vector<ByteView> words;
    Bytes answer;
    commands::run_request(request, items, words, answer);
    add(items.end() ? items.touched_bytes() : 0);
    add(budget.work());
    return budget.work() - (commands::Budget::work_max - work_left);
  }

  Stamp stamp_;
  Store store_;
  std::uint64_t hash_ = 0;
  bool was_full_ = false;
};

/// Members of equal length, in a tree of several levels.
Command new_scores(Random& random) {
  std::vector<std::string> words{"ZADD", "scores"};
  for (int i = 0; i < 20; ++i) {
    words.push_back(std::to_string(random.below(1000)));
    words.push_back("member:" + std::to_string(10'000 + random.below(8000)));
  }
  Bytes request;
  begin_request(request, {.dialect = Dialect::resp2, .database = 2});
  append_words(request, std::vector<ByteView>{words.begin(), words.end()});
  Bytes requests;
  write_string(requests, request);
  Command command{.verb = Verb::update};
  append_program(command.value, {.requests = requests});
  return command;
}

std::uint64_t hash_of_a_log(FeatureLevel level, std::uint64_t memory_max) {
  Agreement agreement{level, memory_max};
  RandomWrites writes{7, /*has_ends=*/true};
  Random random{7};
  for (int i = 0; i < 2000; ++i) {
    agreement.apply(i % 4 == 0 ? new_scores(random) : writes.next(4));
  }
  BOOST_TEST(agreement.was_full() == (memory_max != 0));
  return agreement.finish();
}

}  // namespace

BOOST_AUTO_TEST_CASE(levels_1_and_2_execute_as_in_release_0_4_0_up_to_their_limits) {
  BOOST_TEST(hash_of_a_log(1, 0) == 8075683323326977215U);
  BOOST_TEST(hash_of_a_log(2, 0) == 8703093740423629088U);
  BOOST_TEST(hash_of_a_log(1, 300'000) == 13645295438101364101U);
  BOOST_TEST(hash_of_a_log(2, 300'000) == 1542562115441583145U);
}

BOOST_AUTO_TEST_CASE(level_3_executes_as_in_release_0_6_0) {
  BOOST_TEST(hash_of_a_log(3, 0) == 12427782636659453712U);
  BOOST_TEST(hash_of_a_log(3, 300'000) == 9020410704705688706U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
