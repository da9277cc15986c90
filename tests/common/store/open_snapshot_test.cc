// What a snapshot holds while the store changes, what it costs, and how large it is.
#include <algorithm>
#include <array>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/kv/program.h"
#include "common/store/backup/snapshot_chunk.h"
#include "common/store/state_machine.h"
#include "common/store/store.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_open_snapshot)

namespace {

constexpr std::uint64_t first_ms = 1'700'000'000'000;

/// Changes a store at random, and compares its snapshots with what find() said at their beginning.
class Trial {
 public:
  explicit Trial(std::uint64_t seed) : random_{seed}, store_{seed} {}

  void change(double erased_share) {
    const std::string key = std::to_string(random_.below(keys));
    const std::string value(random_.below(8) * 100, static_cast<char>('a' + random_.below(26)));
    if (random_.chance(0.0001)) {
      run({"FLUSHDB"});
    } else if (random_.chance(erased_share)) {
      run({"DEL", key});
    } else if (random_.chance(0.2)) {
      run({"SET", key, value, "PX", "500"});
    } else {
      run({"SET", key, value});
    }
  }

  void advance_a_snapshot() {
    const std::size_t handle = random_.below(snapshots_open_max);
    if (!store_.snapshot_open(handle) || random_.chance(0.01)) {
      begin(handle);
    } else if (random_.chance(0.01)) {
      store_.end_snapshot(handle);
    } else if (random_.chance(0.001)) {
      store_.clear();
    } else {
      take_chunk(handle);
    }
  }

  int completed() const { return completed_; }

 private:
  static constexpr unsigned keys = 1'000;  // in each of two databases
  using Entries = std::map<Bytes, std::pair<Bytes, Revision>>;

  void run(std::vector<ByteView> words) {
    Bytes request;
    begin_request(request, {.database = static_cast<unsigned>(random_.below(2))});
    append_words(request, words);
    Bytes requests;
    write_string(requests, request);
    Command command{.verb = Verb::update, .stamp = {++now_ms_, 0, newest_feature_level}};
    append_program(command.value, {.requests = requests});
    BOOST_REQUIRE(store_.apply(command).status == Status::ok);
  }

  void begin(std::size_t handle) {
    store_.begin_snapshot(handle);
    missing_[handle].clear();
    for (unsigned i = 0; i < 2 * keys; ++i) {
      const Bytes key = item_key(i / keys, std::to_string(i % keys));
      if (const Found found = store_.find(key); found.stored) {
        missing_[handle][key] = {Bytes{*found.stored}, found.revision};
      }
    }
  }

