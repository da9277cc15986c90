#include "common/dialects/conversation.h"

#include <string>

#include <boost/test/unit_test.hpp>

#include "common/dialects/memcache_conversation.h"
#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_conversation)

namespace {

struct World {
  Server server;
  WorldStore store{true};
  RespTalk talk{store, server};
  RespTalk other{store, server};
};

std::string repeated(std::size_t count, const std::string& text) {
  std::string all;
  for (std::size_t i = 0; i < count; ++i) {
    all += text;
  }
  return all;
}

/// Answers all programs, and refuses those that are too large. Returns the sum of their bytes.
std::size_t answer_programs(WorldStore& store, std::size_t bytes_max = SIZE_MAX) {
  std::size_t sum = 0;
  while (!store.waiting.empty()) {
    const std::size_t bytes = store.waiting.front().first.value.size();
    store.refusal.status = bytes > bytes_max ? Status::bad_request : Status::ok;
    store.answer_next();
    sum += bytes;
  }
  return sum;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_pipeline_is_one_command_and_one_of_reads_writes_nothing) {
  World world;
  world.talk.send("SET a 1\nINCR a\nGET a\n");
  BOOST_REQUIRE(world.store.waiting.size() == 1U);
  BOOST_TEST((world.store.waiting.front().first.verb == Verb::update));
  BOOST_TEST(world.talk.ask("") == "+OK\r\n:2\r\n$1\r\n2\r\n");
  world.talk.send("GET a\nMGET a b\n");
  BOOST_REQUIRE(world.store.waiting.size() == 1U);
  BOOST_TEST((world.store.waiting.front().first.verb == Verb::view));
}

BOOST_AUTO_TEST_CASE(nothing_overtakes_a_write_that_was_aborted) {
  World world;
  world.talk.send("SET a 1\n");
  world.talk.send("SET a 2\n");
  world.store.refusal.status = Status::aborted;
  world.store.answer_next();
  world.store.refusal = {};
  BOOST_TEST(world.talk.ask("GET a\n") == "+OK\r\n+OK\r\n$1\r\n2\r\n");
}

BOOST_AUTO_TEST_CASE(a_write_that_is_aborted_for_five_seconds_is_given_up) {
  World world;
  world.store.refusal = {.status = Status::aborted, .why = "busy"};
  world.talk.send("SET a 1\n");
  for (int i = 0; i < 6; ++i) {
    world.store.answer_next();
    world.store.now += 1000;
  }
  BOOST_TEST(world.talk.answered == "-TRYAGAIN not done: busy\r\n");
}

BOOST_AUTO_TEST_CASE(the_reads_of_a_pipeline_work_while_writes_are_refused) {
  World world;
  world.store.refusal = {.status = Status::unavailable, .why = "a replica is down"};
  world.store.refuses_only_writes = true;
  BOOST_TEST(world.talk.ask("GET a\nSET a 1\nEXISTS a\n") ==
             "$-1\r\n-CLUSTERDOWN not done: a replica is down\r\n:0\r\n");
  BOOST_TEST(world.talk.ask("EVAL 'return 1' 0\n") == ":1\r\n");
}

BOOST_AUTO_TEST_CASE(long_answers_come_one_at_a_time) {
  World world;
  world.store.store.put("a", std::string(value_bytes_max, 'v'));
  world.talk.send("GET a\nGET a\nGET a\n");
  world.store.answer_next();
  BOOST_TEST(world.talk.answered.size() / value_bytes_max == 1U);
  BOOST_TEST(world.talk.ask("").size() / value_bytes_max == 3U);
}

BOOST_AUTO_TEST_CASE(short_requests_share_their_round_trips_behind_a_long_one) {
  for (const std::string head : {"SET a 1\nDBSIZE\n", "GET long\n", "DEL long\n"}) {
    World world;
    world.store.store.put("long", std::string(300'000, 'v'));
    BOOST_TEST(world.talk.ask(head + repeated(300, "INCR n\n")).ends_with(":299\r\n:300\r\n"));
    BOOST_TEST(world.store.answered <= 3U);
  }
}

BOOST_AUTO_TEST_CASE(long_requests_among_short_ones_cost_a_round_trip_each) {
  World world;
  world.store.store.put("long", std::string(300'000, 'v'));
  world.store.store.put("n", "0");
  Talk<MemcacheConversation> memcache{world.store, world.server};
  BOOST_TEST(memcache.ask(repeated(10, "get long\r\n" + repeated(50, "incr n 1\r\n")))
                 .ends_with("499\r\n500\r\n"));
  BOOST_TEST(world.store.answered == 11U);
}

BOOST_AUTO_TEST_CASE(a_pipeline_of_long_requests_is_sent_only_a_few_times_over) {
  World world;
  world.talk.send(repeated(250, "SET a 1\nDBSIZE\n") + repeated(500, "INCR n\n"));
  const std::size_t whole_bytes = world.store.waiting.front().first.value.size();
  BOOST_TEST(answer_programs(world.store) < 4 * whole_bytes);
  BOOST_TEST(world.talk.answered.ends_with(":500\r\n"));
  BOOST_TEST(world.store.answered < 260U);
}

BOOST_AUTO_TEST_CASE(short_requests_share_their_round_trips_behind_one_that_is_refused) {
  World world;
  world.talk.send(resp_request({"SET", "a", std::string(20'000, 'v')}) + repeated(300, "INCR n\n"));
  answer_programs(world.store, 20'000);
  BOOST_TEST(world.talk.answered.starts_with("-ERR "));
  BOOST_TEST(world.talk.answered.ends_with(":300\r\n"));
  BOOST_TEST(world.store.answered < 20U);
}

BOOST_AUTO_TEST_CASE(a_service_that_takes_only_small_programs_seldom_gets_a_larger_one) {
  World world;
  world.talk.send(repeated(1024, "INCR n\n"));
  answer_programs(world.store, world.store.waiting.front().first.value.size() / 10);
  BOOST_TEST(world.talk.answered.ends_with(":1024\r\n"));
  BOOST_TEST(world.store.answered == 1024U / 64 + 5);
}

BOOST_AUTO_TEST_CASE(reads_and_writes_share_their_round_trips_again_after_an_outage) {
  World world;
  world.talk.send(repeated(100, "INCR n\nGET n\n"));
  world.store.refusal.status = Status::unavailable;
  world.store.answer_next();
  world.store.refusal = {};
  BOOST_TEST(world.talk.ask("").ends_with(":100\r\n$3\r\n100\r\n"));
  BOOST_TEST(world.store.answered == 3U);
}

BOOST_AUTO_TEST_CASE(a_command_or_a_multi_takes_ten_thousand_keys) {
  World world;
  std::string multi = "MULTI\n";
  std::vector<std::string> del{"DEL"};
  for (int i = 0; i < 10'000; ++i) {
    del.push_back("key" + std::to_string(i));
    multi += "INCR " + del.back() + "\n";
  }
  BOOST_TEST(world.talk.ask(multi + "EXEC\n").ends_with(":1\r\n:1\r\n"));
  BOOST_TEST(world.talk.ask(resp_request(del)) == ":10000\r\n");
  BOOST_TEST(world.store.answered == 2U);
}

BOOST_AUTO_TEST_CASE(watch_notices_a_change_that_was_undone) {
  for (const std::string end : {"EXEC\n", "PING\nEXEC\n"}) {
    World world;
    const auto goes_through = [&](const std::string& meanwhile) {
      world.talk.ask("WATCH a\n");
      world.other.ask(meanwhile);
      return !world.talk.ask("MULTI\nSET b 1\n" + end).ends_with("*-1\r\n");
    };
    BOOST_TEST(!goes_through("SET a 1\nDEL a\n"));
    BOOST_TEST(goes_through("SET c 1\nDEL a c\nFLUSHALL\n"));
    world.other.ask("SET a 1\n");
    BOOST_TEST(!goes_through("SET a 2\nSET a 1\n"));
    BOOST_TEST(goes_through("SELECT 1\nSET a 2\nFLUSHDB\nSELECT 0\n"));
    BOOST_TEST(!goes_through("FLUSHDB\n"));
  }
}

BOOST_AUTO_TEST_CASE(cas_notices_a_change_that_was_undone_and_ignores_touch) {
  World world;
  Talk<MemcacheConversation> memcache{world.store, world.server};
  BOOST_TEST(memcache.ask("set a 0 0 1\r\nx\r\ntouch a 100\r\ngets a\r\n") ==
             "STORED\r\nTOUCHED\r\nVALUE a 0 1 2\r\nx\r\nEND\r\n");
  BOOST_TEST(memcache.ask("cas a 0 0 1 2\r\nx\r\ncas a 0 0 1 2\r\nx\r\n") ==
             "STORED\r\nEXISTS\r\n");
}

BOOST_AUTO_TEST_CASE(a_revision_comes_with_a_write_and_rises_across_a_delete) {
  World world;
  BOOST_TEST(world.talk.ask("MULTI\nSET a 1 NX\nREVISION a\nEXEC\n").ends_with("+OK\r\n:2\r\n"));
  BOOST_TEST(world.talk.ask("DEL a\nREVISION a\nSET a 1\nREVISION a\n") ==
             ":1\r\n:3\r\n+OK\r\n:4\r\n");
}

BOOST_AUTO_TEST_CASE(each_database_has_its_own_keys) {
  World world;
  const std::string marked = std::string{head_mark} + '\1' + 'a';
  world.talk.ask("SET a 0\nSET '' 0\n" + resp_request({"SET", marked, "0"}));
  BOOST_TEST(world.talk.ask("SELECT 1\nGET a\nSET a 1\nKEYS *\n") ==
             "+OK\r\n$-1\r\n+OK\r\n*1\r\n$1\r\na\r\n");
  BOOST_TEST(world.talk.ask("EVAL \"redis.call('select', 0) return redis.call('dbsize')\" 0\n"
                            "MULTI\nFLUSHDB\nSET b 1\nDBSIZE\nEXEC\n") ==
             ":3\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n+OK\r\n+OK\r\n:1\r\n");
  BOOST_TEST(
      world.other.ask("INFO keyspace\n")
          .ends_with("db0:keys=3,expires=0,avg_ttl=0\r\ndb1:keys=1,expires=0,avg_ttl=0\r\n\r\n"));
}

BOOST_AUTO_TEST_CASE(a_full_store_takes_what_does_not_make_it_larger) {
  World world;
  world.talk.ask("SET a 100\nHSET h a 1 b 2\nSET soon 1 PX 10\n");
  world.store.store.set_memory_max(world.store.store.used_bytes() - 1);
  BOOST_TEST(world.talk.ask("SET b 1\nGET a\n").starts_with("-OOM "));
  BOOST_TEST(world.talk.ask("EVAL \"redis.call('set', 'b', 1)\" 0\n").starts_with("-OOM "));
  BOOST_TEST(world.talk.ask("EXPIRE a 100\nDECR a\nHDEL h a\n") == ":1\r\n:99\r\n:1\r\n");
  world.store.now += 10;
  BOOST_TEST(world.talk.ask("SET b 1\n") == "+OK\r\n");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
