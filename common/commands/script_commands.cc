#include <cstdlib>
#include <memory>
#include <type_traits>

#include <lua.hpp>

#include "common/commands/command_table.h"
#include "common/commands/lua_values.h"
#include "common/commands/script.h"
#include "common/core/check.h"

namespace kv::commands {
namespace {

/// One run of a script. Lua raises an error by longjmp(), which runs no destructors. So the
/// functions that Lua calls keep their buffers here.
struct ScriptRun {
  explicit ScriptRun(Call& its_call) : call(its_call) {}

  Call& call;
  std::size_t bytes = 0;
  int steps = 0;
  std::vector<ByteView> words;  // of the command that the script calls; they are on Lua's stack
  Bytes answer;
};

void* allocate(void* self, void* old, std::size_t old_bytes, std::size_t bytes) {
  ScriptRun& run = *static_cast<ScriptRun*>(self);
  if (bytes == 0) {
    run.bytes -= old_bytes;
    std::free(old);
    return nullptr;
  }
  if (bytes > old_bytes && run.bytes + bytes - old_bytes > script_bytes_max) {
    return nullptr;
  }
  void* const fresh = std::realloc(old, bytes);
  if (fresh != nullptr) {
    run.bytes += bytes - old_bytes;
  }
  return fresh;
}

ScriptRun& run_of(lua_State* lua) {
  void* self = nullptr;
  lua_getallocf(lua, &self);
  return *static_cast<ScriptRun*>(self);
}

constexpr int steps_at_once = 10'000;

/// After too many steps every further one fails, so a pcall() can't keep the script running.
void count_steps(lua_State* lua, lua_Debug*) {
  ScriptRun& run = run_of(lua);
  run.steps += steps_at_once;
  if (run.steps > script_steps_max) {
    run.steps = script_steps_max;
    lua_sethook(lua, count_steps, LUA_MASKCOUNT, 1);
    luaL_error(lua, "the script takes too long");
  }
}

// --- what a script may call ----------------------------------------------------------------------

void read_words(lua_State* lua, std::vector<ByteView>& words) {
  words.clear();
  for (int i = 1; i <= lua_gettop(lua); ++i) {
    const int type = lua_type(lua, i);
    if (type != LUA_TSTRING && type != LUA_TNUMBER) {
      luaL_error(lua, "Lua redis lib command arguments must be strings or integers");
    }
    std::size_t bytes = 0;
    const char* const begin = lua_tolstring(lua, i, &bytes);
    words.emplace_back(begin, bytes);
  }
  if (words.empty()) {
    luaL_error(lua, "Please specify at least one argument for this redis lib call");
  }
}

/// Leaves the command's answer on the stack; whether it was an error.
bool call_command(lua_State* lua) {
  ScriptRun& run = run_of(lua);
  read_words(lua, run.words);
  run.answer.clear();
  wire::RespWriter out{run.answer};
  Call inner{run.words, run.call.items, out, run.call.client, run.call.server};
  static_assert(std::is_trivially_destructible_v<wire::RespWriter> &&
                std::is_trivially_destructible_v<Call>);
  const CommandInfo* const command = command_named(run.words[0]);
  if (command != nullptr && command->needs == CommandInfo::no_script) {
    out.error("ERR This Redis command is not allowed from script");
  } else {
    commands::call(inner);
  }
  if (inner.items.misses() || inner.items.failure()) {
    luaL_error(lua, "not known yet");  // the run does not count
  }
  ByteView rest = run.answer;
  return push_answer(lua, rest);
}

int redis_call(lua_State* lua) {
  return call_command(lua) ? lua_error(lua) : 1;
}

int redis_pcall(lua_State* lua) {
  call_command(lua);
  return 1;
}

int reply_with(lua_State* lua, const char* field) {
  luaL_checktype(lua, 1, LUA_TSTRING);
  lua_newtable(lua);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, field);
  return 1;
}

int redis_error_reply(lua_State* lua) {
  return reply_with(lua, "err");
}

int redis_status_reply(lua_State* lua) {
  return reply_with(lua, "ok");
}

int redis_sha1hex(lua_State* lua) {
  std::size_t bytes = 0;
  const char* const begin = luaL_checklstring(lua, 1, &bytes);
  Bytes& name = run_of(lua).answer;
  name = sha1_of({begin, bytes});
  lua_pushlstring(lua, name.data(), name.size());
  return 1;
}

int redis_nothing(lua_State*) {
  return 0;
}

int redis_true(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

constexpr luaL_Reg redis_functions[] = {
    {"call", redis_call},
    {"pcall", redis_pcall},
    {"error_reply", redis_error_reply},
    {"status_reply", redis_status_reply},
    {"sha1hex", redis_sha1hex},
    {"log", redis_nothing},
    {"setresp", redis_nothing},
    {"set_repl", redis_nothing},
    {"replicate_commands", redis_true},
    {nullptr, nullptr},
};

// --- a run ---------------------------------------------------------------------------------------

void open_library(lua_State* lua, const char* name, lua_CFunction open) {
  lua_pushcfunction(lua, open);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

void push_words(lua_State* lua, const Call& call, std::size_t first, std::size_t end) {
  lua_newtable(lua);
  for (std::size_t i = first; i < end; ++i) {
    lua_pushlstring(lua, call[i].data(), call[i].size());
    lua_rawseti(lua, -2, static_cast<int>(i - first + 1));
  }
}

/// Without functions that read files or compiled code, which can break the machine.
void open_libraries(lua_State* lua) {
  open_library(lua, "", luaopen_base);
  open_library(lua, LUA_TABLIBNAME, luaopen_table);
  open_library(lua, LUA_STRLIBNAME, luaopen_string);
  open_library(lua, LUA_MATHLIBNAME, luaopen_math);
  for (const char* const name : {"dofile", "loadfile", "load", "loadstring", "print", "newproxy"}) {
    lua_pushnil(lua);
    lua_setglobal(lua, name);
  }
  lua_newtable(lua);
  luaL_register(lua, nullptr, redis_functions);
  for (const char* const name : {"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"}) {
    lua_pushinteger(lua, 0);
    lua_setfield(lua, -2, name);
  }
  lua_setglobal(lua, "redis");
}

struct Script {
  ByteView text;
  std::size_t keys_end;
};

/// In protected mode: any failure in here, even of memory, is an error on the stack.
int run_protected(lua_State* lua) {
  const Script& script = *static_cast<const Script*>(lua_touserdata(lua, 1));
  const Call& call = run_of(lua).call;
  open_libraries(lua);
  push_words(lua, call, 3, script.keys_end);
  lua_setglobal(lua, "KEYS");
  push_words(lua, call, script.keys_end, call.size());
  lua_setglobal(lua, "ARGV");
  lua_settop(lua, 0);
  if (luaL_loadbuffer(lua, script.text.data(), script.text.size(), "@user_script") != 0) {
    return lua_error(lua);
  }
  lua_sethook(lua, count_steps, LUA_MASKCOUNT, steps_at_once);
  lua_call(lua, 0, 1);
  lua_sethook(lua, nullptr, 0, 0);
  write_value(lua, call.out);
  return 0;
}

/// The error at the top of the stack: a table {err=…} from a command, or a text.
void answer_error(lua_State* lua, Call& call) {
  std::string why;
  if (lua_istable(lua, -1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
  }
  std::size_t bytes = 0;
  if (const char* const text = lua_tolstring(lua, -1, &bytes)) {
    why.assign(text, bytes);
  }
  const bool has_code = !why.empty() && why.front() >= 'A' && why.front() <= 'Z' &&
                        why.find(' ') != std::string::npos && why.find(':') > why.find(' ');
  call.out.error(has_code ? why : "ERR " + why);
}

void run_script(Call& call, ByteView text) {
  const std::optional<std::int64_t> keys = call.integer(2);
  if (!keys) {
    return call.out.error(integer_error);
  }
  if (*keys < 0) {
    return call.out.error("ERR Number of keys can't be negative");
  }
  if (static_cast<std::uint64_t>(*keys) > call.size() - 3) {
    return call.out.error("ERR Number of keys can't be greater than number of args");
  }
  if (text.starts_with('\x1b')) {
    return call.out.error("ERR Error compiling script: it is no text");
  }
  ScriptRun run{call};
  const std::unique_ptr<lua_State, decltype(&lua_close)> lua{lua_newstate(allocate, &run),
                                                             lua_close};
  check(lua != nullptr);
  Script script{.text = text, .keys_end = 3 + static_cast<std::size_t>(*keys)};
  call.items.read_together();
  const std::size_t answered = call.out.out().size();
  if (lua_cpcall(lua.get(), run_protected, &script) != 0) {
    call.out.out().resize(answered);
    answer_error(lua.get(), call);
  }
}

void eval(Call& call) {
  const std::string text{call[1]};
  call.server.scripts->add(text);
  run_script(call, text);
}

void evalsha(Call& call) {
  const std::optional<std::string> text = call.server.scripts->find(in_small_letters(call[1]));
  if (!text) {
    return call.out.error("NOSCRIPT No matching script. Please use EVAL.");
  }
  run_script(call, *text);
}

void script(Call& call) {
  if (call.is(1, "load") && call.size() == 3) {
    call.out.bulk(call.server.scripts->add(call[2]));
  } else if (call.is(1, "exists") && call.size() > 2) {
    call.out.array(call.size() - 2);
    for (std::size_t i = 2; i < call.size(); ++i) {
      call.out.integer(call.server.scripts->find(in_small_letters(call[i])) ? 1 : 0);
    }
  } else if (call.is(1, "flush")) {
    call.server.scripts->clear();
    call.out.ok();
  } else if (call.is(1, "kill")) {
    call.out.error("NOTBUSY No scripts in execution right now.");
  } else {
    call.out.error(
        "ERR unknown subcommand or wrong number of arguments for SCRIPT: LOAD, EXISTS, "
        "FLUSH or KILL");
  }
}

}  // namespace

std::vector<CommandInfo> script_commands() {
  using enum CommandInfo::Needs;
  return {
      {"eval", -3, eval, no_script},     {"evalsha", -3, evalsha, no_script},
      {"eval_ro", -3, eval, no_script},  {"evalsha_ro", -3, evalsha, no_script},
      {"script", -2, script, no_script},
  };
}

}  // namespace kv::commands
