// Commits that hold a script's commands instead of its values and pages.
#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_replay)

namespace {

struct World {
  explicit World(std::size_t replay_above_bytes = 0) : door(store, loop(replay_above_bytes)) {
    store.is_replica = true;
    talk.door = &door;
  }

  Runner::Loop loop(std::size_t replay_above_bytes) {
    Runner::Loop loop = store.loop();
    loop.replay_above_bytes = replay_above_bytes;
    return loop;
  }
  std::string eval(const std::string& script) { return talk.ask(request(script)); }
  static std::string request(const std::string& script) {
    return resp_request({"EVAL", "local call = redis.pcall " + script, "0"});
  }
  /// What watchers have got since the last call. Revisions count from the first of them, because a
  /// commit with values erases an expired item twice, which can leave a revision unused.
  Bytes changes() {
    std::vector<ChangeBatch> batches;
    store.store.take_changes(batches, ChangeOrder::of_all_keys);
    Bytes all;
    Revision first = 0;
    ChangeView change;
    for (ByteView rest = batches.empty() ? ByteView{} : batches.front().changes;
         read_change(rest, change);) {
      first = all.empty() ? change.position.revision : first;
      change.position.revision -= first;
      append_change(all, change);
    }
    return all;
  }

  /// Sends the scripts in one pipeline. Returns the size of each commit that they needed.
  std::vector<std::size_t> commits_of(const std::vector<std::string>& scripts) {
    std::string pipeline;
    for (const std::string& script : scripts) {
      pipeline += request(script);
    }
    std::vector<std::size_t> sizes;
    answers = talk.send(pipeline);
    for (; !store.waiting.empty(); store.answer_next()) {
      if (const Command& command = store.waiting.front().first; command.verb == Verb::update) {
        sizes.push_back(command.value.size());
      }
    }
    answers += std::exchange(talk.answered, {});
    return sizes;
  }

  std::string answers;  // to the last such pipeline
  Server server;
  WorldStore store{true};
  RespTalk talk{store, server};
  Runner door;
};

std::string any_script(Random& random) {
  constexpr std::array calls{
      "for i = 1, 40 do call('sadd', 's', ('m'):rep(200) .. math.random(99)) end",
      "for i = 1, 40 do call('zadd', 'z', i, ('m'):rep(200) .. math.random(99)) end",
      "call('spop', 's', 3)",
      "call('srandmember', 's')",
      "call('zremrangebyscore', 'z', 5, 20)",
      "call('sunionstore', 't', 's', 't')",
      "call('rename', 's', 't')",
      "call('pexpire', 's', math.random(40))",
      "call('set', 'k', 1, 'px', math.random(40))",
      "call('incrbyfloat', 'k', 0.1)",
      "call('incr', 'k')",
      "call('hincrbyfloat', 'h', 'f', 0.1)",
      "call('del', 't', 'h')",
      "call('publish', 'c', 'hello')",
      "call('select', math.random(0, 1))",
      "if math.random(5) == 1 then call('flushdb') end",
      "error('halfway')"};
  std::string script;
  for (std::uint64_t left = random.between(1, 6); left > 0; --left) {
    script.append(calls.at(random.below(calls.size()))).append(" ");
  }
  return script;
}

constexpr const char* fill_board = "for i = 1, 5000 do call('zadd', 'z', i, 'player' .. i) end";
constexpr const char* raise_score =
    "return call('zincrby', 'z', 1000, 'player' .. math.random(5000))";

}  // namespace

BOOST_AUTO_TEST_CASE(commands_give_the_items_and_events_that_values_and_pages_give) {
  World replayed;
  World whole{program_bytes_max};
  whole.store.level =
      level_of(Feature::commits_with_commands);  // which sends values and pages whenever they fit
  replayed.store.tick_ms = whole.store.tick_ms = 1;
  Random random{64};
  for (int i = 0; i < 400; ++i) {
    const std::string script = any_script(random);
    BOOST_REQUIRE_EQUAL(replayed.eval(script), whole.eval(script));
    BOOST_TEST_REQUIRE((replayed.changes() == whole.changes()), script);
    const std::string look = "SELECT " + std::to_string(i % 2) +
                             "\nSMEMBERS s\nSMEMBERS t\nZRANGE z 0 -1\nHGETALL h\n"
                             "GET k\nPEXPIRETIME s\nPEXPIRETIME k\n";
    BOOST_TEST_REQUIRE((replayed.talk.ask(look) == whole.talk.ask(look)), script);
  }
}

BOOST_AUTO_TEST_CASE(scripts_that_share_a_commit_of_commands_keep_their_own_revisions_and_events) {
  World replayed;
  World whole{program_bytes_max};
  whole.store.level = level_of(Feature::commits_with_commands);
  Random random{65};
  for (int i = 0; i < 150; ++i) {
    std::vector<std::string> scripts(random.between(2, 6));
    std::ranges::generate(scripts, [&random] { return any_script(random); });
    replayed.store.now = whole.store.now += 7;
    const std::size_t commits = replayed.commits_of(scripts).size();
    BOOST_REQUIRE_EQUAL(commits, whole.commits_of(scripts).size());  // the store refused none
    BOOST_REQUIRE_EQUAL(replayed.answers, whole.answers);
    BOOST_REQUIRE(replayed.changes() == whole.changes());
    const std::string look = "SELECT " + std::to_string(i % 2) +
                             "\nSMEMBERS s\nSMEMBERS t\nZRANGE z 0 -1\nHGETALL h\nGET k\n";
    BOOST_REQUIRE(replayed.talk.ask(look) == whole.talk.ask(look));
  }
}

