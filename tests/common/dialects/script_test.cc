#include "common/dialects/script.h"

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "tests/common/dialects/command_world.h"
#include "tests/common/dialects/lua_libraries.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_script)

namespace {

struct World {
  explicit World(bool late = false) : store(late) {}

  std::string eval(const std::string& script, const std::string& rest = "0") {
    std::string quoted;
    for (const char byte : script) {
      quoted += byte == '"' || byte == '\\' ? "\\" : "";
      quoted += byte;
    }
    return talk.ask("EVAL \"" + quoted + "\" " + rest + "\n");
  }

  Server server;
  WorldStore store;
  RespTalk talk{store, server};
};

/// After a write, the script meets the limit with these words.
void is_stopped(const std::string& script, const char* words) {
  World world;
  const std::string answer = world.eval("redis.call('set', 'a', 1) " + script).substr(0, 200);
  BOOST_TEST((answer.starts_with("-ERR ") && answer.contains(words)), script << ": " << answer);
  BOOST_TEST(world.store.store.size() == 0U, script);
  BOOST_TEST(world.eval("return 1") == ":1\r\n");
}

constexpr const char* release =
    "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";

}  // namespace

BOOST_AUTO_TEST_CASE(a_lock_is_released_by_who_holds_it) {
  for (const bool late : {false, true}) {
    World world{late};
    BOOST_TEST(world.talk.ask("SET lock me NX PX 1000\n") == "+OK\r\n");
    BOOST_TEST(world.eval(release, "1 lock other") == ":0\r\n");
    BOOST_TEST(world.eval(release, "1 lock me") == ":1\r\n");
    BOOST_TEST(world.eval(release, "1 lock me") == ":0\r\n");
  }
}

BOOST_AUTO_TEST_CASE(gsub_takes_its_count_as_an_int_on_every_processor) {
  World world;
  BOOST_TEST(world.eval("return (('aa'):gsub('a', 'b', math.huge))") == "$2\r\naa\r\n");
  BOOST_TEST(world.eval("return (('aa'):gsub('a', 'b', 2^32 + 1))") == "$2\r\nba\r\n");
}

