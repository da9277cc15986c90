// Scripts and transactions that travel together: those of one pipeline, and those with a common
// key.
#include <array>
#include <deque>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/dialects/jobs/job_clock.h"
#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_pipelines)

namespace {

using namespace std::chrono_literals;

/// Counts in all its keys and arguments.
const std::string count =
    "EVAL \"local n for _, names in ipairs{KEYS, ARGV} do for _, name in ipairs(names) do "
    "n = redis.call('incr', name) end end return n\" ";
const std::string look_up = "EVAL \"return redis.call('get', KEYS[1])\" 1 ";

/// A replica that knows the scripts.
struct World {
  World() {
    store.is_replica = true;
    talk.ask(count + "1 warm\n" + look_up + "warm\n");
    store.answered = 0;
  }

  /// A further client of the first door.
  RespTalk& neighbour() {
    neighbours.emplace_back(store, server).door = talk.door;
    return neighbours.back();
  }

  Server server;
  WorldStore store{true};
  RespTalk talk{store, server};
  RespTalk other{store, server};
  std::deque<RespTalk> neighbours;
};

/// Replaces each `#` by the number.
std::string numbered(const std::string& requests, std::uint64_t number) {
  std::string text;
  for (const char each : requests) {
    text += each == '#' ? std::to_string(number) : std::string{each};
  }
  return text;
}

std::string any_request(Random& random) {
  static const auto requests = std::to_array<std::string>({count + "2 k# all",
                                                           count + "0 k#",
                                                           look_up + "k#",
                                                           "INCR k#",
                                                           "GET k#",
                                                           "DEL k#",
                                                           "PUBLISH c #",
                                                           "HINCRBYFLOAT h f# 0.5",
                                                           "HGETALL h",
                                                           "SADD s #",
                                                           "SMEMBERS s",
                                                           "MGET k# none",
                                                           "MULTI",
                                                           "MULTI",
                                                           "EXEC",
                                                           "EXEC",
                                                           "EXEC",
                                                           "DISCARD",
                                                           "WATCH all",
                                                           "PING",
                                                           "SELECT #",
                                                           "DBSIZE",
                                                           "HELLO 3",
                                                           "NONE",
                                                           "INCR h",
                                                           "FLUSHDB"});
  return numbered(requests[random.below(requests.size())], random.below(2)) + "\n";
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_pipeline_gets_the_answers_of_its_requests_one_by_one) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    Random random{seed};
    World single;
    std::string pipeline;
    std::string answers;
    for (int i = 0; i < 100; ++i) {
      const std::string request = any_request(random);
      pipeline += request;
      answers += single.talk.ask(request);
    }
    BOOST_TEST_INFO("seed " << seed << "\n" << pipeline);
    BOOST_TEST_REQUIRE(World{}.talk.ask(pipeline) == answers);
  }
}

BOOST_AUTO_TEST_CASE(a_pipeline_shares_its_round_trips) {
  for (const auto& [requests, trips] : std::to_array<std::pair<std::string, std::size_t>>(
           {{count + "1 k#\n", 2},
            {"PUBLISH c# m\n", 1},
            {"HINCRBYFLOAT h f# 0.5\n", 2},
            {"MULTI\nINCR k#\nEXEC\n", 1},
            {"MULTI\nINCR k#\nPUBLISH c m\nEXEC\n", 2},
            {"SET k# 1\n" + count + "1 k#\n", 6}})) {
    World world;
    std::string pipeline;
    for (unsigned i = 0; i < 40; ++i) {
      pipeline += numbered(requests, i);
    }
    BOOST_TEST_CONTEXT(requests) {
      BOOST_TEST(!world.talk.ask(pipeline).contains('-'));
      BOOST_TEST(world.store.answered == trips);
    }
  }
}

BOOST_AUTO_TEST_CASE(clients_that_share_any_key_share_their_commits) {
  for (const std::string& requests :
       std::to_array<std::string>({count + "2 k# all\n", count + "1 k# all\n", count + "0 k# all\n",
                                   "MULTI\nINCR k#\nINCR all\nPUBLISH c# m\nEXEC\n",
                                   "WATCH k#\nMULTI\nINCR all\nSELECT 0\nEXEC\n"})) {
    World world;
    for (unsigned i = 0; i < 48; ++i) {
      world.neighbour().send(numbered(requests, i));
    }
    int commits = 0;
    for (; !world.store.waiting.empty(); world.store.answer_next()) {
      commits += world.store.waiting.front().first.verb == Verb::update ? 1 : 0;
    }
    BOOST_TEST_CONTEXT(requests) {
      BOOST_TEST(world.other.ask("GET all\n") == "$2\r\n48\r\n");
      BOOST_TEST(commits == 2);
    }
  }
}

