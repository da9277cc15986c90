#include "common/dialects/lua/lua_work.h"

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/dialects/command_table.h"
#include "common/store/store.h"
#include "tests/common/dialects/lua_libraries.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_lua_work)

namespace {

/// A hundredth of a script's budget.
constexpr std::uint64_t little_work = commands::Budget::front_door_work_max / 100;

/// Its answer or its refusal, if so many units are left.
std::string eval_with(std::uint64_t work_left, const std::string& script) {
  Store store;
  commands::Budget budget = commands::Budget::of_front_door();
  budget.spend(commands::Budget::front_door_work_max - work_left);
  commands::Workspace items{store, store.basis(), commands::Workspace::Location::door};
  items.begin(budget);
  Bytes answer;
  wire::RespWriter out{answer};
  const std::vector<ByteView> words{"eval", script, "0"};
  Client client;
  const Server server;
  DoorCall door{{words, items, out}, client, server};
  call(door);
  return items.end() ? answer : budget.refusal();
}

/// After `start`, which is cheap, it does `step` 3,000 times.
void is_counted(const std::string& start, const std::string& step) {
  const auto script = [&](const char* times) {
    return start + " for i = 1, " + times + " do " + step + " end return 1";
  };
  BOOST_TEST(eval_with(little_work, script("1")) == ":1\r\n", step << " once");
  const std::string answer = eval_with(little_work, script("3000"));
  BOOST_TEST(answer.starts_with("the request takes too long"), step << ": " << answer);
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_step_pays_for_the_long_strings_that_it_reads) {
  for (const char* const step : {"local _ = s < s", "local _ = s <= s .. 'x'", "local _ = s .. 1",
                                 "local _ = s + 1", "local _ = -s", "for j = s, 0 do end"}) {
    is_counted("local s = ('0'):rep(2e5)", step);
  }
  is_counted("local s = ('\\0'):rep(1e4)", "local _ = s < s");
  is_counted("", "local _ = i + '" + std::string(20'000, '0') + "'");
}

BOOST_AUTO_TEST_CASE(a_function_pays_for_the_long_strings_that_it_reads, *needs_lua_libraries()) {
  for (const char* const step : {"s:upper()",
                                 "s:reverse()",
                                 "s:sub(1)",
                                 "s:rep(1)",
                                 "s:find('xy', 1, true)",
                                 "s:gsub('^', '')",
                                 "s:match('^0*')",
                                 "('x'):find(s)",
                                 "('%q'):format(s)",
                                 "tonumber(s)",
                                 "math.floor(s)",
                                 "('x'):sub(s)",
                                 "table.concat({s})",
                                 "pcall(error, s)",
                                 "pcall(assert, false, s)",
                                 "redis.sha1hex(s)",
                                 "redis.error_reply(s)",
                                 "redis.call('echo', s)",
                                 "cjson.encode(s)",
                                 "cjson.decode(s)",
                                 "cmsgpack.pack(s)",
                                 "loadstring('--' .. s:sub(1, 1000))"}) {
    is_counted("local s = ('0'):rep(2e5)", step);
  }
}

BOOST_AUTO_TEST_CASE(a_function_pays_for_the_elements_that_it_visits, *needs_lua_libraries()) {
  for (const char* const step : {"table.concat(t)", "table.sort(t)", "table.maxn(t)", "unpack(t)",
                                 "table.insert(t, 1, table.remove(t, 1))", "cjson.encode(t)",
                                 "cmsgpack.pack(t)", "collectgarbage()"}) {
    is_counted("local t = {} for i = 1, 4000 do t[i] = i end", step);
  }
  is_counted(
      "local function f(...) for i = 1, 100 do local _ = ... end end local s = ('x'):rep(99)",
      "f(s:byte(1, -1))");
}

BOOST_AUTO_TEST_CASE(empty_slots_and_long_chains_are_not_free, *needs_lua_libraries()) {
  const std::string emptied =
      "local t = {} for i = 1, 8000 do t[-i] = i end for i = 1, 8000 do t[-i] = nil end";
  for (const char* const step : {"next(t)", "cjson.encode(t)", "cmsgpack.pack(t)"}) {
    is_counted(emptied, step);
  }
  is_counted("local t = {}", "t[2^52 + i * 2^32 - i] = 1");                   // keys with one hash
  is_counted("local t, s = {}, ('x'):rep(999)", "t[i] = s .. 1e4 + i .. s");  // strings with one
  is_counted("local t = {} for i = 1, 4095 do t[i + 0.5] = i end", "t[-i] = 1 t[-i] = nil");
  is_counted("local t = {} for i = 1, 90 do t = setmetatable({}, {__index = t}) end",
             "for j = 1, 20 do local _ = t.x end");
}

BOOST_AUTO_TEST_CASE(a_script_does_not_pay_for_what_it_only_holds) {
  for (const char* const step :
       {"s:byte(i)", "s:sub(i, i + 9)", "s:find('0', i)", "local _ = #s < i", "local _ = s < 'a'",
        "local _ = s == s", "t[i] = s", "assert(type(s))"}) {
    const std::string script =
        std::string{"local s, t = ('0'):rep(1e6), {} for i = 1, 3000 do "} + step + " end return 1";
    BOOST_TEST(eval_with(little_work, script) == ":1\r\n", step);
  }
}

BOOST_AUTO_TEST_CASE(a_script_cannot_make_the_collector_run_all_the_time) {
  BOOST_TEST(eval_with(little_work,
                       "collectgarbage('setpause', 0) return collectgarbage('setpause', 0)") ==
             ":" + std::to_string(LUAI_GCPAUSE) + "\r\n");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
