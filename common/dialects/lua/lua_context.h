// What the C functions of a Lua state share, and the libraries that scripts get.
//
// Lua raises an error by longjmp(), which runs no destructors. So a function that calls Lua has no
// local object with a destructor, and keeps its buffers in the context.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <lua.hpp>

#include "common/core/bytes.h"
#include "common/dialects/command_table.h"
#include "common/dialects/lua/lua_work.h"

namespace kv::dialects {

struct LuaContext {
  // Of the state.
  std::size_t bytes = 0;
  std::size_t bytes_max = SIZE_MAX;
  bool is_reusable = true;      // no script has left anything that the next one could notice
  std::vector<ByteView> words;  // of the command that a script calls; they are on Lua's stack
  Bytes buffer;

  // Of one run.
  DoorCall* call = nullptr;
  bool may_write = false;
  int version = 2;                      // of the answers that the script gets: redis.setresp()
  std::optional<std::uint64_t> random;  // the state of math.random(), from its first call on
  int steps = 0;
  std::uint32_t hook_random = 0;  // decides after how many steps the hook runs next
  std::size_t collect_at_bytes = 0;

  commands::Budget& budget() const { return call->items.budget(); }
  /// To collect all garbage.
  std::size_t work_of_collecting() const { return bytes / 8; }
  /// The run does not count: it needs a key that is not known yet, or the request is refused.
  /// From then on every call raises an error, so pcall() can't keep the script running.
  bool is_stopped() const { return call->items.misses() || call->items.has_failed(); }
};

inline constexpr const char* why_script_is_too_large = "a script has at most 32 MiB of memory";

inline LuaContext& context_of(lua_State* lua) {
  void* context = nullptr;
  lua_getallocf(lua, &context);
  return *static_cast<LuaContext*>(context);
}

inline void raise_if_stopped(lua_State* lua) {
  if (context_of(lua).is_stopped()) {
    lua_pushboolean(lua, 0);  // nobody sees this error
    lua_error(lua);
  }
}

/// Refuses the request. It does not return.
inline void stop_script(lua_State* lua, const char* why) {
  context_of(lua).budget().refuse(why);
  raise_if_stopped(lua);
}

/// As Budget::spend(). It does not return if the request is refused.
inline void spend(lua_State* lua, std::size_t work) {
  if (!context_of(lua).budget().spend(work)) {
    raise_if_stopped(lua);
  }
}

/// It does not return if the script has no memory for so many more bytes.
inline void need_memory(lua_State* lua, std::size_t bytes) {
  const LuaContext& context = context_of(lua);
  if (bytes > context.bytes_max || context.bytes > context.bytes_max - bytes) {
    stop_script(lua, why_script_is_too_large);
  }
  if (!context.budget().fits_memory(context.bytes + bytes)) {
    raise_if_stopped(lua);
  }
}

/// During a run it pays for the string, but the script stops only at the next spend() or hook.
inline void push_string(lua_State* lua, ByteView bytes) {
  lua_pushlstring(lua, bytes.data(), bytes.size());
  if (const LuaContext& context = context_of(lua); context.call != nullptr) {
    context.budget().spend(work_of_making(lua, -1));
  }
}

/// Whether the value at `index` is a whole number that a double holds exactly, but Lua's 14 digits
/// don't. A revision is one.
bool is_long_integer(lua_State* lua, int index);
/// Replaces such a number by a string with all its digits. Call it before Lua converts the value.
void write_out_long_integer(lua_State* lua, int index);

/// The string or number at `index`; empty for other values.
inline ByteView string_at(lua_State* lua, int index) {
  write_out_long_integer(lua, index);
  std::size_t bytes = 0;
  const char* const begin = lua_tolstring(lua, index, &bytes);
  return {begin, bytes};
}

/// The same for an argument; raises an error for other values.
inline ByteView string_argument(lua_State* lua, int index) {
  write_out_long_integer(lua, index);
  luaL_checkstring(lua, index);
  return string_at(lua, index);
}

/// Replaces the function `name` of the table at the top of the stack by `guard`, which may call
/// call_guarded() to run the old one with the arguments on the stack.
void guard_function(lua_State* lua, const char* name, lua_CFunction guard);
int call_guarded(lua_State* lua);

/// Guards those functions of Lua's own libraries that only lack a count of their work.
void count_library_work(lua_State* lua);
/// In a call hook: what the arguments cost, whichever function gets them.
std::size_t work_of_arguments(lua_State* lua, lua_Debug* event);

/// Compiles source text, and pushes the function or the error. Returns Lua's status.
int compile(lua_State* lua, ByteView text, const char* name);

/// Opens all libraries, and makes them read-only. Pushes the table of the global variables, and
/// above it the view of that table that scripts get.
void open_sandbox(lua_State* lua);

// Each of these adds its functions to the table at the top of the stack.
void add_redis_functions(lua_State* lua);
void add_random_functions(lua_State* lua);
void add_pattern_functions(lua_State* lua);
void add_msgpack_functions(lua_State* lua);
/// Sets the globals `cjson` and `bit`, if the build has their libraries.
void open_packaged_libraries(lua_State* lua);

}  // namespace kv::dialects
