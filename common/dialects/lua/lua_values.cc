#include "common/dialects/lua/lua_values.h"

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "common/core/check.h"
#include "common/core/number_text.h"
#include "common/store/commands/collections/sorted_set.h"
#include "common/wire/text/resp_reader.h"

namespace kv::dialects {
namespace {

constexpr int result_depth_max = 1000;

/// Whether the table at the top has such a field of this type: then that is at the top.
bool push_field(lua_State* lua, const char* name, int type) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) {
    return true;
  }
  lua_pop(lua, 1);
  return false;
}

/// With blanks for line ends.
Bytes one_line(ByteView text) {
  Bytes line{text};
  std::ranges::replace_if(line, [](char byte) { return byte == '\r' || byte == '\n'; }, ' ');
  return line;
}

/// A line that begins with `kind` in RESP3, a string in RESP2.
void write_scalar(wire::RespWriter& out, char kind, ByteView text) {
  if (out.version() == 3) {
    out.out().append(1, kind).append(text).append("\r\n");
  } else {
    out.bulk(text);
  }
}

/// Of {format=…, string=…} at the top. False if one of them is missing.
bool write_verbatim(lua_State* lua, wire::RespWriter& out) {
  constexpr std::size_t format_bytes = 3;
  if (!push_text_field(lua, "format")) {
    return false;
  }
  const ByteView format = string_at(lua, -1).substr(0, format_bytes);
  lua_pop(lua, 1);  // the table keeps it
  if (!push_text_field(lua, "string")) {
    return false;
  }
  const ByteView text = string_at(lua, -1);
  if (out.version() == 3) {
    write_scalar(out, '=', wire::NumberText{format_bytes + 1 + text.size()}.text());
    out.out().append(format).append(format_bytes - format.size(), ' ').append(":");
    out.out().append(text).append("\r\n");
  } else {
    out.bulk(text);
  }
  return true;
}

void write_value_in(lua_State* lua, wire::RespWriter& out, int depth);

/// The table at the top as a map, or its keys as a set.
void write_pairs(lua_State* lua, wire::RespWriter& out, int depth, bool is_map) {
  spend(lua, work_of_walking(lua, -1));
  std::size_t count = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    spend(lua, 2 * work_of_finding(lua, -3, -2));
    ++count;
  }
  if (is_map) {
    out.map(count);
  } else {
    out.set(count);
  }
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    lua_pushvalue(lua, -2);
    write_value_in(lua, out, depth + 1);
    lua_pop(lua, 1);
    if (is_map) {
      write_value_in(lua, out, depth + 1);
    }
  }
}

/// Up to the first hole.
void write_array(lua_State* lua, wire::RespWriter& out, int depth) {
  int elements = 0;
  for (lua_rawgeti(lua, -1, 1); !lua_isnil(lua, -1); lua_rawgeti(lua, -1, ++elements + 1)) {
    lua_pop(lua, 1);
  }
  lua_pop(lua, 1);
  out.array(static_cast<std::size_t>(elements));
  for (int i = 1; i <= elements; ++i) {
    lua_rawgeti(lua, -1, i);
    write_value_in(lua, out, depth + 1);
    lua_pop(lua, 1);
  }
}

void write_table(lua_State* lua, wire::RespWriter& out, int depth) {
  const int table = lua_gettop(lua);
  if (push_text_field(lua, "err")) {
    out.error(lua_tostring(lua, -1));  // both end at a zero byte
  } else if (push_text_field(lua, "ok")) {
    out.simple(one_line(lua_tostring(lua, -1)));
  } else if (push_field(lua, "double", LUA_TNUMBER)) {
    out.number_in_full(lua_tonumber(lua, -1));
  } else if (push_text_field(lua, "big_number")) {
    write_scalar(out, '(', one_line(string_at(lua, -1)));
  } else if (push_field(lua, "map", LUA_TTABLE)) {
    write_pairs(lua, out, depth, true);
  } else if (push_field(lua, "set", LUA_TTABLE)) {
    write_pairs(lua, out, depth, false);
  } else if (!push_field(lua, "verbatim_string", LUA_TTABLE) || !write_verbatim(lua, out)) {
    lua_settop(lua, table);
    write_array(lua, out, depth);
  }
  lua_settop(lua, table);
}

/// A number outside the range gives the lowest integer, as in Redis on x86.
std::int64_t integer_part_of(lua_Number number) {
  constexpr lua_Number limit = 0x1p63;
  return number >= -limit && number < limit ? static_cast<std::int64_t>(number) : INT64_MIN;
}

