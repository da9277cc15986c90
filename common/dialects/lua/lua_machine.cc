#include "common/dialects/lua/lua_machine.h"

#include <cstdlib>
#include <cstring>
#include <new>
#include <numeric>

#include "common/core/check.h"
#include "common/core/plain_locale.h"
#include "common/dialects/lua/lua_values.h"
#include "common/dialects/script.h"

namespace kv::dialects {
namespace {

constexpr int steps_between_hooks = 8;  // on average

// See Budget::spend().
constexpr std::size_t work_of_a_lua_step = 2;
constexpr std::size_t work_of_a_lua_call = 8;
/// Also to collect and free it.
constexpr std::size_t work_of_an_allocation = 24;

constexpr const char* why_too_many_steps =
    "the request takes too long: a script has at most 20 million steps";
static_assert(script_steps_max == 20'000'000);

constexpr const char* chunk_name = "@user_script";

// Fields of Lua's registry.
constexpr const char* globals_field = "globals";
constexpr const char* view_field = "view of the globals";
constexpr const char* compiled_field = "compiled";  // functions by the names of their scripts

void* allocate(void* its_context, void* old, std::size_t old_bytes, std::size_t bytes) {
  LuaContext& context = *static_cast<LuaContext*>(its_context);
  if (bytes == 0) {
    context.bytes -= old_bytes;
    std::free(old);
    return nullptr;
  }
  const std::size_t all_bytes = context.bytes + (bytes - old_bytes);
  // A script that is refused already still needs a little memory to end.
  const bool fits =
      bytes <= old_bytes || (all_bytes <= context.bytes_max &&
                             (context.call == nullptr || context.budget().is_refused() ||
                              context.budget().fits_memory(all_bytes)));
  void* const fresh = fits ? std::realloc(old, bytes) : nullptr;
  if (fresh != nullptr) {
    context.bytes += bytes - old_bytes;
  }
  if (context.call != nullptr && fresh == nullptr) {
    context.budget().refuse(why_script_is_too_large);
  } else if (context.call != nullptr) {
    context.budget().spend(work_of_an_allocation + bytes / string_bytes_in_work);
  }
  return fresh;
}

void watch_script(lua_State* lua, lua_Debug* event);

/// The distance varies, so that the hook meets each step of a loop. It is the same in each run.
void set_hook(lua_State* lua) {
  std::uint32_t& random = context_of(lua).hook_random;
  random = random * 1664525 + 1013904223;
  const auto steps = static_cast<int>(1 + (random >> 16) % (2 * steps_between_hooks - 1));
  lua_sethook(lua, watch_script, LUA_MASKCOUNT | LUA_MASKCALL, steps);
}

/// A hook at every step would make scripts three times as slow. So the step at hand stands for all
/// since the last hook.
void count_steps(lua_State* lua) {
  LuaContext& context = context_of(lua);
  context.steps += lua_gethookcount(lua);
  context.budget().spend(steps_between_hooks * (work_of_a_lua_step + work_of_this_step(lua)));
  if (context.steps > script_steps_max && !context.is_stopped()) {
    context.budget().refuse(why_too_many_steps);
  }
  set_hook(lua);
}

/// Runs before each call of a function, and after some steps.
void watch_script(lua_State* lua, lua_Debug* event) {
  LuaContext& context = context_of(lua);
  if (event->event == LUA_HOOKCOUNT) {
    count_steps(lua);
  } else {
    context.budget().spend(work_of_a_lua_call + work_of_arguments(lua, event));
  }
  if (context.bytes > context.collect_at_bytes &&
      context.budget().spend(context.work_of_collecting())) {
    lua_gc(lua, LUA_GCCOLLECT, 0);  // Lua would let garbage use up the limit
    context.collect_at_bytes = std::midpoint(context.bytes, context.bytes_max);
  }
  raise_if_stopped(lua);
}

int open_state(lua_State* lua) {
  check(has_known_layout(lua));
  open_sandbox(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, view_field);
  lua_setfield(lua, LUA_REGISTRYINDEX, globals_field);
  lua_newtable(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, compiled_field);
  return 0;
}

/// What enter() passes to its function.
struct Entrance {
  const Script& script;
  bool has_compiled = false;
};

Entrance& entrance_of(lua_State* lua) {
  return *static_cast<Entrance*>(lua_touserdata(lua, 1));
}

/// Pushes the script's function. False: it has answered with the error.
bool push_function(lua_State* lua, const Script& script) {
  lua_getfield(lua, LUA_REGISTRYINDEX, compiled_field);
  push_string(lua, script.name);
  lua_rawget(lua, -2);
  if (!lua_isnil(lua, -1)) {
    return true;
  }
  lua_pop(lua, 1);
  if (compile(lua, script.body, chunk_name) != 0) {
    lua_pushfstring(lua, "ERR Error compiling script (new function): %s", lua_tostring(lua, -1));
    context_of(lua).call->out.error(string_at(lua, -1));
    return false;
  }
  push_string(lua, script.name);
  lua_pushvalue(lua, -2);
  lua_rawset(lua, -4);
  return true;
}

int compile_script(lua_State* lua) {
  Entrance& entrance = entrance_of(lua);
  entrance.has_compiled = push_function(lua, entrance.script);
  return 0;
}

void set_words(lua_State* lua, const char* name, std::size_t first, std::size_t end) {
  const commands::Call& call = *context_of(lua).call;
  lua_createtable(lua, static_cast<int>(end - first), 0);
  for (std::size_t i = first; i < end; ++i) {
    push_string(lua, call[i]);
    raise_if_stopped(lua);
    lua_rawseti(lua, -2, static_cast<int>(i - first + 1));
  }
  lua_setfield(lua, -2, name);
}

/// Turns a raised value into the text of the answer: the error, then the script and its line. The
/// script's name is the upvalue.
int describe_error(lua_State* lua) {
  if (context_of(lua).is_stopped()) {
    return 1;  // the hook may be off now, so no code of the script may run
  }
  if (!lua_istable(lua, 1)) {
    lua_pushfstring(lua, "ERR %s",
                    lua_isstring(lua, 1) != 0 ? lua_tostring(lua, 1) : luaL_typename(lua, 1));
  } else if (!push_text_field(lua, "err")) {
    lua_pushliteral(lua, "ERR unknown error");
  }
  lua_Debug frame{};
  int level = 1;
  while (lua_getstack(lua, level++, &frame) != 0 && lua_getinfo(lua, "Sl", &frame) != 0) {
    if (std::strcmp(frame.what, "C") != 0) {
      lua_pushfstring(lua, " script: %s, on %s:%d.", lua_tostring(lua, lua_upvalueindex(1)),
                      frame.source, frame.currentline);
      lua_concat(lua, 2);
      break;
    }
  }
  return 1;
}

int run_script(lua_State* lua) {
  const Script& script = entrance_of(lua).script;
  commands::Call& call = *context_of(lua).call;
  constexpr std::size_t first_key = 3;
  lua_getfield(lua, LUA_REGISTRYINDEX, globals_field);
  set_words(lua, "KEYS", first_key, first_key + script.key_count);
  set_words(lua, "ARGV", first_key + script.key_count, call.size());
  push_string(lua, script.name);
  lua_pushcclosure(lua, describe_error, 1);
  const int handler = lua_gettop(lua);
  if (!push_function(lua, script)) {
    return 0;
  }
  // An earlier script may have called setfenv().
  lua_getfield(lua, LUA_REGISTRYINDEX, view_field);
  lua_pushvalue(lua, -1);
  lua_replace(lua, LUA_GLOBALSINDEX);
  lua_setfenv(lua, -2);
  const int status = lua_pcall(lua, 0, 1, handler);
  raise_if_stopped(lua);
  if (status == 0) {
    write_value(lua, call.out);
  } else {
    call.out.error(status == LUA_ERRRUN ? string_at(lua, -1) : "ERR the script's stack is full");
  }
  return 0;
}

}  // namespace

void LuaMachine::open() {
  context_ = {};
  lua_.reset(lua_newstate(allocate, &context_));
  if (!lua_ || lua_cpcall(lua_.get(), open_state, nullptr) != 0) {
    throw std::bad_alloc{};
  }
}

bool LuaMachine::compiles(DoorCall& call, const Script& script) {
  return enter(call, script, compile_script);
}

void LuaMachine::run(DoorCall& call, const Script& script) {
  enter(call, script, run_script);
}

/// Calls `function` under the limits. Returns whether it has set `has_compiled`.
bool LuaMachine::enter(DoorCall& call, const Script& script, lua_CFunction function) {
  const PlainLocale locale;  // for Lua's numbers, patterns and comparisons
  if (!lua_) {
    open();
  }
  context_.call = &call;
  context_.may_write = script.may_write;
  context_.version = 2;
  context_.random.reset();
  context_.steps = 0;
  context_.hook_random = 0;
  context_.bytes_max = context_.bytes + script_bytes_max;
  context_.collect_at_bytes = std::midpoint(context_.bytes, context_.bytes_max);
  set_hook(lua_.get());
  Entrance entrance{script};
  if (lua_cpcall(lua_.get(), function, &entrance) != 0 && !context_.is_stopped()) {
    context_.budget().refuse("the script's result is nested too deeply");
  }
  lua_sethook(lua_.get(), nullptr, 0, 0);
  lua_settop(lua_.get(), 0);
  const bool is_kept = context_.is_reusable && !context_.budget().is_refused() &&
                       context_.bytes + context_.buffer.capacity() <= kept_bytes_max;
  context_.call = nullptr;
  context_.bytes_max = SIZE_MAX;
  if (!is_kept) {
    lua_.reset();
    free_bytes(context_.buffer);
  }
  return entrance.has_compiled;
}

}  // namespace kv::dialects
