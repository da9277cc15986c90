// The table `redis` of scripts, and their random numbers.
#include <array>
#include <charconv>
#include <cmath>
#include <type_traits>

#include "common/dialects/lua/lua_context.h"
#include "common/dialects/lua/lua_values.h"
#include "common/dialects/script.h"

namespace kv::dialects {
namespace {

/// Pushes {err=text}, as a command's error.
int push_error(lua_State* lua, ByteView text) {
  push_named(lua, "err", text);
  return 1;
}

int raise_error(lua_State* lua, ByteView text) {
  push_error(lua, text);
  return lua_error(lua);
}

// --- commands ------------------------------------------------------------------------------------

/// Lua's own conversion keeps 14 digits, which is too few for a time in microseconds.
void turn_number_into_text(lua_State* lua, int index) {
  constexpr int digits = 17;
  std::array<char, 32> text{};
  const auto written = std::to_chars(text.data(), text.data() + text.size(),
                                     lua_tonumber(lua, index), std::chars_format::general, digits);
  push_string(lua, {text.data(), written.ptr});
  spend(lua, work_of_a_conversion / 2);
  lua_replace(lua, index);
}

/// Returns the error; null if there is none.
const char* read_arguments(lua_State* lua, std::vector<ByteView>& words) {
  words.clear();
  for (int i = 1; i <= lua_gettop(lua); ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) {
      turn_number_into_text(lua, i);
    } else if (lua_type(lua, i) != LUA_TSTRING) {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
    words.push_back(string_at(lua, i));
    spend(lua, words.back().size() / string_bytes_in_work);
  }
  return words.empty() ? "ERR Please specify at least one argument for this redis lib call"
                       : nullptr;
}

/// Why a script can't call this; null if it can. The text may be in the buffer of `context`.
const char* refusal_in_script(LuaContext& context) {
  const commands::CommandInfo* const command = command_of(context.words);
  if (command == nullptr) {
    context.buffer = unknown_in_script_error(context.words);
    return context.buffer.c_str();
  }
  if (!commands::takes(*command, context.words.size())) {
    return "ERR Wrong number of args calling Redis command from script";
  }
  if (command->access == commands::Access::connection ||
      command->access == commands::Access::script || command->name == "revision") {
    return "ERR This Redis command is not allowed from script";
  }
  if (command->access == commands::Access::writes && !context.may_write) {
    return "ERR Write commands are not allowed from read-only scripts.";
  }
  return nullptr;
}

/// Pushes the command's answer. Returns whether it is an error.
bool call_command(lua_State* lua) {
  constexpr std::size_t work_of_finding_a_command = 32;
  spend(lua, work_of_finding_a_command);
  LuaContext& context = context_of(lua);
  const char* refusal = read_arguments(lua, context.words);
  refusal = refusal != nullptr ? refusal : refusal_in_script(context);
  if (refusal != nullptr) {
    push_error(lua, refusal);
    return true;
  }
  context.buffer.clear();
  wire::RespWriter out{context.buffer, context.version};
  DoorCall inner{
      {context.words, context.call->items, out}, context.call->client, context.call->server};
  static_assert(std::is_trivially_destructible_v<wire::RespWriter> &&
                std::is_trivially_destructible_v<DoorCall>);
  call(inner);
  context.budget().spend(context.buffer.size() / string_bytes_in_work);
  raise_if_stopped(lua);
  ByteView answer = context.buffer;
  return push_answer(lua, answer);
}

int redis_call(lua_State* lua) {
  return call_command(lua) ? lua_error(lua) : 1;
}

int redis_pcall(lua_State* lua) {
  call_command(lua);
  return 1;
}

int redis_setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    return raise_error(lua, "ERR redis.setresp() requires one argument.");
  }
  const lua_Integer version = lua_tointeger(lua, 1);
  if (version != 2 && version != 3) {
    return raise_error(lua, "ERR RESP version must be 2 or 3.");
  }
  context_of(lua).version = static_cast<int>(version);
  return 0;
}

// --- small things --------------------------------------------------------------------------------

constexpr const char* argument_error = "ERR wrong number or type of arguments";

bool has_one_string(lua_State* lua) {
  return lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING;
}

/// A text of one word gets the code ERR.
int redis_error_reply(lua_State* lua) {
  if (!has_one_string(lua)) {
    return push_error(lua, argument_error);
  }
  ByteView text = string_at(lua, 1);
  spend(lua, text.size());
  text.remove_prefix(text.starts_with('-') ? 1 : 0);
  push_string(lua, text.contains(' ') ? "" : "ERR ");
  push_string(lua, text.substr(0, text.find_last_not_of("\r\n") + 1));
  lua_concat(lua, 2);
  return push_error(lua, string_at(lua, -1));
}

