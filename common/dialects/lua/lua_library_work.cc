// Guards that count the work of Lua's own library functions, where it grows with their arguments.
// An error can end a function after its work, so most guards pay first. The guards also keep these
// functions from rounding a long integer to 14 digits.
#include <algorithm>
#include <cmath>
#include <initializer_list>

#include "common/dialects/lua/lua_context.h"

namespace kv::dialects {
namespace {

/// In Lua's registry: the usual functions that never take their first argument as a number.
constexpr const char* text_functions_field = "functions of texts";

std::size_t string_bytes_at(lua_State* lua, int index) {
  return lua_type(lua, index) == LUA_TSTRING ? lua_objlen(lua, index) : 0;
}

/// To copy a string, or to write a number.
std::size_t work_of_text_at(lua_State* lua, int index) {
  return lua_type(lua, index) == LUA_TNUMBER ? work_of_a_conversion
                                             : string_bytes_at(lua, index) / 4;
}

/// Of two, without its sign; 0 unless it is a finite number.
std::size_t exponent_at(lua_State* lua, int index) {
  int exponent = 0;
  if (lua_type(lua, index) == LUA_TNUMBER && std::isfinite(lua_tonumber(lua, index))) {
    std::frexp(lua_tonumber(lua, index), &exponent);
  }
  return static_cast<std::size_t>(std::abs(exponent));
}

int pay_for_result(lua_State* lua) {
  const int results = call_guarded(lua);
  spend(lua, static_cast<std::size_t>(results) + (results == 1 ? work_of_making(lua, -1) : 0));
  return results;
}

int pay_for_part(lua_State* lua) {
  write_out_long_integer(lua, 1);
  return pay_for_result(lua);
}

int pay_for_each_byte(lua_State* lua) {
  spend(lua, work_of_text_at(lua, 1) * 2);
  return pay_for_part(lua);
}

int pay_for_conversion(lua_State* lua) {
  const bool converts = lua_type(lua, 1) != LUA_TSTRING;
  spend(lua, converts ? work_of_a_conversion : 0);
  write_out_long_integer(lua, 1);
  return call_guarded(lua);
}

int pay_for_parsing(lua_State* lua) {
  spend(lua, work_of_a_conversion / 2);
  return call_guarded(lua);
}

int pay_for_message(lua_State* lua) {
  spend(lua, string_bytes_at(lua, 1) / string_bytes_in_work);
  return call_guarded(lua);
}

/// %f writes all digits of a large number.
int pay_for_format(lua_State* lua) {
  std::size_t work = 0;
  for (int index = 1; index <= lua_gettop(lua); ++index) {
    work += work_of_a_conversion / 2 + work_of_text_at(lua, index) + 3 * exponent_at(lua, index);
    write_out_long_integer(lua, index);  // %d and %f get the same number back
  }
  spend(lua, work);
  return pay_for_result(lua);
}

/// fmod() divides bit by bit.
int pay_for_remainder(lua_State* lua) {
  spend(lua, (exponent_at(lua, 1) + exponent_at(lua, 2)) / 4);
  return call_guarded(lua);
}

/// Replaces the arguments of table.concat() by a table of these elements, and the separator.
void write_out_elements(lua_State* lua, int first, int last) {
  lua_settop(lua, 2);
  lua_createtable(lua, last - first + 1, 0);
  for (int i = 0; i <= last - first; ++i) {
    lua_rawgeti(lua, 1, first + i);
    write_out_long_integer(lua, -1);
    lua_rawseti(lua, -2, i + 1);
  }
  lua_replace(lua, 1);
}

int pay_for_concat(lua_State* lua) {
  constexpr std::size_t work_of_an_element = 16;
  const std::size_t work_between = work_of_an_element + work_of_text_at(lua, 2);
  write_out_long_integer(lua, 2);
  luaL_optstring(lua, 2, "");
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int first = luaL_optint(lua, 3, 1);
  const int last = luaL_optint(lua, 4, static_cast<int>(lua_objlen(lua, 1)));
  bool is_text = true;
  bool has_long_integer = false;
  for (std::int64_t i = first; i <= last && is_text; ++i) {
    lua_rawgeti(lua, 1, static_cast<int>(i));
    is_text = lua_isstring(lua, -1) != 0;
    has_long_integer = has_long_integer || is_long_integer(lua, -1);
    spend(lua, work_between + work_of_text_at(lua, -1));
    lua_pop(lua, 1);
  }
  if (is_text && has_long_integer) {
    write_out_elements(lua, first, last);
  }
  return pay_for_result(lua);
}

int pay_for_walk(lua_State* lua) {
  spend(lua, 4 * work_of_walking(lua, 1));
  return call_guarded(lua);
}

/// string.dump() writes all of a function.
int pay_for_dump(lua_State* lua) {
  const int results = call_guarded(lua);
  spend(lua, string_bytes_at(lua, -1));
  return results;
}

void guard_functions(lua_State* lua, const char* library, std::initializer_list<const char*> names,
                     lua_CFunction guard) {
  lua_getglobal(lua, library);
  for (const char* const name : names) {
    guard_function(lua, name, guard);
  }
  lua_pop(lua, 1);
}

/// Whether strtod() may read far into it.
bool looks_like_a_long_number(ByteView text) {
  constexpr std::size_t short_bytes_max = 64;
  return text.size() > short_bytes_max &&
         std::ranges::all_of(text.substr(0, short_bytes_max), [](char byte) {
           const int letter = byte | 0x20;
           return (byte >= '\t' && byte <= '9') || (letter >= 'a' && letter <= 'f') ||
                  letter == 'x' || letter == 'p';
         });
}

bool may_convert(lua_State* lua, lua_Debug* event, int index) {
  lua_getfield(lua, LUA_REGISTRYINDEX, text_functions_field);
  lua_getinfo(lua, "f", event);
  const bool is_c = lua_iscfunction(lua, -1) != 0;
  lua_rawget(lua, -2);
  const bool takes_text = index == 1 && lua_toboolean(lua, -1) != 0;
  lua_pop(lua, 2);
  return is_c && !takes_text;
}

}  // namespace

void count_library_work(lua_State* lua) {
  guard_functions(lua, "_G", {"tostring"}, pay_for_conversion);
  guard_functions(lua, "_G", {"tonumber"}, pay_for_parsing);
  guard_functions(lua, "_G", {"error"}, pay_for_message);
  guard_functions(lua, LUA_STRLIBNAME, {"char"}, pay_for_result);
  guard_functions(lua, LUA_STRLIBNAME, {"sub", "byte", "len"}, pay_for_part);
  guard_functions(lua, LUA_STRLIBNAME, {"lower", "upper", "reverse"}, pay_for_each_byte);
  guard_functions(lua, LUA_STRLIBNAME, {"format"}, pay_for_format);
  guard_functions(lua, LUA_STRLIBNAME, {"dump"}, pay_for_dump);
  guard_functions(lua, LUA_MATHLIBNAME, {"fmod"}, pay_for_remainder);
  guard_functions(lua, LUA_TABLIBNAME, {"concat"}, pay_for_concat);
  guard_functions(lua, LUA_TABLIBNAME, {"maxn", "foreach"}, pay_for_walk);

  lua_newtable(lua);
  lua_getglobal(lua, LUA_STRLIBNAME);
  for (const char* const name : {"byte", "sub", "len", "find", "match"}) {
    lua_getfield(lua, -1, name);
    lua_pushboolean(lua, 1);
    lua_rawset(lua, -4);
  }
  lua_pop(lua, 1);
  lua_getglobal(lua, "type");
  lua_pushboolean(lua, 1);
  lua_rawset(lua, -3);
  lua_setfield(lua, LUA_REGISTRYINDEX, text_functions_field);
}

/// A function in C takes a string wherever it wants a number, and converts it.
std::size_t work_of_arguments(lua_State* lua, lua_Debug* event) {
  const int arguments = lua_gettop(lua);
  auto work = static_cast<std::size_t>(arguments);
  for (int index = 1; index <= arguments; ++index) {
    if (lua_type(lua, index) == LUA_TSTRING && looks_like_a_long_number(string_at(lua, index))) {
      work +=
          work_of_a_conversion + (may_convert(lua, event, index) ? lua_objlen(lua, index) / 2 : 0);
    }
  }
  return work;
}

}  // namespace kv::dialects