BOOST_AUTO_TEST_CASE(scripts_are_known_by_their_hash) {
  World world;
  const std::string name = sha1_of("return 1");
  BOOST_TEST(name == "e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
  BOOST_TEST(world.talk.ask("EVALSHA " + name + " 0\n").starts_with("-NOSCRIPT"));
  BOOST_TEST(world.talk.ask("SCRIPT LOAD \"return 1\"\n") == "$40\r\n" + name + "\r\n");
  BOOST_TEST(world.talk.ask("EVALSHA " + name + " 0\n") == ":1\r\n");
  BOOST_TEST(world.talk.ask("SCRIPT EXISTS " + name + " x\n") == "*2\r\n:1\r\n:0\r\n");
  BOOST_TEST(world.talk.ask("SCRIPT FLUSH\nSCRIPT EXISTS " + name + "\n") == "+OK\r\n*1\r\n:0\r\n");
}

BOOST_AUTO_TEST_CASE(values_go_both_ways_as_redis_converts_them) {
  World world;
  BOOST_TEST(world.eval("return 3.99") == ":3\r\n");
  BOOST_TEST(world.eval("return 'a'") == "$1\r\na\r\n");
  BOOST_TEST(world.eval("return true") == ":1\r\n");
  BOOST_TEST(world.eval("return false") == "$-1\r\n");
  BOOST_TEST(world.eval("return {1, 'b', {2}, nil, 3}") == "*3\r\n:1\r\n$1\r\nb\r\n*1\r\n:2\r\n");
  BOOST_TEST(world.eval("return redis.status_reply('FINE')") == "+FINE\r\n");
  BOOST_TEST(world.eval("return redis.error_reply('ERR no')") == "-ERR no\r\n");
  BOOST_TEST(world.eval("return redis.call('get', 'none') == false") == ":1\r\n");
  BOOST_TEST(world.eval("return redis.call('set', 'a', 1)") == "+OK\r\n");
  BOOST_TEST(world.eval("return redis.call('mget', 'a', 'none')") == "*2\r\n$1\r\n1\r\n$-1\r\n");
  BOOST_TEST(world.eval("return {KEYS[1], ARGV[1]}", "1 k v") == "*2\r\n$1\r\nk\r\n$1\r\nv\r\n");
}

BOOST_AUTO_TEST_CASE(a_number_keeps_17_digits_in_a_command) {
  World world;
  world.eval("redis.call('set', 'a', 1700000000123456)");
  BOOST_TEST((world.store.store.get("a") == "1700000000123456"));
}

BOOST_AUTO_TEST_CASE(errors_are_told) {
  World world;
  BOOST_TEST(world.eval("return redis.call('incr')").starts_with("-ERR Wrong number of args"));
  BOOST_TEST(world.eval("return redis.pcall('incr')").starts_with("-ERR Wrong number"));
  BOOST_TEST(world.eval("return redis.call('auth', 'x')").contains("not allowed"));
  BOOST_TEST(world.eval("error('oh')").starts_with("-ERR "));
  BOOST_TEST(world.eval("not lua").starts_with("-ERR "));
  BOOST_TEST(world.eval("return 1", "2 a") ==
             "-ERR Number of keys can't be greater than number of args\r\n");
  BOOST_TEST(world.eval("return 1", "-1") == "-ERR Number of keys can't be negative\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_that_reads_what_is_not_known_yet_runs_again) {
  World world{true};
  world.store.store.put("a", "b");
  world.store.store.put("b", "c");
  BOOST_TEST(world.eval("local ok = redis.pcall('get', 'a') "
                        "redis.call('set', 'd', redis.call('get', redis.call('get', 'a')) .. 'x') "
                        "return ok") == "$1\r\nb\r\n");
  BOOST_TEST((world.store.store.get("d") == "cx"));
}

BOOST_AUTO_TEST_CASE(a_script_that_runs_again_draws_the_same_numbers_and_the_next_one_others) {
  World world{true};
  const std::string claim = "repeat until redis.call('setnx', math.random(1e9), 1) == 1 return 1";
  BOOST_TEST(world.eval(claim) == ":1\r\n");
  BOOST_TEST(world.store.store.size() == 1U);
  BOOST_TEST(world.eval("return math.random(1e9)") != world.eval("return math.random(1e9)"));
}

BOOST_AUTO_TEST_CASE(a_script_that_runs_again_sees_the_same_time) {
  World world{true};
  world.talk.send("EVAL \"redis.call('incr', redis.call('time')[1])\" 0\n");
  world.store.answer_next();
  world.store.now += 5000;
  world.talk.ask("");
  BOOST_TEST((world.store.store.get("1000") == "1"));
}

BOOST_AUTO_TEST_CASE(each_run_of_a_transaction_finds_the_same_scripts) {
  World world{true};
  const std::string by_name = "EVALSHA " + sha1_of("return 1") + " 0\n";
  BOOST_TEST(world.talk.ask("MULTI\n" + by_name + "SCRIPT LOAD 'return 1'\nGET a\nEXEC\n")
                 .contains("-NOSCRIPT"));
  BOOST_TEST(world.talk.ask("MULTI\n" + by_name + "SCRIPT FLUSH\nGET a\nEXEC\n")
                 .ends_with("*3\r\n:1\r\n+OK\r\n$-1\r\n"));
  BOOST_TEST(world.talk.ask(by_name).starts_with("-NOSCRIPT"));
}

BOOST_AUTO_TEST_CASE(garbage_does_not_use_up_the_memory_of_a_script) {
  World world;
  BOOST_TEST(world.eval("local s, t = string.rep('x', 1e6), {} for i = 1, 20 do t[i] = s .. i end "
                        "for i = 1, 100 do local _ = i .. s end return #t") == ":20\r\n");
}

BOOST_AUTO_TEST_CASE(pcall_does_not_keep_a_script_running_that_waits_for_a_key) {
  World world{true};
  BOOST_TEST(world.eval("repeat until pcall(redis.call, 'get', 'a') return 1") == ":1\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_that_raises_an_error_keeps_its_writes) {
  World world;
  BOOST_TEST(
      world.eval("redis.call('set', 'a', 1) error('oh')").starts_with("-ERR user_script:1: oh"));
  BOOST_TEST((world.store.store.get("a") == "1"));
}

BOOST_AUTO_TEST_CASE(a_read_only_script_writes_nothing) {
  World world;
  BOOST_TEST(world.talk.ask("EVAL_RO \"redis.call('set', 'a', 1)\" 0\n")
                 .starts_with("-ERR Write commands are not allowed"));
  BOOST_TEST(!world.store.store.get("a"));
}

BOOST_AUTO_TEST_CASE(a_script_with_too_many_steps_writes_nothing) {
  for (const char* const script :
       {"while true do end", "while true do pcall(function() while true do end end) end",
        "local function f() while true do end end xpcall(f, f)",
        "xpcall(error, function() while true do end end) return 1",
        "coroutine.resume(coroutine.create(function() while true do end end))",
        "table.insert({}, -2e9, 1)"}) {
    is_stopped(script, "takes too long");
  }
}

BOOST_AUTO_TEST_CASE(a_script_that_is_slow_in_few_steps_writes_nothing) {
  for (const char* const script :
       {"string.find(string.rep('x', 100000), '(.-)=(.-);')",
        "string.gsub(string.rep('(', 100000), '%b()', '')",
        "local s = string.rep('x', 1e6) for i = 1, 1e5 do local _ = s < s end",
        "local s, t = string.rep('x', 1e6), {} for i = 1, 1e4 do t[i] = s end table.sort(t)",
        "loadstring('return ' .. string.rep('x or ', 60000) .. '1')",
        "redis.call('set', 'b', ('x'):rep(1e6)) for i = 1, 1e5 do redis.call('strlen', 'b') end"}) {
    is_stopped(script, "takes too long");
  }
}

BOOST_AUTO_TEST_CASE(a_script_that_needs_too_much_memory_writes_nothing, *needs_lua_libraries()) {
  const std::string tree = "local t = {string.rep('x', 1e5)} for i = 1, 9 do t = {t, t, t, t} end ";
  for (const std::string& script : std::vector<std::string>{
           "pcall(string.rep, 'x', 1e8)",
           "local s = 'x' pcall(function() while true do s = s .. s end end)",
           "local s = string.rep('x', 1e6) for i = 1, 3000 do redis.call('set', i, s) end",
           tree + "return t", tree + "cjson.encode(t)", tree + "cmsgpack.pack(t)",
           "cjson.decode('[' .. string.rep('[],', 1e6) .. '1]')"}) {
    is_stopped(script, "32 MiB");
  }
}

BOOST_AUTO_TEST_CASE(nothing_in_a_script_overflows_the_stack, *needs_lua_libraries()) {
  is_stopped("string.find(string.rep('x', 4e5), string.rep('.?', 4e5))", "a pattern has at most");
  World world;
  BOOST_TEST(world.eval("local t = {} t[1] = t return t").contains("stack limit"));
  for (const char* const script :
       {"unpack({}, -2, 2^31 - 1)", "cmsgpack.unpack(string.rep(string.char(0x91), 1e5))",
        "cjson.decode_max_depth(1e9) cjson.decode(string.rep('[', 1e5))",
        "local function f() string.gsub('a', '.', f) end f()"}) {
    BOOST_TEST(world.eval(script).starts_with("-ERR "), script);
  }
  BOOST_TEST(world.eval("return bit.tohex(255, -2^31)") == "$8\r\n000000FF\r\n");
  BOOST_TEST(world.eval("return string.rep('', 2^31 - 1)") == "$0\r\n\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_leaves_nothing_to_the_next, *needs_lua_libraries()) {
  World world;
  const std::string look =
      "return {rawget(_G, 'x') or 0, math.x or 0, ('').x or 0, #KEYS, cjson.encode(1 / 3)}";
  const std::string before = world.eval(look);
  BOOST_TEST(before.starts_with("*5\r\n:0\r\n:0\r\n:0\r\n:0\r\n"));
  for (const char* const script :
       {"x = 1", "math.x = 1", "rawset(_G, 'x', 1)", "rawset(math, 'x', 1)", "KEYS[1] = 1",
        "getmetatable('').__index.x = 1", "getfenv(print or type).x = 1", "setfenv(0, {x = 1})",
        "setmetatable(math, {__index = {x = 1}})", "select(2, pairs(math)).x = 1",
        "cjson.encode_number_precision(2)"}) {
    world.eval(script);
    BOOST_TEST(world.eval(look) == before, script);
  }
}

BOOST_AUTO_TEST_CASE(a_script_reaches_no_file_and_loads_no_compiled_code) {
  World world;
  for (const std::string name :
       {"dofile", "loadfile", "load", "io", "os", "require", "package", "debug"}) {
    BOOST_TEST(world.eval("return rawget(_G, '" + name + "') == nil") == ":1\r\n", name);
  }
  BOOST_TEST(world.eval("return loadstring(string.dump(function() end)) == nil") == ":1\r\n");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