int redis_status_reply(lua_State* lua) {
  if (!has_one_string(lua)) {
    return push_error(lua, argument_error);
  }
  push_named(lua, "ok", string_at(lua, 1));
  return 1;
}

int redis_sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    return raise_error(lua, "ERR wrong number of arguments");
  }
  const ByteView text = string_at(lua, 1);
  constexpr std::size_t work_of_a_digest = 64;
  spend(lua, work_of_a_digest + text.size() / 8);
  Bytes& name = context_of(lua).buffer;
  name = sha1_of(text);
  push_string(lua, name);
  return 1;
}

constexpr std::array<const char*, 4> log_levels{"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE",
                                                "LOG_WARNING"};

/// As a Redis whose log level is above all of these: it checks the arguments, and writes nothing.
int redis_log(lua_State* lua) {
  if (lua_gettop(lua) < 2) {
    return raise_error(lua, "ERR redis.log() requires two arguments or more.");
  }
  if (lua_isnumber(lua, 1) == 0) {
    return raise_error(lua, "ERR First argument must be a number (log level).");
  }
  const lua_Integer level = lua_tointeger(lua, 1);
  return level >= 0 && level < std::ssize(log_levels)
             ? 0
             : raise_error(lua, "ERR Invalid debug level.");
}

constexpr int replicates_to_all = 3;

int redis_set_repl(lua_State* lua) {
  const bool is_all = lua_gettop(lua) == 1 && lua_tointeger(lua, 1) == replicates_to_all;
  return is_all ? 0
                : raise_error(
                      lua,
                      "ERR Invalid replication flags: every write goes to all replicas (REPL_ALL)");
}

int redis_replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

void set_number(lua_State* lua, const char* name, lua_Integer number) {
  lua_pushinteger(lua, number);
  lua_setfield(lua, -2, name);
}

// --- random numbers ------------------------------------------------------------------------------

// POSIX's lrand48(), as in Redis. A script that runs again gets the same numbers, and so names the
// same keys.
constexpr std::uint64_t random_state_mask = (std::uint64_t{1} << 48) - 1;

/// At least 0, and below 1.
lua_Number next_fraction(LuaContext& context) {
  constexpr std::uint64_t most = INT32_MAX;
  const std::uint64_t before = context.random ? *context.random : context.call->items.random();
  const std::uint64_t state = (before * 0x5deece66d + 0xb) & random_state_mask;
  context.random = state;
  return static_cast<lua_Number>((state >> 17) % most) / static_cast<lua_Number>(most);
}

int math_random(lua_State* lua) {
  const lua_Number fraction = next_fraction(context_of(lua));
  const int arguments = lua_gettop(lua);
  if (arguments == 0) {
    lua_pushnumber(lua, fraction);
    return 1;
  }
  if (arguments > 2) {
    return luaL_error(lua, "wrong number of arguments");
  }
  const lua_Number low = arguments == 1 ? 1 : luaL_checkint(lua, 1);
  const lua_Number high = luaL_checkint(lua, arguments);
  luaL_argcheck(lua, low <= high, arguments, "interval is empty");
  lua_pushnumber(lua, std::floor(fraction * (high - low + 1)) + low);
  return 1;
}

int math_randomseed(lua_State* lua) {
  const auto seed = static_cast<std::uint32_t>(luaL_checkint(lua, 1));
  context_of(lua).random = std::uint64_t{seed} << 16 | 0x330e;
  return 0;
}

}  // namespace

void add_redis_functions(lua_State* lua) {
  constexpr luaL_Reg functions[] = {
      {"call", redis_call},
      {"pcall", redis_pcall},
      {"error_reply", redis_error_reply},
      {"status_reply", redis_status_reply},
      {"sha1hex", redis_sha1hex},
      {"log", redis_log},
      {"setresp", redis_setresp},
      {"set_repl", redis_set_repl},
      {"replicate_commands", redis_replicate_commands},
      {nullptr, nullptr},
  };
  luaL_register(lua, nullptr, functions);
  for (std::size_t level = 0; level < log_levels.size(); ++level) {
    set_number(lua, log_levels[level], static_cast<lua_Integer>(level));
  }
  set_number(lua, "REPL_ALL", replicates_to_all);
  push_string(lua, redis_version);
  lua_setfield(lua, -2, "REDIS_VERSION");
  set_number(lua, "REDIS_VERSION_NUM", redis_version_number);
}

void add_random_functions(lua_State* lua) {
  constexpr luaL_Reg functions[] = {
      {"random", math_random}, {"randomseed", math_randomseed}, {nullptr, nullptr}};
  luaL_register(lua, nullptr, functions);
}

}  // namespace kv::dialects
