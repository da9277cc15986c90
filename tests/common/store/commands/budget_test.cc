#include "common/kv/items/budget.h"

#include <iterator>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/dialects/memcache_conversation.h"
#include "common/store/commands/request.h"
#include "tests/common/dialects/command_world.h"

namespace kv::commands {
BOOST_AUTO_TEST_SUITE(commands_budget)

namespace {

/// Its key k has the longest value.
struct World {
  World() { store.store.put("k", std::string(value_bytes_max, 'v')); }

  dialects::Server server;
  dialects::WorldStore store{false};
  dialects::RespTalk talk{store, server};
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

/// " m3 m4 …", each after its number if it has a score.
std::string members(int from, int to, bool have_scores = false) {
  std::string all;
  for (int i = from; i < to; ++i) {
    all += (have_scores ? " " + std::to_string(i) : "") + " m" + std::to_string(i);
  }
  return all;
}

struct Spent {
  std::string answer;  // or the refusal
  std::uint64_t work = 0;
  std::uint64_t touched_bytes = 0;

  bool is_refused() const { return answer.starts_with("the request takes too long"); }
};

/// A store with collections, whose requests run at one feature level.
struct Collections {
  explicit Collections(FeatureLevel its_level) : level(its_level) {
    for (const std::string& request :
         {"SADD s" + members(0, 20'000), "SADD t" + members(19'000, 21'000),
          "SADD few" + members(0, 3), "HSET h" + members(0, 20'000),
          "ZADD z" + members(0, 5000, true), "SET k " + std::string(10'000, 'v')}) {
      work_of_filling.push_back(run(request).work);
    }
  }

  /// With `work_left` units left, so that small collections reach the limit.
  Spent run(const std::string& text, std::uint64_t work_left = Budget::work_max) {
    std::istringstream stream{text};
    const std::vector<std::string> given{std::istream_iterator<std::string>{stream}, {}};
    std::vector<ByteView> words{given.begin(), given.end()};
    Bytes command;
    append_words(command, words);
    Request request;
    request.commands = command;
    Budget budget{level};
    budget.spend(Budget::work_max - work_left);
    Workspace items{store, store.basis()};
    items.begin(budget);
    Spent spent;
    run_request(request, items, words, spent.answer);
    if (items.end()) {
      store.commit(items.take_changes());
    } else {
      spent.answer = budget.refusal();
    }
    spent.work = budget.work() - (Budget::work_max - work_left);
    spent.touched_bytes = items.touched_bytes();
    return spent;
  }

  const FeatureLevel level;
  Store store;
  std::vector<std::uint64_t> work_of_filling;
};

/// Requests to Collections, in this order, with the units that release 0.3.0 counts for them.
const std::vector<std::pair<std::string, std::uint64_t>> work_in_0_3_0{
    {"MGET k k x", 1346},
    {"SMEMBERS s", 668010},
    {"SISMEMBER s m7", 209},
    {"SUNION s t", 2143100},
    {"SINTER s t few", 1505},
    {"SDIFF t s few", 312824},
    {"SRANDMEMBER few -100", 3566},
    {"SSCAN s 0 COUNT 500 MATCH *7", 5771},
    {"HGETALL h", 344232},
    {"HMGET h m0 m2 x", 637},
    {"ZRANGE z 0 -1 WITHSCORES", 334082},
    {"ZCOUNT z 5 4000", 748},
    {"ZSCAN z 0", 1697},
    {"ZMSCORE z m1 x", 1089},
    {"APPEND k v", 1971},
    {"MSET a 1 b 2", 64},
    {"SUNIONSTORE u s t", 4367648},
    {"SREM s m1 m2", 725},
    {"HSET h a b", 416},
    {"ZADD z 7 m9", 2265},
    {"ZPOPMIN z 100", 58855},
    {"ZREMRANGEBYSCORE z 0 3000", 1194896},
    {"RENAME h g", 24376},
    {"DEL g", 65},
};

}  // namespace

BOOST_AUTO_TEST_CASE(level_1_ignores_the_work_of_level_2) {
  Budget budget;
  BOOST_TEST(budget.spend_from_level_2(Budget::work_max + 1));
  BOOST_TEST(budget.foresee(UINT64_MAX, 2));
  BOOST_TEST(budget.spend(Budget::work_max));
  BOOST_TEST(!budget.spend(1));
  BOOST_TEST(budget.refusal() ==
             "the request takes too long: ask for less at once, and use SCAN instead of KEYS");
}

BOOST_AUTO_TEST_CASE(foreseen_work_is_refused_without_being_spent) {
  Budget budget{2};
  BOOST_TEST(budget.spend_from_level_2(8));
  BOOST_TEST(budget.foresee(Budget::work_max / 8 - 1, 8));
  BOOST_TEST(!budget.foresee(Budget::work_max / 8, 8));
  BOOST_TEST(budget.work() == 8U);
  BOOST_TEST(!budget.spend(0));
  BOOST_TEST(std::string{budget.refusal()}.contains("SSCAN"));
  BOOST_TEST(!Budget{2}.foresee(UINT64_MAX / 2 + 1, 2));
}

BOOST_AUTO_TEST_CASE(a_front_door_counts_all_work_up_to_a_higher_limit) {
  Budget budget = Budget::of_front_door();
  BOOST_TEST(budget.spend_from_level_2(Budget::front_door_work_max));
  BOOST_TEST(!budget.spend_from_level_2(1));
  BOOST_TEST(std::string{budget.refusal()}.contains("1 s"));
}

BOOST_AUTO_TEST_CASE(level_3_has_more_work_but_not_for_patterns) {
  Budget budget{3};
  BOOST_TEST(budget.spend(25 * Budget::work_max));
  BOOST_TEST(!budget.spend(1));
  BOOST_TEST(std::string{budget.refusal()}.contains("5 s"));
  BOOST_TEST(Budget{3}.spend_on_pattern(Budget::work_max));
  BOOST_TEST(!Budget{3}.spend_on_pattern(Budget::work_max + 1));
}

BOOST_AUTO_TEST_CASE(the_commands_of_a_script_neither_use_nor_add_to_its_own_work) {
  Budget budget = Budget::of_front_door();
  BOOST_TEST(budget.spend(Budget::front_door_work_max - 1));
  budget.run_command([&] { BOOST_TEST(budget.spend(2 * Budget::front_door_work_max)); });
  Budget copy = budget;
  copy.run_command([&] { BOOST_TEST(!copy.spend(2 * Budget::front_door_work_max)); });
  BOOST_TEST(budget.spend(1));
  BOOST_TEST(!budget.spend(1));
}

BOOST_AUTO_TEST_CASE(level_1_counts_the_units_of_release_0_3_0) {
  Collections old{1};
  const std::vector<std::uint64_t> filling{3970639, 374865, 321, 1017861, 3048743, 657};
  BOOST_TEST(old.work_of_filling == filling, boost::test_tools::per_element());
  for (const auto& [request, work] : work_in_0_3_0) {
    BOOST_TEST(old.run(request).work == work, request);
  }
}

/// Only a union has become cheaper than level 1 counts it.
BOOST_AUTO_TEST_CASE(level_2_gives_the_same_answers_and_refuses_at_smaller_sizes) {
  Collections old{1};
  Collections now{2};
  for (const auto& [request, work] : work_in_0_3_0) {
    if (!request.starts_with("SUNION")) {
      BOOST_TEST(now.run(request, work).is_refused(), request);
    }
    const Spent expected = old.run(request, work);
    BOOST_TEST(!expected.is_refused(), request);
    BOOST_TEST((now.run(request).answer == expected.answer), request);
  }
  BOOST_TEST(now.store.totals().used_bytes == old.store.totals().used_bytes);
  BOOST_TEST((now.run("SSCAN u 0 COUNT 9000").answer == old.run("SSCAN u 0 COUNT 9000").answer));
}

BOOST_AUTO_TEST_CASE(work_of_a_known_size_is_refused_before_a_page_is_read) {
  Collections now{2};
  for (const std::string& request : std::vector<std::string>{"SMEMBERS s",
                                                             "SUNION few s",
                                                             "SUNIONSTORE u few s",
                                                             "SINTER s s",
                                                             "SDIFF s few",
                                                             "SPOP s 9000",
                                                             "SRANDMEMBER s 900",
                                                             "SRANDMEMBER s -9000",
                                                             "HGETALL h",
                                                             "HKEYS h",
                                                             "HVALS h",
                                                             "ZRANGE z 0 -1",
                                                             "ZREMRANGEBYRANK z 0 -1",
                                                             "ZPOPMAX z 4000",
                                                             "RENAME s u",
                                                             "SADD s" + members(0, 1000),
                                                             "SREM s" + members(0, 1000),
                                                             "HDEL h" + members(0, 1000),
                                                             "HMGET h" + members(0, 1000),
                                                             "ZREM z" + members(0, 1000)}) {
    const Spent spent = now.run(request, 30'000);
    BOOST_TEST(spent.is_refused(), request.substr(0, 30));
    BOOST_TEST(spent.touched_bytes < 1000U, request.substr(0, 30) << ": " << spent.touched_bytes);
  }
}

BOOST_AUTO_TEST_CASE(a_command_that_needs_little_of_a_large_collection_costs_little) {
  Collections now{2};
  for (const char* const request :
       {"SINTER s few", "SINTERSTORE u s few", "SDIFF few s", "SPOP s 3", "SRANDMEMBER s 3",
        "SSCAN s 0", "HSCAN h 0", "ZCOUNT z -inf +inf", "ZRANGE z 0 9999 BYSCORE LIMIT 4000 3",
        "ZRANK z m4000", "ZPOPMIN z"}) {
    BOOST_TEST(!now.run(request, 10'000).is_refused(), request);
  }
}

/// Each member of these costs what one of a million does.
BOOST_AUTO_TEST_CASE(the_budget_has_room_for_a_million_short_members) {
  Collections now{2};
  constexpr std::uint64_t work_left = Budget::work_max / 1'000'000;
  BOOST_TEST(!now.run("SMEMBERS s", work_left * 20'000).is_refused());
  BOOST_TEST(!now.run("SUNION s few", work_left * 20'000).is_refused());
  BOOST_TEST(!now.run("ZRANGE z 0 -1", work_left * 5000).is_refused());
}

BOOST_AUTO_TEST_CASE(members_come_in_the_order_of_their_bytes) {
  std::set<std::string> names;
  for (const std::string& first : {std::string{"\xff"}, std::string(1, '\0'), std::string{"a"}}) {
    for (std::size_t bytes = 0; bytes < 24; ++bytes) {
      for (int last = 0; last < 20; ++last) {
        names.insert("same" + first + std::string(bytes, '\0') +
                     (last > 0 ? std::to_string(last) : ""));
      }
    }
  }
  std::string request = "SADD odd";
  for (const std::string& name : names) {
    request += " " + name;
  }
  Collections now{2};
  now.run(request);
  const std::string expected = dialects::resp_request({names.begin(), names.end()});
  for (const char* const read :
       {"SMEMBERS odd", "SUNION odd odd", "SINTER odd odd", "SDIFF odd t"}) {
    BOOST_TEST((now.run(read).answer == expected), read);
  }
}

BOOST_AUTO_TEST_CASE(long_requests_of_a_pipeline_do_not_share_an_entry) {
  const dialects::Server server;
  dialects::WorldStore store{true};
  dialects::RespTalk talk{store, server};
  talk.ask("SADD s a\n");
  const std::size_t entries_before = store.answered;
  const std::string answer = "*200000\r\n" + repeated("$1\r\na\r\n", 200'000);
  BOOST_TEST((talk.ask(repeated("SRANDMEMBER s -200000\n", 4)) == repeated(answer, 4)));
  BOOST_TEST(store.answered - entries_before == 4U);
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
  dialects::Talk<dialects::MemcacheConversation> memcache{world.store, world.server};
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
  for (const FeatureLevel level : {1U, 2U}) {
    Collections sets{level};
    // From level 2 on, an absent set costs no search.
    for (const std::string& request :
         {"SDIFF s" + repeated(level == 1 ? " x" : " t", 30'000),
          "SUNIONSTORE t" + repeated(" s", 30'000), std::string{"SRANDMEMBER s -1000000000000"}}) {
      BOOST_TEST(sets.run(request).is_refused(), request.substr(0, 30));
    }
  }
}

BOOST_AUTO_TEST_CASE(a_set_that_is_named_many_times_makes_no_huge_union) {
  Collections sets{3};
  BOOST_TEST(sets.run("SUNIONSTORE u" + repeated(" s", 126)).answer.starts_with("a union takes"));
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
