// Lua's own libraries, as scripts get them: read-only, without files or compiled code, and without
// a way around the budget.
//
// Lua 5.1 has no read-only tables. A script gets an empty view instead, whose metatable reads from
// the real table. The functions that pass metatables by know these views.
#include <algorithm>
#include <cctype>

#include "common/dialects/lua/lua_context.h"
#include "common/dialects/lua/lua_values.h"

namespace kv::dialects {
namespace {

constexpr const char* viewed_field =
    "viewed";  // of Lua's registry: the real tables, by their views

constexpr const char* read_only_error = "Attempt to modify a readonly table";

// --- views ---------------------------------------------------------------------------------------

int refuse_change(lua_State* lua) {
  return luaL_error(lua, read_only_error);
}

int refuse_unknown_global(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    lua_isstring(lua, 2) != 0 ? lua_tostring(lua, 2) : "?");
}

/// Replaces the table at the top by its view. getmetatable() of a view gives the view.
void make_view(lua_State* lua) {
  const int real = lua_gettop(lua);
  lua_newtable(lua);
  lua_newtable(lua);
  lua_pushvalue(lua, real);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, refuse_change);
  lua_setfield(lua, -2, "__newindex");
  lua_pushvalue(lua, real + 1);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  lua_getfield(lua, LUA_REGISTRYINDEX, viewed_field);
  lua_pushvalue(lua, real + 1);
  lua_pushvalue(lua, real);
  lua_rawset(lua, -3);
  lua_pop(lua, 1);
  lua_replace(lua, real);
}

/// If the first argument is a view, replaces it by the real table and returns true.
bool look_behind_view(lua_State* lua) {
  if (lua_gettop(lua) == 0 || lua_getmetatable(lua, 1) == 0) {
    return false;
  }
  lua_getfield(lua, LUA_REGISTRYINDEX, viewed_field);
  lua_pushvalue(lua, 1);
  lua_rawget(lua, -2);
  const bool is_view = !lua_isnil(lua, -1);
  if (is_view) {
    lua_replace(lua, 1);
  }
  lua_pop(lua, is_view ? 2 : 3);
  return is_view;
}

int read_raw(lua_State* lua) {
  look_behind_view(lua);
  spend(lua, work_of_finding(lua, 1, 2));
  return call_guarded(lua);
}

int next_raw(lua_State* lua) {
  look_behind_view(lua);
  constexpr std::size_t work_of_a_view = 4;
  spend(lua, work_of_a_view + work_of_next(lua, 1, 2));
  return call_guarded(lua);
}

int change_raw(lua_State* lua) {
  if (look_behind_view(lua)) {
    lua_pushstring(lua, read_only_error);
    return lua_error(lua);
  }
  return call_guarded(lua);
}

int set_raw(lua_State* lua) {
  spend(lua, 2 * work_of_finding(lua, 1, 2));
  return change_raw(lua);
}

/// Its upvalue is our `next`.
int pairs_with_views(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

// --- errors and code -----------------------------------------------------------------------------

/// Of pcall() and xpcall(). Lua has put the text of the error together, and has unwound the stack.
int call_and_pay_for_error(lua_State* lua) {
  constexpr std::size_t work_of_an_error = 128;
  const int results = call_guarded(lua);
  if (lua_toboolean(lua, -results) == 0) {
    spend(lua, work_of_an_error + work_of_making(lua, -1));
  }
  return results;
}

/// As in Redis, pcall() gives the text of a command's error, not the table {err=…}.
int pcall_with_texts(lua_State* lua) {
  const int results = call_and_pay_for_error(lua);
  if (results == 2 && lua_toboolean(lua, -2) == 0 && lua_istable(lua, -1) &&
      push_text_field(lua, "err")) {
    lua_replace(lua, -2);
  }
  return results;
}

/// Lua turns hooks off for the handler of an error that a hook raised. The upvalue is the script's
/// handler.
int handle_unless_stopped(lua_State* lua) {
  if (!context_of(lua).is_stopped()) {
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 1, 1);
  }
  return 1;
}

int xpcall_within_budget(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_pushcclosure(lua, handle_unless_stopped, 1);
  return call_and_pay_for_error(lua);
}

