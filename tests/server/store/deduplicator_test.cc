#include "server/store/deduplicator.h"

#include <atomic>
#include <deque>
#include <functional>
#include <latch>
#include <map>
#include <new>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "server/store/store_service.h"
#include "tests/eventually.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(service_deduplicator)

namespace {

/// The revision of a reply says how many commands were executed until then.
class CountingService final : public LocalService {
 public:
  ReplyView execute(const Command& command) override {
    if (before_write) {
      before_write(command);
    }
    return {.status = status, .value = {}, .why = why, .revision = ++executed};
  }
  bool healthy() const override { return is_healthy; }

  std::function<void(const Command&)> before_write;
  std::atomic<std::uint64_t> executed = 0;
  Status status = Status::ok;
  std::string why;
  bool is_healthy = true;
};

Command put(const std::string& client, std::uint64_t sequence, const std::string& value = "v") {
  return {.verb = Verb::put,
          .origin = {.client = client, .sequence = sequence},
          .key = "k",
          .value = value};
}

struct World {
  explicit World(Deduplicator::Options options = {}) : once(inner, options) {}

  Reply ask(const Command& command) {
    Reply told{.status = Status::unknown};
    once.submit(command, [&told](const Reply& reply) { told = reply; });
    return told;
  }

  CountingService inner;
  Deduplicator once;
};

/// Sends new writes with the IDs of `draw`, and retries of recent ones. The model is a list of the
/// first replies. The shards fill unevenly, so it retries only within 3/4 of the table's size.
void check_against_model(const std::function<Origin(Random&, std::uint64_t)>& draw) {
  constexpr std::size_t entries_max =
      65'536;  // neighbours share a shard, so a smaller one is too uneven
  for (const std::uint64_t seed : {1U, 2U}) {
    World world{{.entries_max = entries_max, .seed = seed}};
    Random random{seed};
    std::deque<std::pair<Command, Reply>> recent;
    std::size_t wrong = 0;
    for (std::uint64_t count = 1; count <= 3 * entries_max; ++count) {
      const Origin origin = draw(random, count);
      const Command command = put(origin.client, origin.sequence);
      world.inner.status = static_cast<Status>(random.below(3));
      recent.emplace_back(command, world.ask(command));
      wrong +=
          recent.back().second == Reply{.status = world.inner.status, .revision = count} ? 0U : 1U;
      if (recent.size() > entries_max / 4 * 3) {
        recent.pop_front();
      }
      const auto& [retry, first] = recent[random.below(recent.size())];
      wrong += world.ask(retry) == first ? 0U : 1U;
    }
    BOOST_TEST(wrong == 0U);
    BOOST_TEST(world.once.entries() == entries_max);
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_retry_gets_the_first_status_reason_and_revision) {
  World world;
  std::vector<Reply> first;
  for (const Status status :
       {Status::ok, Status::not_found, Status::conflict, Status::bad_request, Status::unknown}) {
    world.inner.status = status;
    world.inner.why = status >= Status::bad_request ? name_of(status) : "";
    first.push_back(world.ask(put("c", first.size() + 1)));
  }
  for (std::size_t i = 0; i < first.size(); ++i) {
    BOOST_TEST((world.ask(put("c", i + 1)) == first[i]));
  }
  BOOST_TEST(world.inner.executed == first.size());
}

BOOST_AUTO_TEST_CASE(a_retry_never_gets_the_reason_of_another_write) {
  World world;
  world.inner.status = Status::bad_request;
  for (std::uint64_t sequence = 1; sequence <= 6000; ++sequence) {
    world.inner.why = std::to_string(sequence);
    world.ask(put("c", sequence));
    const Reply again = world.ask(put("c", sequence));
    BOOST_REQUIRE(again.revision == sequence &&
                  (again.why.empty() || again.why == world.inner.why));
  }
}

BOOST_AUTO_TEST_CASE(reads_and_commands_without_an_id_run_each_time_and_leave_nothing) {
  World world;
  Command get = put("c", 1);
  get.verb = Verb::get;
  for (const Command& command : {get, get, put("", 0), put("", 0)}) {
    world.ask(command);
  }
  BOOST_TEST(world.inner.executed == 4U);
  BOOST_TEST(world.once.entries() == 0U);
  BOOST_TEST(world.once.bytes() == 0U);
}

BOOST_AUTO_TEST_CASE(a_write_with_an_id_is_done_at_once) {
  Store store;
  StoreService service{store};
  Deduplicator once{service};
  once.execute(put("c", 1, "old"));
  once.execute(put("c", 2, "new"));
  once.execute(put("c", 1, "old"));
  BOOST_TEST(store.get("k").value() == "new");
}

BOOST_AUTO_TEST_CASE(every_part_of_an_id_distinguishes_it) {
  World world;
  const std::string long_name(1000, 'c');
  for (const Command& command : {put("c", 1), put("c", 2), put("d", 1), put("c.x", 0),
                                 put(long_name + "a", 1), put(long_name + "b", 1)}) {
    world.ask(command);
  }
  BOOST_TEST(world.inner.executed == 6U);
}

BOOST_AUTO_TEST_CASE(what_a_client_says_of_its_other_operations_makes_no_other_request) {
  World world;
  Command command = put("c", 5);
  const Reply first = world.ask(command);
  command.origin.first_outstanding = 4;
  BOOST_TEST((world.ask(command) == first));
}

BOOST_AUTO_TEST_CASE(an_id_used_for_another_write_is_refused) {
  World world;
  const Command first{.verb = Verb::compare_and_set,
                      .origin = {.client = "c", .sequence = 1},
                      .key = "k",
                      .value = "new",
                      .expected = "old"};
  world.ask(first);
  std::vector<Command> others(6, first);
  others[0].verb = Verb::put;
  others[1].key = "kn";
  others[2].value = "ew";
  others[3].expected = "newold";
  others[4].guards = {{.key = "g"}};
  others[5].writes = {{.key = "g"}};
  const Reply refusal{.status = Status::bad_request, .why = "this ID was used for another request"};
  for (const Command& other : others) {
    BOOST_TEST((world.ask(other) == refusal));
  }
  BOOST_TEST(world.ask(first).revision == 1U);
  BOOST_TEST(world.inner.executed == 1U);
}

BOOST_AUTO_TEST_CASE(what_was_certainly_not_done_may_be_tried_again) {
  World world;
  for (const Status status : {Status::aborted, Status::unavailable, Status::ok, Status::ok}) {
    world.inner.status = status;
    BOOST_TEST((world.ask(put("c", 1)).status == status));
  }
  BOOST_TEST(world.inner.executed == 3U);
}

BOOST_AUTO_TEST_CASE(the_table_has_exactly_the_latest_writes_even_if_they_share_buckets) {
  for (const std::uint32_t capacity : {1U, 8U, 512U}) {
    IdTable table{capacity};
    Random random{capacity};
    std::vector<IdHash> added;
    for (std::uint32_t count = 0; count < 5000; ++count) {
      added.push_back(
          {.tag = random.below(12) << 32 | count,
           .bucket = static_cast<std::uint32_t>(random.below(2) == 0 ? 7 : random.below(4096))});
      table.add(added.back(), {.revision = count});
      const std::size_t age =
          random.below(std::min<std::size_t>(added.size(), 2 * std::size_t{capacity}));
      WriteResult result;
      BOOST_REQUIRE(table.find(added[count - age], result) == (age < capacity));
      BOOST_REQUIRE(age >= capacity || result.revision == count - age);
    }
  }
}

BOOST_AUTO_TEST_CASE(an_id_takes_20_bytes_in_a_full_table) {
  IdTable table{IdTable::capacity_max};
  for (std::uint32_t count = 1; count <= 2 * IdTable::capacity_max; ++count) {
    table.add({.tag = count, .bucket = count}, {});
  }
  BOOST_TEST(table.memory_bytes() == 20 * IdTable::capacity_max);
}

BOOST_AUTO_TEST_CASE(
    a_bucket_that_was_unused_while_the_positions_wrapped_around_finds_only_new_ids) {
  for (std::uint32_t between = (1U << 20) - 2; between <= (1U << 20) + 1; ++between) {
    IdTable table{8};
    table.add({.tag = 0, .bucket = 0}, {});
    for (std::uint32_t count = 1; count <= between; ++count) {
      table.add({.tag = count, .bucket = 1}, {});
    }
    const IdHash last{.tag = between + 1, .bucket = 0};
    WriteResult result;
    BOOST_TEST(!table.find(last, result));
    table.add(last, {});
    BOOST_TEST(table.find(last, result));
    BOOST_TEST(!table.find({.tag = 0, .bucket = 0}, result));
  }
}

BOOST_AUTO_TEST_CASE(random_numbers_as_ids_are_executed_once) {
  check_against_model([](Random& random, std::uint64_t) {
    return Origin{.client = "c", .sequence = random.below(std::uint64_t{1} << 63)};
  });
}

BOOST_AUTO_TEST_CASE(the_writes_of_a_thousand_busy_clients_are_executed_once) {
  std::map<std::uint64_t, std::uint64_t> last;
  check_against_model([&last](Random& random, std::uint64_t) {
    const std::uint64_t client = random.below(1000);
    return Origin{.client = std::to_string(client), .sequence = ++last[client]};
  });
}

BOOST_AUTO_TEST_CASE(the_ids_of_one_client_fill_the_whole_table_before_one_is_forgotten) {
  World world{{.entries_max = 4096}};
  for (std::uint64_t sequence = 16; sequence < 16 + 4096; ++sequence) {
    world.ask(put("c", sequence));
  }
  BOOST_TEST(world.once.entries() == 4096U);
}

BOOST_AUTO_TEST_CASE(a_client_returns_after_100000_others) {
  World world;
  const Reply first = world.ask(put("quiet", 7));
  for (int other = 0; other < 100'000; ++other) {
    world.ask(put(std::to_string(other), 1));
  }
  BOOST_TEST((world.ask(put("quiet", 7)) == first));
  BOOST_TEST(world.ask(put("quiet", 8)).revision == 100'002U);
  BOOST_TEST(world.ask(put("quiet", 3)).revision == 100'003U);
}

BOOST_AUTO_TEST_CASE(it_is_as_healthy_as_what_is_behind_it) {
  World world;
  BOOST_TEST(world.once.healthy());
  world.inner.is_healthy = false;
  BOOST_TEST(!world.once.healthy());
}

BOOST_AUTO_TEST_CASE(many_threads_that_repeat_each_other_execute_each_id_once) {
  constexpr std::size_t threads = 4;
  constexpr std::size_t writes = 2000;
  World world;
  std::vector<std::vector<Revision>> revisions(threads);
  std::latch start{threads};
  {
    std::vector<std::jthread> running;
    running.reserve(threads);
    for (std::vector<Revision>& own : revisions) {
      running.emplace_back([&world, &start, &own] {
        start.arrive_and_wait();
        while (own.size() < writes) {
          own.push_back(world.ask(put("c", own.size() + 1)).revision);
        }
      });
    }
  }
  BOOST_TEST(world.inner.executed == writes);
  for (const std::vector<Revision>& own : revisions) {
    BOOST_TEST((own == revisions.front()));
  }
}

BOOST_AUTO_TEST_CASE(a_running_write_holds_up_its_retry_but_no_write_with_another_id) {
  constexpr std::uint64_t others = 20 * Deduplicator::shards;  // so that some share its shard
  World world;
  std::latch has_begun{1};
  std::latch may_end{1};
  world.inner.before_write = [&](const Command& command) {
    if (command.origin.client == "slow") {
      has_begun.count_down();
      may_end.wait();
    }
  };
  Reply first;
  Reply retry;
  {
    const std::jthread slow{[&] { first = world.ask(put("slow", 1)); }};
    has_begun.wait();
    const std::jthread again{[&] { retry = world.ask(put("slow", 1)); }};
    const std::jthread quick{[&] {
      for (std::uint64_t sequence = 1; sequence <= others; ++sequence) {
        world.ask(put("quick", sequence));
      }
    }};
    BOOST_TEST(eventually([&] { return world.inner.executed == others; }));
    may_end.count_down();
  }
  BOOST_TEST(world.inner.executed == others + 1);
  BOOST_TEST((retry == first));
}

BOOST_AUTO_TEST_CASE(a_write_that_threw_may_be_tried_again) {
  World world;
  world.inner.before_write = [](const Command&) { throw std::bad_alloc{}; };
  BOOST_CHECK_THROW(world.ask(put("c", 1)), std::bad_alloc);
  world.inner.before_write = nullptr;
  BOOST_TEST((world.ask(put("c", 1)) == Reply{.status = Status::ok, .revision = 1}));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