BOOST_AUTO_TEST_CASE(from_level_4_on_a_commit_holds_the_commands_if_those_are_shorter) {
  World world{program_bytes_max};
  world.eval(fill_board);
  world.eval(raise_score);  // stores the script's text
  BOOST_TEST(world.commits_of({raise_score}).at(0) < 150U);
  const std::vector<std::size_t> together = world.commits_of({20, raise_score});
  BOOST_TEST(together.size() == 1U);
  BOOST_TEST(together.at(0) < 20 * 100U);
  world.store.level = level_of(Feature::commits_with_commands);
  BOOST_TEST(world.commits_of({raise_score}).at(0) > 3000U);
}

BOOST_AUTO_TEST_CASE(a_commit_holds_the_writes_if_the_commands_work_long_for_few_bytes) {
  World world{program_bytes_max};
  world.eval("for i = 1, 30000 do call('sadd', 'a', i) call('sadd', 'b', i + 29900) end");
  const std::string intersect = "return call('sinterstore', 'both', 'a', 'b')";
  world.eval(intersect);
  BOOST_TEST(world.commits_of({intersect}).at(0) > 700U);
  BOOST_TEST(world.answers == ":100\r\n");
}

BOOST_AUTO_TEST_CASE(if_the_store_refuses_the_shorter_commands_the_writes_are_sent) {
  World world{program_bytes_max};
  world.eval(fill_board);
  world.store.store.put("k", stored({.value = "1", .flags = 7}));  // a replay would drop the flags
  const std::string script = "call('zadd', 'z', 0, 'new') return call('incrbyfloat', 'k', 1)";
  BOOST_TEST(world.commits_of({script}).size() == 2U);
  BOOST_TEST(world.answers == "$1\r\n2\r\n");
  BOOST_TEST(item_of(world.store.store.get("k").value_or("")).flags == 7U);
}

BOOST_AUTO_TEST_CASE(from_level_3_on_a_script_changes_more_than_its_commit_can_hold) {
  World world{program_bytes_max};
  for (const char* const key : {"1", "2", "3", "4", "5"}) {
    world.store.store.put(key, Bytes(1'000'000, 'v'));
  }
  const std::string script = "for i = 1, 5 do call('append', i, '!') end return call('strlen', 5)";
  world.store.level = 2;
  BOOST_TEST(world.eval(script).starts_with("-ERR one request writes at most 4 MiB"));
  world.store.level = 3;
  BOOST_TEST(world.eval(script) == ":1000001\r\n");
  BOOST_TEST(world.talk.ask("STRLEN 1\n") == ":1000001\r\n");
  BOOST_TEST(world.eval("for i = 1, 5 do call('set', i, ('w'):rep(1e6)) end")
                 .starts_with("-ERR one request writes at most 4 MiB"));
}

BOOST_AUTO_TEST_CASE(a_large_script_is_replayed_at_any_place_of_a_pipeline) {
  // The long answer ends its group, and the short one does not.
  for (const std::string answer : {"1", "call('get', 1)"}) {
    World world{program_bytes_max};
    const std::string large =
        World::request("for i = 1, 5 do call('append', i, '!') end return " + answer);
    for (const char* const key : {"1", "2", "3", "4", "5"}) {
      world.store.store.put(key, Bytes(1'000'000, 'v'));
    }
    BOOST_TEST(world.talk.ask(large + large + "STRLEN 5\n").ends_with(":1000002\r\n"));
  }
}

BOOST_AUTO_TEST_CASE(an_item_that_came_and_expired_since_the_run_is_not_seen) {
  World world;
  world.talk.send(World::request("return call('incr', 'k')"));
  world.store.answer_next();
  world.store.store.put("k", stored({.value = "7", .ends_ms = world.store.now + 5}));
  world.store.now += 10;
  world.store.answer_next();
  BOOST_TEST(world.talk.ask("GET k\n") == ":1\r\n$1\r\n1\r\n");
}

BOOST_AUTO_TEST_CASE(a_replay_translates_an_end_in_utc_while_the_stores_time_is_ahead) {
  constexpr std::uint64_t ahead_ms = 60'000;
  World world;
  world.store.store.set_clock([&world] { return StoreTime{world.store.now, ahead_ms}; });
  const std::uint64_t end_utc_ms = world.store.now + 5000;
  BOOST_TEST(world.eval("return call('set', 'k', 1, 'pxat', " + std::to_string(end_utc_ms) + ")") ==
             "+OK\r\n");
  BOOST_TEST(item_of(world.store.store.get("k").value_or("")).ends_ms == end_utc_ms + ahead_ms);
}

/// INCRBYFLOAT keeps memcached's flags, and the SET that stands for it does not.
BOOST_AUTO_TEST_CASE(commands_that_give_other_writes_change_nothing) {
  World world;
  world.store.store.put("k", stored({.value = "1", .flags = 7}));
  BOOST_TEST(world.eval("call('set', 'a', 1) call('incrbyfloat', 'k', 1)").starts_with("-ERR"));
  BOOST_TEST(world.talk.ask("MGET a k\n") == "*2\r\n$-1\r\n$1\r\n1\r\n");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