int load_text(lua_State* lua) {
  const ByteView text = string_argument(lua, 1);
  if (compile(lua, text, luaL_optstring(lua, 2, text.data())) == 0) {
    return 1;
  }
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

/// It can stop the collector. It can't make it more eager: allocations pay only for the usual pace.
int collect_garbage(lua_State* lua) {
  LuaContext& context = context_of(lua);
  context.is_reusable = false;
  const ByteView what = luaL_optstring(lua, 1, "collect");
  if (what == "collect" || what == "step" || what == "restart") {
    spend(lua, context.work_of_collecting());
  }
  const int results = call_guarded(lua);
  lua_gc(lua, LUA_GCSETPAUSE, LUAI_GCPAUSE);
  lua_gc(lua, LUA_GCSETSTEPMUL, LUAI_GCMUL);
  return results;
}

/// At each of some words, the parser can walk a list with a jump for each earlier one.
std::size_t work_of_compiling(ByteView text) {
  constexpr std::size_t work_of_a_byte = 16;
  constexpr std::size_t jumps_max = 60'000;  // far beyond any budget
  std::size_t jumps = 0;
  for (const ByteView word : {"and", "or", "elseif", "break"}) {
    for (std::size_t at = text.find(word); at != ByteView::npos; at = text.find(word, at + 1)) {
      const ByteView rest = text.substr(at + word.size());
      jumps += rest.empty() || std::isalnum(static_cast<unsigned char>(rest[0])) == 0 ? 1 : 0;
    }
  }
  jumps = std::min(jumps, jumps_max);
  return work_of_a_byte * text.size() + jumps * jumps / 2;
}

// --- loops in C that no hook sees ----------------------------------------------------------------

int repeat_within_budget(lua_State* lua) {
  const ByteView text = string_argument(lua, 1);
  const std::size_t bytes =
      text.size() * static_cast<std::size_t>(std::max(luaL_checkint(lua, 2), 0));
  need_memory(lua, bytes);
  spend(lua, bytes / string_bytes_in_work);
  Bytes& all = context_of(lua).buffer;
  all.reserve(bytes);
  for (all = text.substr(0, bytes); all.size() < bytes;) {
    all.append(all, 0, bytes - all.size());
  }
  push_string(lua, all);
  return 1;
}

/// table.insert() and table.remove() move all elements after the position, even absent ones.
int shift_within_budget(lua_State* lua, int arguments_with_position) {
  constexpr std::size_t work_of_a_shift = 3;
  luaL_checktype(lua, 1, LUA_TTABLE);
  if (lua_gettop(lua) >= arguments_with_position && lua_isnumber(lua, 2) != 0) {
    const std::int64_t size = static_cast<int>(lua_objlen(lua, 1));
    const std::int64_t position = luaL_checkint(lua, 2);
    const bool is_ignored = arguments_with_position == 2 && position < 1;
    const auto shifts = static_cast<std::size_t>(is_ignored ? 0 : size - std::min(size, position));
    spend(lua, work_of_a_shift * shifts);
  }
  return change_raw(lua);
}

int insert_within_budget(lua_State* lua) {
  return shift_within_budget(lua, 3);
}

int remove_within_budget(lua_State* lua) {
  return shift_within_budget(lua, 2);
}

int is_less(lua_State* lua) {
  constexpr std::size_t work_of_a_comparison = 8;
  spend(lua, work_of_a_comparison + work_of_comparing(lua, 1, 2));
  lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  return 1;
}

/// With a function for the order, the hook sees each comparison.
int sort_within_budget(lua_State* lua) {
  if (lua_isnoneornil(lua, 2)) {
    lua_settop(lua, 1);
    lua_pushcfunction(lua, is_less);
  }
  return call_guarded(lua);
}

/// Lua 5.1.5 counts the results in an int, which can overflow.
int unpack_without_overflow(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const lua_Integer first = luaL_optint(lua, 2, 1);
  const lua_Integer last = luaL_optint(lua, 3, static_cast<int>(lua_objlen(lua, 1)));
  if (last - first >= LUAI_MAXCSTACK) {
    return luaL_error(lua, "too many results to unpack");
  }
  spend(lua, static_cast<std::size_t>(std::max<lua_Integer>(last - first, 0)));
  return call_guarded(lua);
}

// --- all of it -----------------------------------------------------------------------------------

/// Leaves the library's table on the stack.
void open_library(lua_State* lua, lua_CFunction open) {
  lua_pushcfunction(lua, open);
  lua_call(lua, 0, 1);
}

void open_base(lua_State* lua) {
  open_library(lua, luaopen_base);
  for (const char* const name : {"dofile", "loadfile", "load", "print", "newproxy"}) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
  lua_register(lua, "loadstring", load_text);
  guard_function(lua, "pcall", pcall_with_texts);
  guard_function(lua, "xpcall", xpcall_within_budget);
  guard_function(lua, "collectgarbage", collect_garbage);
  guard_function(lua, "unpack", unpack_without_overflow);
  guard_function(lua, "rawset", set_raw);
  guard_function(lua, "setmetatable", change_raw);
  guard_function(lua, "rawget", read_raw);
  guard_function(lua, "next", next_raw);
  lua_getfield(lua, -1, "next");
  lua_pushcclosure(lua, pairs_with_views, 1);
  lua_setfield(lua, -2, "pairs");
}

void open_other_libraries(lua_State* lua) {
  const int top = lua_gettop(lua);
  open_library(lua, luaopen_table);
  guard_function(lua, "insert", insert_within_budget);
  guard_function(lua, "remove", remove_within_budget);
  guard_function(lua, "sort", sort_within_budget);
  open_library(lua, luaopen_string);
  lua_pushcfunction(lua, repeat_within_budget);
  lua_setfield(lua, -2, "rep");
  add_pattern_functions(lua);
  open_library(lua, luaopen_math);
  add_random_functions(lua);
  lua_newtable(lua);
  add_redis_functions(lua);
  lua_setglobal(lua, "redis");
  lua_newtable(lua);
  add_msgpack_functions(lua);
  lua_setglobal(lua, "cmsgpack");
  open_packaged_libraries(lua);
  lua_settop(lua, top);
}

/// The strings' metatable would lead to the real table `string`.
void hide_metatable_of_strings(lua_State* lua) {
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_newtable(lua);
  lua_getglobal(lua, LUA_STRLIBNAME);
  lua_setfield(lua, -2, "__index");
  make_view(lua);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
}

}  // namespace

