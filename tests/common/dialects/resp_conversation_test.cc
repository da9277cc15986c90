#include "common/dialects/resp_conversation.h"

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_resp_conversation)

namespace {

struct World {
  explicit World(bool late = false) : store(late) {}

  Server server;
  WorldStore store;
  RespTalk talk{store, server};
};

/// Line ends as commas, so that answers are readable here.
std::string readable(std::string answer) {
  for (std::size_t at = 0; (at = answer.find("\r\n", at)) != std::string::npos;) {
    answer.replace(at, 2, ",");
  }
  return answer;
}

struct Step {
  std::string line;
  std::string answer;
};

/// The same with a store that answers at once, with one that answers late, and with one at hand.
void goes(const std::vector<Step>& steps) {
  for (const int way : {0, 1, 2}) {
    const bool late = way == 1;
    World world{late};
    world.store.is_near = way == 2;
    for (const Step& step : steps) {
      BOOST_TEST(
          readable(world.talk.ask(step.line + "\n")) == step.answer,
          step.line << (late ? ", late: " : ": ") << readable(World{}.talk.ask(step.line + "\n")));
    }
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(strings) {
  goes({{"GET a", "$-1,"},
        {"SET a 1", "+OK,"},
        {"get a", "$1,1,"},
        {"SETNX a 2", ":0,"},
        {"SETNX b 2", ":1,"},
        {"MGET a b c", "*3,$1,1,$1,2,$-1,"},
        {"GETSET a x", "$1,1,"},
        {"GETDEL a", "$1,x,"},
        {"GETDEL a", "$-1,"},
        {"MSET a 1 b 2", "+OK,"},
        {"MSET a 1 b", "-ERR wrong number of arguments for 'mset' command,"},
        {"MSETNX c 1 a 1", ":0,"},
        {"MSETNX c 1 d 1", ":1,"},
        {"APPEND c 23", ":3,"},
        {"STRLEN c", ":3,"},
        {"GETRANGE c 0 1", "$2,12,"},
        {"GETRANGE c -2 -1", "$2,23,"},
        {"GETRANGE c 5 9", "$0,,"},
        {"GETRANGE c -100 1", "$2,12,"},
        {"SETRANGE c 5 x", ":6,"},
        {"SETRANGE c -1 x", "-ERR offset is out of range,"},
        {"SETRANGE c 99999999 x", "-ERR string exceeds maximum allowed size (1048576 bytes),"}});
}

BOOST_AUTO_TEST_CASE(the_options_of_set) {
  goes({{"SET a 1 NX", "+OK,"},
        {"SET a 2 NX", "$-1,"},
        {"SET a 2 XX GET", "$1,1,"},
        {"SET b 2 XX", "$-1,"},
        {"SET b 2 GET", "$-1,"},
        {"SET a 3 EX 10", "+OK,"},
        {"TTL a", ":10,"},
        {"SET a 4 KEEPTTL", "+OK,"},
        {"PTTL a", ":10000,"},
        {"SET a 5", "+OK,"},
        {"TTL a", ":-1,"},
        {"SET a 5 PX 1500", "+OK,"},
        {"PTTL a", ":1500,"},
        {"SET a 5 PXAT 1000200", "+OK,"},
        {"PTTL a", ":200,"},
        {"SET a 5 EX 0", "-ERR invalid expire time in 'set' command,"},
        {"SET a 5 EX x", "-ERR value is not an integer or out of range,"},
        {"SET a 5 EX 1 PX 1", "-ERR syntax error,"},
        {"SET a 5 NX XX", "-ERR syntax error,"},
        {"SET a 5 EX", "-ERR syntax error,"},
        {"SET a 5 FOO", "-ERR syntax error,"},
        {"GETEX a PERSIST", "$1,5,"},
        {"TTL a", ":-1,"},
        {"SETEX a 5 x", "+OK,"},
        {"TTL a", ":5,"},
        {"PSETEX a -5 x", "-ERR invalid expire time in 'psetex' command,"}});
}

BOOST_AUTO_TEST_CASE(numbers) {
  goes({{"INCR n", ":1,"},
        {"INCRBY n 10", ":11,"},
        {"DECR n", ":10,"},
        {"DECRBY n 11", ":-1,"},
        {"SET n 9223372036854775807", "+OK,"},
        {"INCR n", "-ERR increment or decrement would overflow,"},
        {"SET n 01", "+OK,"},
        {"INCR n", "-ERR value is not an integer or out of range,"},
        {"SET f 10.5", "+OK,"},
        {"INCRBYFLOAT f 0.1", "$4,10.6,"},
        {"INCRBYFLOAT f -5", "$3,5.6,"},
        {"INCRBYFLOAT f x", "-ERR value is not a valid float,"},
        {"SET e 5.0e3", "+OK,"},
        {"INCRBYFLOAT e 200", "$4,5200,"},
        {"SET t 1 EX 100", "+OK,"},
        {"INCR t", ":2,"},
        {"TTL t", ":100,"}});
}

BOOST_AUTO_TEST_CASE(hashes) {
  goes({{"HSET h b 2 a 1", ":2,"},
        {"HSET h a 3 c 4", ":1,"},
        {"HSET h a", "-ERR wrong number of arguments for 'hset' command,"},
        {"HSET h a 1 b", "-ERR wrong number of arguments for 'hset' command,"},
        {"HMSET h c 5", "+OK,"},
        {"HSETNX h a 9", ":0,"},
        {"HSETNX h d \"\"", ":1,"},
        {"HGET h a", "$1,3,"},
        {"HGET h x", "$-1,"},
        {"HGET x a", "$-1,"},
        {"HMGET h a x b", "*3,$1,3,$-1,$1,2,"},
        {"HGETALL h", "*8,$1,a,$1,3,$1,b,$1,2,$1,c,$1,5,$1,d,$0,,"},
        {"HGETALL x", "*0,"},
        {"HKEYS h", "*4,$1,a,$1,b,$1,c,$1,d,"},
        {"HVALS h", "*4,$1,3,$1,2,$1,5,$0,,"},
        {"HLEN h", ":4,"},
        {"HEXISTS h a", ":1,"},
        {"HEXISTS h x", ":0,"},
        {"HSTRLEN h a", ":1,"},
        {"HSCAN h 0 MATCH [ab] COUNT 1", "*2,$1,0,*4,$1,a,$1,3,$1,b,$1,2,"},
        {"HSCAN h 0 TYPE hash", "-ERR syntax error,"},
        {"HSCAN h x", "-ERR invalid cursor,"},
        {"HINCRBY h n 5", ":5,"},
        {"HINCRBY h n -7", ":-2,"},
        {"HINCRBY h d 1", "-ERR hash value is not an integer,"},
        {"HINCRBY h n x", "-ERR value is not an integer or out of range,"},
        {"HINCRBY h n -9223372036854775807", "-ERR increment or decrement would overflow,"},
        {"HINCRBYFLOAT h n 2.5", "$3,0.5,"},
        {"HINCRBYFLOAT h d 1", "-ERR hash value is not a float,"},
        {"HINCRBYFLOAT h n x", "-ERR value is not a valid float,"},
        {"HDEL h x n n", ":1,"},
        {"HDEL h a b c d", ":4,"},
        {"EXISTS h", ":0,"},
        {"HDEL h a", ":0,"}});
}

BOOST_AUTO_TEST_CASE(each_kind_of_value_has_its_own_commands) {
  const std::string wrong = "-WRONGTYPE Operation against a key holding the wrong kind of value,";
  goes({{"HSET h a 1", ":1,"},
        {"SET s 1", "+OK,"},
        {"GET h", wrong},
        {"INCR h", wrong},
        {"APPEND h x", wrong},
        {"SET h 1 GET", wrong},
        {"HGET s a", wrong},
        {"HSET s a 1", wrong},
        {"MGET s h", "*2,$1,1,$-1,"},
        {"TYPE h", "+hash,"},
        {"SCAN 0 TYPE hash", "*2,$1,0,*1,$1,h,"},
        {"SCAN 0 TYPE String", "*2,$1,0,*1,$1,s,"},
        {"SCAN 0 TYPE list", "*2,$1,0,*0,"},
        {"EXPIRE h 100", ":1,"},
        {"HSET h b 2", ":1,"},
        {"TTL h", ":100,"},
        {"RENAME h g", "+OK,"},
        {"PERSIST g", ":1,"},
        {"HGETALL g", "*4,$1,a,$1,1,$1,b,$1,2,"},
        {"EVAL \"return redis.call('hget', KEYS[1], 'b')\" 1 g", "$1,2,"},
        {"MULTI", "+OK,"},
        {"HINCRBY g b 1", "+QUEUED,"},
        {"INCR g", "+QUEUED,"},
        {"EXEC", "*2,:3," + wrong},
        {"SET g x", "+OK,"},
        {"GET g", "$1,x,"}});
}

BOOST_AUTO_TEST_CASE(equal_hashes_have_equal_bytes) {
  World world;
  world.talk.ask("HSET a x 1 y 2\nHSET b y 0 z 3\nHSET b x 1 y 2\nHDEL b z\n");
  BOOST_TEST((world.store.store.get("a") == world.store.store.get("b")));
}

BOOST_AUTO_TEST_CASE(keys_and_their_expiry) {
  goes({{"EXISTS a", ":0,"},
        {"SET a 1", "+OK,"},
        {"EXISTS a a b", ":2,"},
        {"TYPE a", "+string,"},
        {"TYPE b", "+none,"},
        {"TTL b", ":-2,"},
        {"EXPIRE b 5", ":0,"},
        {"EXPIRE a 5 XX", ":0,"},
        {"EXPIRE a 5", ":1,"},
        {"EXPIRE a 3 GT", ":0,"},
        {"EXPIRE a 3 LT", ":1,"},
        {"EXPIRE a 3 NX", ":0,"},
        {"EXPIRE a 3 NX LT",
         "-ERR NX and XX, GT or LT options at the same time are not compatible,"},
        {"PERSIST a", ":1,"},
        {"PERSIST a", ":0,"},
        {"PEXPIREAT a 1000500", ":1,"},
        {"PEXPIRETIME a", ":1000500,"},
        {"RENAME a b", "+OK,"},
        {"PTTL b", ":500,"},
        {"RENAME a b", "-ERR no such key,"},
        {"SET a 1", "+OK,"},
        {"RENAMENX a b", ":0,"},
        {"DEL a b c", ":2,"},
        {"SET a 1", "+OK,"},
        {"EXPIRE a -1", ":1,"},
        {"EXISTS a", ":0,"},
        {"DBSIZE", ":0,"}});
}

BOOST_AUTO_TEST_CASE(what_is_over_is_gone_for_all_who_come_after) {
  for (const bool late : {false, true}) {
    World world{late};
    RespTalk other{world.store, world.server};
    for (const std::string reads :
         {"GET a\n", "MGET a\n", "STRLEN a\n", "EXISTS a\n", "DBSIZE\n"}) {
      BOOST_TEST(other.ask("SET a 1 PX 100\nGET a\n") == "+OK\r\n$1\r\n1\r\n");
      world.store.now += 100;
      const std::string absent = world.talk.ask(reads);
      BOOST_TEST((absent == "$-1\r\n" || absent == "*1\r\n$-1\r\n" || absent == ":0\r\n"));
      world.store.now -= 50;  // the clock is set back
      BOOST_TEST(other.ask("GET a\n") == "$-1\r\n");
      world.store.now += 50;
    }
    BOOST_TEST(world.store.store.size() == 0U);
  }
}

BOOST_AUTO_TEST_CASE(walks_give_all_keys) {
  for (const bool late : {false, true}) {
    World world{late};
    for (int i = 0; i < 3'000; ++i) {
      world.store.store.put("k" + std::to_string(i), "v");
    }
    BOOST_TEST(world.talk.ask("DBSIZE\n") == ":3000\r\n");
    BOOST_TEST(world.talk.ask("KEYS k299?\n").starts_with("*10\r\n"));
    BOOST_TEST(world.talk.ask("RANDOMKEY\n").starts_with("$"));
    BOOST_TEST(world.talk.ask("SCAN x\n") == "-ERR invalid cursor\r\n");
    BOOST_TEST(world.talk.ask("SCAN 0 COUNT 0\n") == "-ERR syntax error\r\n");
    BOOST_TEST(world.talk.ask("SCAN 0 COUNT 5\n").contains("*5\r\n"));
    BOOST_TEST(world.talk.ask("SCAN 0 MATCH x*\n").contains("*0\r\n"));
    BOOST_TEST(world.talk.ask("FLUSHDB\n") == "+OK\r\n");
    BOOST_TEST(world.store.store.size() == 0U);
    BOOST_TEST(world.talk.ask("RANDOMKEY\n") == "$-1\r\n");
    BOOST_TEST(world.talk.ask("SCAN 0\n") == "*2\r\n$1\r\n0\r\n*0\r\n");
  }
}

BOOST_AUTO_TEST_CASE(what_stands_between_multi_and_exec_happens_together) {
  goes({{"MULTI", "+OK,"},
        {"MULTI", "-ERR MULTI calls can not be nested,"},
        {"SET a 1", "+QUEUED,"},
        {"INCR a", "+QUEUED,"},
        {"GET a", "+QUEUED,"},
        {"EXEC", "*3,+OK,:2,$1,2,"},
        {"EXEC", "-ERR EXEC without MULTI,"},
        {"MULTI", "+OK,"},
        {"SET a 5", "+QUEUED,"},
        {"DISCARD", "+OK,"},
        {"GET a", "$1,2,"},
        {"MULTI", "+OK,"},
        {"FOO", "-ERR unknown command 'FOO', with args beginning with: ,"},
        {"SET a 5", "+QUEUED,"},
        {"EXEC", "-EXECABORT Transaction discarded because of previous errors.,"},
        {"GET a", "$1,2,"},
        {"MULTI", "+OK,"},
        {"SET s x", "+QUEUED,"},
        {"INCR s", "+QUEUED,"},
        {"SET b 1", "+QUEUED,"},
        {"EXEC", "*3,+OK,-ERR value is not an integer or out of range,+OK,"},
        {"EXISTS s b", ":2,"}});
}

BOOST_AUTO_TEST_CASE(lists_and_counts_of_keys_show_the_changes_of_their_transaction) {
  goes({{"MSET a 1 b 1", "+OK,"},
        {"MULTI\nDEL a b\nSET c 1\nKEYS *\nSCAN 0\nDBSIZE\nRANDOMKEY\nEXEC",
         "+OK,+QUEUED,+QUEUED,+QUEUED,+QUEUED,+QUEUED,+QUEUED,"
         "*6,:2,+OK,*1,$1,c,*2,$1,0,*1,$1,c,:1,$1,c,"}});
}

BOOST_AUTO_TEST_CASE(a_key_stays_in_its_page_of_a_scan_when_the_same_transaction_writes_it) {
  World world;
  std::string set_all = "MSET";
  for (int i = 0; i < 30; ++i) {
    set_all += " k" + std::to_string(i) + " v";
  }
  const std::string first_page = world.talk.ask(set_all + "\nSCAN 0 COUNT 10\n");
  const std::size_t cursor = first_page.find('\n', first_page.find('$')) + 1;
  const std::string next = first_page.substr(cursor, first_page.find('\r', cursor) - cursor);
  BOOST_REQUIRE(next != "0");
  for (const std::string& scan :
       {std::string{"SCAN 0 COUNT 10\n"}, "SCAN " + next + " COUNT 10\n"}) {
    const std::string page = world.talk.ask(scan);
    world.talk.ask("MULTI\n" + set_all + "\n");
    BOOST_TEST(world.talk.ask(scan + "EXEC\n").ends_with(page));
  }
}

BOOST_AUTO_TEST_CASE(a_pipeline_lists_keys_as_single_commands_do) {
  const std::string pipeline = "MSET a 1 b 1 c 1 d 1 e 1\nSCAN 0 COUNT 2\nSET f 1\nKEYS *\n";
  BOOST_TEST(World{true}.talk.ask(pipeline) == World{false}.talk.ask(pipeline));
}

BOOST_AUTO_TEST_CASE(a_flush_changes_the_revisions_of_its_keys_alone) {
  World late{true};
  late.talk.ask("SET a 1\n");
  const std::string behind_it = late.talk.ask("FLUSHDB\nREVISION a\nREVISION b\n");
  BOOST_TEST(behind_it == "+OK\r\n" + late.talk.ask("REVISION a\nREVISION b\n"));
  BOOST_TEST(
      late.talk.ask("MULTI\nSELECT 1\nFLUSHDB\nSELECT 0\nREVISION b\nEXEC\n").ends_with(":1\r\n"));
}

BOOST_AUTO_TEST_CASE(a_flush_of_an_empty_database_makes_no_room) {
  World world;
  world.talk.ask("SET a 1\n");
  world.store.store.set_memory_max(1);
  const std::string flush_and_set = "MULTI\nFLUSHDB\nSET b 1\nEXEC\n";
  BOOST_TEST(world.talk.ask("SELECT 1\n" + flush_and_set).contains("-OOM"));
  BOOST_TEST(world.talk.ask("SELECT 0\n" + flush_and_set).ends_with("*2\r\n+OK\r\n+OK\r\n"));
}

BOOST_AUTO_TEST_CASE(the_names_of_a_hash_come_however_long_its_values_are) {
  World world;
  for (int i = 0; i < 33; ++i) {
    world.talk.ask(
        resp_request({"HSET", "h", std::to_string(i), std::string(value_bytes_max, 'v')}));
  }
  BOOST_TEST(world.talk.ask("HKEYS h\n").starts_with("*33\r\n"));
}

BOOST_AUTO_TEST_CASE(exec_does_nothing_if_a_watched_key_was_changed) {
  for (const bool late : {false, true}) {
    World world{late};
    RespTalk other{world.store, world.server};
    BOOST_TEST(world.talk.ask("WATCH a\nMULTI\nSET b 1\n") == "+OK\r\n+OK\r\n+QUEUED\r\n");
    BOOST_TEST(other.ask("SET a 1\n") == "+OK\r\n");
    BOOST_TEST(world.talk.ask("EXEC\nGET b\n") == "*-1\r\n$-1\r\n");
    BOOST_TEST(world.talk.ask("WATCH a\nMULTI\nSET b 1\nEXEC\n") ==
               "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
    BOOST_TEST(world.talk.ask("WATCH a\n") == "+OK\r\n");
    BOOST_TEST(other.ask("SET a 2\n") == "+OK\r\n");
    BOOST_TEST(world.talk.ask("UNWATCH\nMULTI\nGET a\nEXEC\n") ==
               "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n$1\r\n2\r\n");
  }
}

BOOST_AUTO_TEST_CASE(answers_come_in_the_order_of_their_requests) {
  World world{true};
  BOOST_TEST(world.talk.ask("SET a 1\nSET b 2\nGET a\nGET b\nINCR a\nGET a\nPING\n") ==
             "+OK\r\n+OK\r\n$1\r\n1\r\n$1\r\n2\r\n:2\r\n$1\r\n2\r\n+PONG\r\n");
}

BOOST_AUTO_TEST_CASE(the_shortcut_to_a_near_store_changes_no_answer_however_requests_are_cut) {
  const std::string requests =
      "*2\r\n$3\r\nGET\r\n$1\r\na\r\n*3\r\n$3\r\nset\r\n$1\r\na\r\n$4\r\n1\r\n2\r\n"
      "*2\r\n$3\r\nGeT\r\n$1\r\na\r\n*2\r\n$4\r\nINCR\r\n$1\r\nn\r\nGET n\r\n"
      "*5\r\n$3\r\nSET\r\n$1\r\ne\r\n$1\r\nv\r\n$2\r\nEX\r\n$1\r\n9\r\n"
      "*2\r\n$3\r\nGET\r\n$1\r\ne\r\n*2\r\n$3\r\nGET\r\n$0\r\n\r\n"
      "*1\r\n$5\r\nMULTI\r\n*2\r\n$3\r\nGET\r\n$1\r\nn\r\n*1\r\n$4\r\nEXEC\r\n"
      "*3\r\n$3\r\nSET\r\n$1\r\nh\r\n$9\r\n" +
      std::string{head_mark} + "x\r\n*2\r\n$3\r\nGET\r\n$1\r\nh\r\n";
  const std::string expected = answers_to<World>(requests, requests.size(), false);
  BOOST_TEST(expected.starts_with("$-1\r\n+OK\r\n$4\r\n1\r\n2\r\n:1\r\n$1\r\n1\r\n+OK\r\n"));
  for (std::size_t step = 1; step <= requests.size(); ++step) {
    BOOST_TEST(answers_to<World>(requests, step, true) == expected);
  }
}

/// Sets, gets and what takes the long way between them: some keys have an end.
BOOST_AUTO_TEST_CASE(requests_that_are_read_ahead_see_what_those_before_them_wrote) {
  std::string requests;
  Random random{7};
  for (int i = 0; i < 20'000; ++i) {
    const std::string key = std::to_string(random.below(i < 10'000 ? 20 : 5'000));
    const std::string head = "$" + std::to_string(key.size()) + "\r\n" + key + "\r\n";
    if (random.chance(0.02)) {
      requests += "SET " + key + " x EX 100\r\n";
    } else if (random.chance(0.5)) {
      requests += "*3\r\n$3\r\nSET\r\n" + head + "$5\r\n" + std::to_string(10'000 + i) + "\r\n";
    } else {
      requests += "*2\r\n$3\r\nGET\r\n" + head;
    }
  }
  const std::string expected = answers_to<World>(requests, requests.size(), false);
  BOOST_TEST((answers_to<World>(requests, requests.size(), true) == expected));
  BOOST_TEST((answers_to<World>(requests, 1'000, true) == expected));
}

BOOST_AUTO_TEST_CASE(a_malformed_request_stays_one_while_others_are_under_way) {
  World world{true};
  BOOST_TEST(world.talk.ask("SET a 1\r\n*1\r\n\r\n$8\r\nFLUSHALL\r\n") ==
             "+OK\r\n-ERR Protocol error: expected '$', got something else\r\n");
}

BOOST_AUTO_TEST_CASE(what_could_not_be_done_is_told_with_its_reason) {
  World world{true};
  world.store.refusal = {.status = Status::unavailable, .why = "no leader"};
  BOOST_TEST(world.talk.ask("SET a 1\n") == "-CLUSTERDOWN not done: no leader\r\n");
  BOOST_TEST(world.talk.ask("INCR a\n") == "-CLUSTERDOWN not done: no leader\r\n");
  world.store.refusal = {.status = Status::unknown, .why = "no answer"};
  BOOST_TEST(world.talk.ask("GETSET a 1\n") ==
             "-UNKNOWN it may have been done or not: no answer\r\n");
  world.store.refusal = {};
  BOOST_TEST(world.talk.ask("MULTI\nSET a 1\n") == "+OK\r\n+QUEUED\r\n");
  world.store.refusal = {.status = Status::unavailable, .why = "no leader"};
  BOOST_TEST(world.talk.ask("EXEC\n") == "-CLUSTERDOWN not done: no leader\r\n");
  BOOST_TEST(world.talk.ask("EXEC\n") == "-ERR EXEC without MULTI\r\n");
}

BOOST_AUTO_TEST_CASE(what_cannot_be_stored_is_an_error) {
  World world;
  const std::string key(key_bytes_max + 1, 'k');
  BOOST_TEST(world.talk.ask("SET " + key + " 1\n").starts_with("-ERR key: up to 4096 bytes"));
  BOOST_TEST(world.talk.ask("SET \"a b\\x00\" 1\nGET \"a b\\x00\"\n") == "+OK\r\n$1\r\n1\r\n");
}

BOOST_AUTO_TEST_CASE(what_is_no_request_ends_the_conversation) {
  World world;
  BOOST_TEST(world.talk.ask("PING\n*x\r\nPING\n") ==
             "+PONG\r\n-ERR Protocol error: invalid multibulk length\r\n");
  BOOST_TEST((world.talk.state == Conversation::State::finished));
  World other;
  BOOST_TEST(other.talk.ask("POST / HTTP/1.1\r\nHost: a\r\n\r\nFLUSHALL\r\n").empty());
  BOOST_TEST((other.talk.state == Conversation::State::finished));
  BOOST_TEST(other.talk.malformed_requests == 1);
}

BOOST_AUTO_TEST_CASE(clients_greet_and_are_greeted) {
  World world;
  BOOST_TEST(world.talk.ask("HELLO 3\n").starts_with("%7\r\n$6\r\nserver\r\n$5\r\nredis\r\n"));
  BOOST_TEST(world.talk.ask("GET a\n") == "_\r\n");
  BOOST_TEST(world.talk.ask("HELLO 4\n") == "-NOPROTO unsupported protocol version\r\n");
  BOOST_TEST(world.talk.ask("CLIENT SETNAME me\nCLIENT GETNAME\n") == "+OK\r\n$2\r\nme\r\n");
  BOOST_TEST(world.talk.ask("SELECT 15\nSELECT 16\n") ==
             "+OK\r\n-ERR DB index is out of range\r\n");
  BOOST_TEST(world.talk.ask("INFO\n").contains("redis_version:7.0.15\r\n"));
  BOOST_TEST(world.talk.ask("QUIT\nPING\n") == "+OK\r\n");
  BOOST_TEST((world.talk.state == Conversation::State::finished));
}

BOOST_AUTO_TEST_CASE(who_has_not_given_the_password_may_do_nothing) {
  World world;
  world.server.password = "secret";
  RespTalk talk{world.store, world.server};
  BOOST_TEST(talk.ask("GET a\n") == "-NOAUTH Authentication required.\r\n");
  BOOST_TEST(talk.ask("MULTI\n") == "-NOAUTH Authentication required.\r\n");
  BOOST_TEST(talk.ask("HELLO 3\n").starts_with("-NOAUTH"));
  BOOST_TEST(talk.ask("AUTH wrong\n").starts_with("-WRONGPASS"));
  BOOST_TEST(talk.ask("AUTH default secret\nGET a\n") == "+OK\r\n$-1\r\n");
  BOOST_TEST(talk.ask("RESET\nGET a\n") == "+RESET\r\n-NOAUTH Authentication required.\r\n");
  BOOST_TEST(talk.ask("HELLO 3 AUTH default secret\n").starts_with("%7"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
