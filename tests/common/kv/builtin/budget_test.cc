#include "common/kv/builtin/budget.h"

#include <chrono>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/commands/memcache_conversation.h"
#include "tests/common/commands/command_world.h"

namespace kv::commands {
BOOST_AUTO_TEST_SUITE(commands_budget)

namespace {

using namespace std::chrono_literals;

/// Its key k has the longest value.
struct World {
  World() { store.store.put("k", std::string(value_bytes_max, 'v')); }

  Server server;
  WorldStore store{false};
  RespTalk talk{store, server};
};

std::string repeated(const std::string& text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) {
    all += text;
  }
  return all;
}

constexpr std::string_view too_long_an_answer =
    "an answer has at most 32 MiB: ask for less at once\r\n";

}  // namespace

BOOST_AUTO_TEST_CASE(little_work_reads_no_clock) {
  int looks = 0;
  Budget budget{[&looks] { return Duration{++looks}; }};
  BOOST_TEST(budget.spend(Budget::work_between_looks - 1));
  BOOST_TEST(looks == 0);
}

BOOST_AUTO_TEST_CASE(the_time_of_all_runs_counts_and_that_of_other_requests_does_not) {
  Duration now{};
  Budget budget{[&now] { return now; }};
  const auto run = [&](Duration time) {
    now += 10s;
    budget.resume();
    budget.spend(Budget::work_between_looks);
    now += time;
    return budget.spend(Budget::work_between_looks);
  };
  for (int i = 0; i < 10; ++i) {
    BOOST_TEST(run(1s));
  }
  BOOST_TEST(!run(1ms));
  BOOST_TEST(!budget.spend(0));
}

BOOST_AUTO_TEST_CASE(a_value_that_is_named_many_times_makes_no_huge_answer) {
  World world;
  const std::string refusal = "-ERR " + std::string{too_long_an_answer};
  BOOST_TEST((world.talk.ask("MGET" + repeated(" k", 3000) + "\n") == refusal));
  BOOST_TEST(
      world.talk.ask("MULTI\nSET a 1\n" + repeated("GET k\n", 1000) + "EXEC\n").ends_with(refusal));
  BOOST_TEST(!world.store.store.get("a"));
  world.talk.ask("HSET h f " + std::string(60'000, 'v') + "\n");
  BOOST_TEST((world.talk.ask("HMGET h" + repeated(" f", 3000) + "\n") == refusal));
  Talk<MemcacheConversation> memcache{world.store, world.server};
  BOOST_TEST((memcache.ask("get" + repeated(" k", 3000) + "\r\n") ==
              "CLIENT_ERROR " + std::string{too_long_an_answer}));
}

BOOST_AUTO_TEST_CASE(watched_keys_have_a_limit_and_a_key_counts_once) {
  World world;
  BOOST_TEST(world.talk.ask("WATCH" + repeated(" k", 3000) + "\n") == "+OK\r\n");
  std::string answer;
  for (int i = 0; i < 131; ++i) {
    answer = world.talk.ask("WATCH " + std::string(4000, 'k') + std::to_string(i) + "\n");
  }
  BOOST_TEST(answer.starts_with("-ERR WATCH takes keys of up to 4096 bytes, and 524288"));
}

BOOST_AUTO_TEST_CASE(a_slow_pattern_of_keys_is_refused) {
  World world;
  for (int i = 0; i < 100; ++i) {
    world.store.store.put(std::string(4000, 'a') + std::to_string(i), "v");
  }
  const std::string pattern = "*" + std::string(2000, 'a') + "b";
  for (const std::string command : {"KEYS ", "SCAN 0 COUNT 100 MATCH "}) {
    BOOST_TEST(
        world.talk.ask(command + pattern + "\n").starts_with("-ERR the request takes too long"));
  }
}

BOOST_AUTO_TEST_CASE(commands_on_sets_stop_when_they_are_refused) {
  World world;
  for (int part = 0; part < 10; ++part) {
    std::string members;
    for (int i = 0; i < 5000; ++i) {
      members += " " + std::to_string(part * 5000 + i);
    }
    world.talk.ask("SADD s" + members + "\n");
  }
  for (const std::string& request :
       {"SDIFF s" + repeated(" x", 30'000), "SUNIONSTORE t" + repeated(" s", 30'000),
        std::string{"SRANDMEMBER s -1000000000000"}}) {
    BOOST_TEST(world.talk.ask(request + "\n").starts_with("-ERR the request takes too long"));
  }
}

BOOST_AUTO_TEST_CASE(only_the_keys_that_match_count_as_read) {
  World world;
  for (int i = 0; i < 5000; ++i) {
    world.store.store.put(std::string(4000, 'a') + std::to_string(i), "v");
  }
  BOOST_TEST(world.talk.ask("KEYS k\n") == "*1\r\n$1\r\nk\r\n");
  BOOST_TEST(world.talk.ask("KEYS *\n").starts_with("-ERR one request reads at most 16 MiB"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::commands