  void take_chunk(std::size_t handle) {
    Bytes chunk;
    store_.next_snapshot_piece(chunk, random_.below(16'000 * (handle + 1)), handle);
    const auto on_entry = [&](ByteView key, ByteView value, Revision revision) {
      const auto then = missing_[handle].extract(Bytes{key});
      BOOST_REQUIRE(then && then.mapped().first == value && then.mapped().second == revision);
    };
    BOOST_REQUIRE(read_snapshot_chunk(chunk, on_entry, [](ByteView) { return true; }));
    if (!store_.snapshot_open(handle)) {
      BOOST_REQUIRE(missing_[handle].empty());
      ++completed_;
    }
  }

  Random random_;
  Store store_;
  std::uint64_t now_ms_ = first_ms;
  std::array<Entries, snapshots_open_max> missing_;
  int completed_ = 0;
};

constexpr int many = 50'000;

void write_keys(Store& store, int from, int to, char letter) {
  for (int i = from; i < to; ++i) {
    store.put(std::to_string(i), std::string(100, letter));
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(each_snapshot_has_each_entry_of_its_beginning_once) {
  for (std::uint64_t seed = 0; seed < 6; ++seed) {
    Trial trial{seed};
    for (int step = 0; step < 30'000; ++step) {
      trial.change(step / 5'000 % 2 == 0 ? 0.05 : 0.97);  // subtables split, and then merge
      if (step % 40 == 0) {
        trial.advance_a_snapshot();
      }
    }
    BOOST_TEST(trial.completed() > 10);
  }
}

BOOST_AUTO_TEST_CASE(a_stalled_snapshot_costs_memory_only_for_changed_items_and_returns_it) {
  Store store;
  write_keys(store, 0, many, 'a');
  const std::size_t before = store.memory_bytes();
  for (std::size_t handle = 0; handle < snapshots_open_max; ++handle) {
    store.begin_snapshot(handle);
    write_keys(store, 0, many / 10, 'b');
    write_keys(store, 0, many / 10, 'c');
    BOOST_TEST(store.memory_bytes() < before + before / 8);
    store.end_snapshot(handle);
    BOOST_TEST(store.memory_bytes() == before);
  }
}

BOOST_AUTO_TEST_CASE(a_snapshot_handle_that_does_not_exist_is_refused) {
  Store store;
  Bytes chunk;
  BOOST_CHECK_THROW(store.begin_snapshot(snapshots_open_max), std::invalid_argument);
  BOOST_CHECK_THROW(store.snapshot_open(snapshots_open_max), std::invalid_argument);
  BOOST_CHECK_THROW(store.next_snapshot_piece(chunk, 1, snapshots_open_max), std::invalid_argument);
  BOOST_CHECK_THROW(store.end_snapshot(snapshots_open_max), std::invalid_argument);
}

BOOST_AUTO_TEST_CASE(a_snapshot_that_keeps_up_costs_little_even_if_all_items_change) {
  Store store;
  write_keys(store, 0, many, 'a');
  const std::size_t before = store.memory_bytes();
  std::size_t peak = 0;
  store.begin_snapshot();
  Bytes chunk;
  for (int i = 0; i < many; i += 500) {
    write_keys(store, i, i + 500, 'b');
    peak = std::max(peak, store.memory_bytes());
    store.next_snapshot_piece(chunk, 64 * 1024);
  }
  BOOST_TEST(peak < before + before / 20);
  BOOST_TEST(store.memory_bytes() == before);
}

BOOST_AUTO_TEST_CASE(new_keys_cost_a_snapshot_no_memory) {
  Store with;
  Store without;
  write_keys(with, 0, many / 10, 'a');
  with.begin_snapshot();
  write_keys(with, many / 10, many, 'a');
  write_keys(without, 0, many, 'a');
  BOOST_TEST(with.memory_bytes() == without.memory_bytes());
}

namespace {

void check_estimate(StateMachine& machine) {
  StateMachine restored;
  std::uint64_t bytes = 0;
  machine.begin_snapshot();
  for (Bytes chunk = machine.next_snapshot_piece(); !chunk.empty();
       chunk = machine.next_snapshot_piece()) {
    bytes += chunk.size();
    restored.restore(chunk);
  }
  BOOST_TEST_MESSAGE("estimated " << machine.snapshot_bytes() << " of " << bytes << " bytes");
  BOOST_TEST(machine.snapshot_bytes() >= bytes - bytes / 100);
  BOOST_TEST(machine.snapshot_bytes() <= bytes + bytes / 4 + 256);
  BOOST_TEST(restored.snapshot_bytes() == machine.snapshot_bytes());
}

}  // namespace

BOOST_AUTO_TEST_CASE(snapshot_bytes_is_close_to_the_size_of_a_real_snapshot) {
  for (const bool has_sessions : {false, true}) {
    for (const std::size_t value_bytes : {1U, 128U, 5'000U}) {
      StateMachine machine{{.sessions_max = 500}};
      check_estimate(machine);
      for (const Verb verb : {Verb::put, Verb::erase}) {
        Command command{.verb = verb, .stamp = {first_ms, 0, newest_feature_level}};
        command.value.resize(verb == Verb::put ? value_bytes : 0, 'v');
        for (std::uint64_t i = 0; i < 2'000; ++i) {
          command.key = std::to_string(i);
          command.lives_ms = verb == Verb::put ? i % 2 * 1'000 : 0;
          if (has_sessions) {
            command.origin = {"client-" + std::to_string(machine.applied() / 2), i + 1};
          }
          Reply reply;
          machine.apply({.command = command}, reply);
          BOOST_REQUIRE(reply.status == Status::ok);
        }
        check_estimate(machine);
      }
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