void write_value_in(lua_State* lua, wire::RespWriter& out, int depth) {
  constexpr std::size_t work_of_a_value = 64;
  context_of(lua).budget().answer(out.out().size());
  spend(lua, work_of_a_value);
  if (depth > result_depth_max || lua_checkstack(lua, 4) == 0) {
    return out.error("ERR reached lua stack limit");
  }
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
      return out.bulk(string_at(lua, -1));
    case LUA_TNUMBER:
      return out.integer(integer_part_of(lua_tonumber(lua, -1)));
    case LUA_TBOOLEAN:
      if (context_of(lua).version == 3) {
        return out.boolean(lua_toboolean(lua, -1) != 0);
      }
      return lua_toboolean(lua, -1) != 0 ? out.integer(1) : out.null();
    case LUA_TTABLE:
      return write_table(lua, out, depth);
    default:
      return out.null();
  }
}

/// In a set, each value is true.
void push_pairs(lua_State* lua, ByteView& answer, std::int64_t pairs, bool is_map) {
  lua_newtable(lua);
  lua_newtable(lua);
  for (std::int64_t i = 0; i < pairs; ++i) {
    push_answer(lua, answer);
    if (is_map) {
      push_answer(lua, answer);
    } else {
      lua_pushboolean(lua, 1);
    }
    spend(lua, work_of_finding(lua, -3, -2));
    lua_rawset(lua, -3);
  }
  lua_setfield(lua, -2, is_map ? "map" : "set");
}

}  // namespace

bool is_long_integer(lua_State* lua, int index) {
  const lua_Number size =
      lua_type(lua, index) == LUA_TNUMBER ? std::abs(lua_tonumber(lua, index)) : 0;
  return size >= 1e14 && size < 0x1p53 && std::trunc(size) == size;
}

void write_out_long_integer(lua_State* lua, int index) {
  if (is_long_integer(lua, index)) {
    push_string(lua, wire::NumberText{static_cast<std::int64_t>(lua_tonumber(lua, index))}.text());
    lua_replace(lua, index < 0 ? index - 1 : index);
  }
}

void push_named(lua_State* lua, const char* name, ByteView text) {
  lua_newtable(lua);
  push_string(lua, text);
  lua_setfield(lua, -2, name);
}

bool push_text_field(lua_State* lua, const char* name) {
  return push_field(lua, name, LUA_TSTRING);
}

bool push_answer(lua_State* lua, ByteView& answer) {
  constexpr std::size_t work_of_a_value = 16;
  // To make and collect one of so many values that they don't fit the processor's cache.
  constexpr std::size_t work_of_a_cold_value = 128;
  constexpr std::int64_t cached_values_max = 16 * 1024;
  spend(lua, work_of_a_value);
  luaL_checkstack(lua, 4, "too deep an answer");
  const wire::RespPart part = wire::read_resp_part(answer);
  check(part.is_whole());
  answer.remove_prefix(part.bytes);
  const char kind = part.mark;
  if (kind == '+' || kind == '-') {
    push_named(lua, kind == '+' ? "ok" : "err", part.text);
    return kind == '-';
  }
  const std::int64_t number = kind == ':' ? wire::integer_of(part.text).value_or(0) : part.length;
  if (part.is_aggregate() && number > cached_values_max) {
    spend(lua, work_of_a_cold_value * static_cast<std::size_t>(number));
  }
  if (kind == ':') {
    lua_pushnumber(lua, static_cast<lua_Number>(number));
  } else if (kind == ',') {
    const double value = commands::read_score_bound(part.text).value_or(0);
    lua_newtable(lua);
    lua_pushnumber(lua, value);
    lua_setfield(lua, -2, "double");
  } else if (kind == '_') {
    lua_pushnil(lua);
  } else if (number < 0) {
    lua_pushboolean(lua, 0);
  } else if (kind == '$') {
    push_string(lua, part.text);
  } else if (kind == '%' || kind == '~') {
    push_pairs(lua, answer, number, kind == '%');
  } else {
    lua_createtable(lua, static_cast<int>(number), 0);
    for (int i = 1; i <= number; ++i) {
      push_answer(lua, answer);
      lua_rawseti(lua, -2, i);
    }
  }
  return false;
}

void write_value(lua_State* lua, wire::RespWriter& out) {
  write_value_in(lua, out, 0);
}

}  // namespace kv::dialects
