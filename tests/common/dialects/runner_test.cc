#include "common/dialects/runner.h"

#include <deque>
#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_runner)

namespace {

constexpr const char* add_one = "EVAL \"return redis.call('incr', KEYS[1])\" 1 n\n";

/// Two front doors of one store, which knows the script.
struct World {
  World() {
    talk.ask(add_one);
    store.answered = 0;
  }

  Server server;
  WorldStore store{true};
  RespTalk talk{store, server};
  RespTalk other{store, server};
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_script_with_declared_keys_takes_one_read_and_one_write_at_any_door) {
  World world;
  BOOST_TEST(world.other.ask("EVALSHA " + sha1_of("return redis.call('incr', KEYS[1])") +
                             " 1 n\n") == ":2\r\n");
  BOOST_TEST(world.store.answered == 2U);
}

BOOST_AUTO_TEST_CASE(a_new_script_that_only_reads_works_while_nothing_can_be_written) {
  World world;
  world.store.refusal = {.status = Status::unavailable, .why = "a replica is down"};
  world.store.refuses_only_writes = true;
  BOOST_TEST(world.talk.ask("EVAL \"return redis.call('get', KEYS[1])\" 1 n\n") == "$1\r\n1\r\n");
}

BOOST_AUTO_TEST_CASE(scripts_of_one_door_and_key_share_their_commit) {
  World world;
  std::deque<RespTalk> talks;
  for (int i = 0; i < 20; ++i) {
    talks.emplace_back(world.store, world.server).door = world.talk.door;
    talks.back().send(add_one);
  }
  world.store.answer_all();
  for (std::size_t i = 0; i < talks.size(); ++i) {
    BOOST_TEST(talks[i].answered == ":" + std::to_string(i + 2) + "\r\n");
  }
  BOOST_TEST(world.store.answered == 4U);
}

BOOST_AUTO_TEST_CASE(a_script_that_always_comes_second_gets_a_reservation) {
  World world;
  int rounds = 0;
  for (world.talk.send(add_one); world.talk.answered.empty() && rounds < 20; ++rounds) {
    const auto slow = std::move(world.store.waiting.front());
    world.store.waiting.pop_front();
    world.other.send("INCR n\n");
    world.store.answer_next();
    world.store.waiting.push_front(slow);
    world.store.answer_next();
    std::ranges::reverse(world.store.waiting);  // the script's next command is the later one
  }
  BOOST_TEST(rounds <= 5);
  world.store.answer_all();
  BOOST_TEST((world.store.store.get("n") == std::to_string(rounds + 2)));
  BOOST_TEST(world.store.store.totals().reservations == 0U);
}

BOOST_AUTO_TEST_CASE(a_key_that_comes_after_keys_was_read_makes_the_script_run_again) {
  World world;
  const std::string take =
      "EVAL \"if #redis.call('keys', 'seat:*') > 0 then return 0 end "
      "return redis.call('incr', KEYS[1])\" 1 seat:";
  world.talk.ask(take + "0\nDEL seat:0\n");  // else both store the script, which is a conflict too
  world.talk.send(take + "1\n");
  world.other.send(take + "2\n");
  world.store.answer_all();
  BOOST_TEST(world.talk.answered + world.other.answered == ":1\r\n:0\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_that_only_reads_sees_one_moment) {
  World world;
  const std::string read = "EVAL \"return {redis.call('get', 'n'), redis.call('get', 'm')}\" 1 n\n";
  world.talk.ask(read);
  world.talk.send(read);
  world.store.answer_next();
  world.store.store.put("n", "5");
  world.store.store.put("m", "5");
  BOOST_TEST(world.talk.ask("") == "*2\r\n$1\r\n5\r\n$1\r\n5\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_that_only_reads_and_is_always_overtaken_gets_a_reservation) {
  World world;
  int version = 0;
  const auto publish = [&] {
    const std::string number = std::to_string(++version);
    world.other.send("MSET data:" + number + " x current " + number + "\n");
  };
  const std::string read =
      "EVAL \"return redis.call('get', 'data:' .. redis.call('get', KEYS[1]))\" 1 current\n";
  publish();
  world.talk.ask(read);
  int rounds = 0;
  for (world.talk.send(read); world.talk.answered.empty() && rounds < 40; ++rounds) {
    const auto slow = std::move(world.store.waiting.back());
    world.store.waiting.pop_back();
    if (world.store.waiting.empty()) {
      publish();
    }
    world.store.answer_next();
    world.store.waiting.push_front(slow);
    world.store.answer_next();
  }
  BOOST_TEST(world.talk.answered == "$1\r\nx\r\n");
  world.store.answer_all();
}

BOOST_AUTO_TEST_CASE(a_limit_that_a_script_meets_on_several_moments_does_not_count) {
  World world;
  const std::string script =
      "local a, b = redis.call('get', KEYS[1]), redis.call('get', 'b') while a ~= b do end return "
      "a";
  world.talk.send(resp_request({"EVAL", script, "1", "a"}));
  world.store.answer_next();
  world.other.send("MSET a 1 b 1\n");
  std::ranges::reverse(world.store.waiting);
  world.store.answer_all();
  BOOST_TEST(world.talk.answered == "$1\r\n1\r\n");
}

BOOST_AUTO_TEST_CASE(a_field_that_grows_between_the_fetches_of_its_hash_does_no_harm) {
  for (const std::string call : {"'hdel', KEYS[1], 'g'", "'hset', KEYS[1], 'g', 'y'"}) {
    World world;
    const std::string value(700, 'v');
    world.other.ask(resp_request({"HSET", "h", "a", value, "b", value, "g", "x"}));
    world.talk.send(resp_request({"EVAL", "return redis.call(" + call + ")", "1", "h"}));
    world.store.answer_next();  // the totals
    world.other.send(resp_request({"HSET", "h", "g", std::string(1'500, 'v')}));
    std::ranges::reverse(world.store.waiting);
    world.store.answer_all();
    BOOST_TEST(world.talk.answered == (call.starts_with("'hdel") ? ":1\r\n" : ":0\r\n"));
  }
}

BOOST_AUTO_TEST_CASE(a_script_fetches_all_pages_that_a_long_field_splits_at_once) {
  World world;
  world.other.ask(resp_request({"HSET", "h", "a", std::string(200'000, 'v')}));
  world.store.answered = 0;
  BOOST_TEST(
      world.talk.ask(resp_request({"EVAL", "return redis.call('hset', KEYS[1], 'b', ARGV[1])", "1",
                                   "h", std::string(100'000, 'v')})) == ":1\r\n");
  BOOST_TEST(world.store.answered <= 4U);
}

BOOST_AUTO_TEST_CASE(a_job_of_a_loop_that_stops_is_answered) {
  World world;
  world.other.door = world.talk.door;
  world.talk.send(add_one);
  world.other.send(add_one);
  world.talk.door->abandon();
  for (const auto& task : std::exchange(world.store.tasks, {})) {
    task();
  }
  BOOST_TEST(world.talk.answered.starts_with("-UNKNOWN"));
  BOOST_TEST(world.other.answered.starts_with("-CLUSTERDOWN"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