BOOST_AUTO_TEST_CASE(each_script_takes_effect_once_however_the_keys_overlap) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    Random random{seed};
    World world;
    std::array<int, 12> sums{};
    for (int client = 0; client < 80; ++client) {
      std::string pipeline;
      while (random.chance(0.7)) {
        pipeline += count + std::to_string(random.below(3));
        for (const std::uint64_t key : {random.below(sums.size()), random.below(sums.size())}) {
          pipeline += numbered(" k#", key);
          ++sums[key];
        }
        pipeline += '\n';
      }
      RespTalk& talk = world.neighbour();
      talk.door = random.chance(0.2) ? world.other.door : talk.door;
      talk.send(pipeline);
    }
    for (auto& waiting = world.store.waiting; !waiting.empty(); world.store.answer_next()) {
      std::swap(waiting.front(), waiting[random.below(waiting.size())]);
    }
    for (std::size_t key = 0; key < sums.size(); ++key) {
      BOOST_TEST_REQUIRE(world.store.store.get(numbered("k#", key)).value_or("0") ==
                         std::to_string(sums[key]));
    }
  }
}

BOOST_AUTO_TEST_CASE(a_conflict_on_a_later_key_does_not_hold_back_the_first_script) {
  World world;
  world.talk.send(count + "1 calm\n" + count + "1 hot\n");
  for (int i = 1; i <= 4; ++i) {
    world.store.answer_next();
    world.store.store.put("hot", std::to_string(i));
  }
  BOOST_TEST(world.talk.answered == ":1\r\n");
  BOOST_TEST(world.talk.ask("") == ":1\r\n:5\r\n");
}

BOOST_AUTO_TEST_CASE(a_watched_key_that_came_and_went_in_the_same_commit_has_changed) {
  World world;
  for (int i = 0; i < 5; ++i) {
    world.talk.ask("SET k 1\nDEL k\n");  // its revision is then above those of a run
  }
  BOOST_TEST(world.talk.ask("WATCH k\n" + count + "1 k\nDEL k\nMULTI\nPUBLISH c m\nEXEC\n") ==
             "+OK\r\n:1\r\n:1\r\n+OK\r\n+QUEUED\r\n*-1\r\n");
}

BOOST_AUTO_TEST_CASE(a_refused_write_leaves_the_reads_of_its_pipeline_their_answers) {
  World world;
  world.store.refusal = {.status = Status::unavailable, .why = "down"};
  world.store.refuses_only_writes = true;
  const std::string refused = "-CLUSTERDOWN not done: down\r\n";
  BOOST_TEST(world.talk.ask(look_up + "k\n" + count + "1 k\nGET k\nMULTI\nINCR k\nEXEC\n" +
                            look_up + "k\n") ==
             "$-1\r\n" + refused + "$-1\r\n+OK\r\n+QUEUED\r\n" + refused + "$-1\r\n");
}

BOOST_AUTO_TEST_CASE(no_request_is_repeated_after_a_commit_with_an_unknown_outcome) {
  World world;
  world.store.refusal = {.status = Status::unknown, .why = "late"};
  const std::string unknown = "-UNKNOWN it may have been done or not: late\r\n";
  BOOST_TEST(world.talk.ask("PUBLISH c 1\nPUBLISH c 2\n") == unknown + unknown);
  BOOST_TEST(world.store.answered == 1U);
}

BOOST_AUTO_TEST_CASE(a_flush_in_the_same_commit_changes_only_watched_keys_that_exist) {
  const std::string flush = "EVAL \"redis.call('flushdb')\" 0\nMULTI\nPUBLISH c 1\nEXEC\n";
  BOOST_TEST(World{}.talk.ask("WATCH absent\n" + flush).ends_with("*1\r\n:0\r\n"));
  BOOST_TEST(World{}.talk.ask("WATCH warm\n" + flush).ends_with("*-1\r\n"));
}

BOOST_AUTO_TEST_CASE(at_the_first_level_the_scripts_of_a_pipeline_commit_one_by_one) {
  World world;
  world.store.level = first_feature_level;
  BOOST_TEST(world.talk.ask(count + "1 a\n" + count + "1 b\n") == ":1\r\n:1\r\n");
  BOOST_TEST(world.store.answered == 4U);
}

BOOST_AUTO_TEST_CASE(scripts_of_one_commit_see_rising_times) {
  World world;
  const std::string stamp = "EVAL \"return redis.call('sadd', 's', redis.call('time')[2])\" 0\n";
  BOOST_TEST(world.talk.ask(stamp + stamp + stamp) == ":1\r\n:1\r\n:1\r\n");
}

BOOST_AUTO_TEST_CASE(a_job_sees_its_machines_clock_unless_the_store_disagrees) {
  JobClock clock;
  BOOST_TEST((clock.reserve(3, 5'002'345us, 5'000, 1ms) == 5'002'345us));
  BOOST_TEST((clock.reserve(1, 5'002'346us, 5'000, 1ms) == 5'002'348us));
  BOOST_TEST((clock.reserve(1, 9'000'007us, 6'000, 1ms) == 6'000'007us));
  BOOST_TEST((clock.reserve(1, 1'000'008us, 7'000, 1ms) == 7'000'008us));
  BOOST_TEST((clock.reserve(1, 2'000'009us, 2'000, 1ms) == 2'000'009us));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