/// The guard has the upvalue of the old function, if that has one, and then the old function.
void guard_function(lua_State* lua, const char* name, lua_CFunction guard) {
  lua_getfield(lua, -1, name);
  if (lua_getupvalue(lua, -1, 1) == nullptr) {
    lua_pushnil(lua);
  }
  lua_insert(lua, -2);
  lua_pushcclosure(lua, guard, 2);
  lua_setfield(lua, -2, name);
}

/// Not through Lua, so that its errors name the script's line and the function.
int call_guarded(lua_State* lua) {
  return lua_tocfunction(lua, lua_upvalueindex(2))(lua);
}

int compile(lua_State* lua, ByteView text, const char* name) {
  if (text.starts_with(LUA_SIGNATURE[0])) {  // Lua does not check compiled code
    lua_pushliteral(lua, "it is no text");
    return LUA_ERRSYNTAX;
  }
  spend(lua, work_of_compiling(text));
  lua_pushstring(lua, name);  // the parser of Lua 5.1.5 does not keep it from the collector
  const int status = luaL_loadbuffer(lua, text.data(), text.size(), name);
  lua_remove(lua, -2);
  raise_if_stopped(lua);
  return status;
}

void open_sandbox(lua_State* lua) {
  lua_newtable(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, viewed_field);
  open_base(lua);
  const int globals = lua_gettop(lua);
  open_other_libraries(lua);
  count_library_work(lua);
  for (lua_pushnil(lua); lua_next(lua, globals) != 0; lua_pop(lua, 1)) {
    if (lua_istable(lua, -1)) {  // also _G
      lua_pushvalue(lua, -2);
      lua_pushvalue(lua, -2);
      make_view(lua);
      lua_rawset(lua, globals);
    }
  }
  hide_metatable_of_strings(lua);
  lua_newtable(lua);
  lua_pushcfunction(lua, refuse_unknown_global);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, globals);
  lua_getfield(lua, globals, "_G");
}

}  // namespace kv::dialects
