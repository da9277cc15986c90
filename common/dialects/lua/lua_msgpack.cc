// The library `cmsgpack` of scripts: MessagePack without its binary and extension types. Debian has
// no package of it.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>

#include "common/dialects/lua/lua_context.h"

namespace kv::dialects {
namespace {

// The first bytes of values. Where a type has several sizes, the byte of the next larger one is
// one higher.
enum Tag : std::uint8_t {
  short_map = 0x80,
  short_array = 0x90,
  short_string = 0xa0,
  nil_tag = 0xc0,
  false_tag = 0xc2,
  true_tag = 0xc3,
  float32 = 0xca,
  float64 = 0xcb,
  unsigned8 = 0xcc,
  signed8 = 0xd0,
  string8 = 0xd9,
  array16 = 0xdc,
  map16 = 0xde,
  short_negative = 0xe0,
};

// --- packing -------------------------------------------------------------------------------------

/// Deeper tables become nil, as in Redis. That also ends cycles.
constexpr int packed_depth_max = 16;

void add_tagged(Bytes& out, unsigned tag, std::uint64_t number = 0, unsigned bytes = 0) {
  out.push_back(static_cast<char>(tag));
  while (bytes > 0) {
    out.push_back(static_cast<char>(number >> (8 * --bytes)));
  }
}

/// In the smallest size from `bytes` on that holds `bits`.
void add_sized(Bytes& out, unsigned tag, unsigned bytes, std::uint64_t number, unsigned bits) {
  for (; 8 * bytes < bits; bytes *= 2) {
    ++tag;
  }
  add_tagged(out, tag, number, bytes);
}

unsigned bits_of(std::uint64_t number) {
  return static_cast<unsigned>(std::bit_width(number));
}

void add_integer(Bytes& out, std::int64_t number) {
  const auto bits = static_cast<std::uint64_t>(number);
  if (number >= -32 && number <= 127) {
    add_tagged(out, static_cast<std::uint8_t>(bits));
  } else if (number > 0) {
    add_sized(out, unsigned8, 1, bits, bits_of(bits));
  } else {
    add_sized(out, signed8, 1, bits, bits_of(~bits) + 1);
  }
}

void add_number(Bytes& out, lua_Number number) {
  const bool has_float_range =
      std::isinf(number) || std::abs(number) <= std::numeric_limits<float>::max();
  if (number >= -0x1p63 && number < 0x1p63 && std::trunc(number) == number) {
    add_integer(out, static_cast<std::int64_t>(number));
  } else if (has_float_range && static_cast<lua_Number>(static_cast<float>(number)) == number) {
    add_tagged(out, float32, std::bit_cast<std::uint32_t>(static_cast<float>(number)), 4);
  } else {
    add_tagged(out, float64, std::bit_cast<std::uint64_t>(number), 8);
  }
}

void pack_top(lua_State* lua, int depth);

/// A table whose keys are 1 to n is an array.
void pack_table(lua_State* lua, int depth) {
  constexpr unsigned short_max = 15;
  luaL_checkstack(lua, 4, "in cmsgpack.pack");
  spend(lua, work_of_walking(lua, -1));
  unsigned count = 0;
  lua_Number highest = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1), ++count) {
    const lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    highest = key >= 1 && std::trunc(key) == key ? std::max(highest, key) : HUGE_VAL;
  }
  const bool is_array = highest == count;
  Bytes& out = context_of(lua).buffer;
  if (count <= short_max) {
    add_tagged(out, (is_array ? short_array : short_map) | count);
  } else {
    add_sized(out, is_array ? array16 : map16, 2, count, bits_of(count));
  }
  if (is_array) {
    for (unsigned i = 1; i <= count; ++i) {
      lua_rawgeti(lua, -1, static_cast<int>(i));
      pack_top(lua, depth + 1);
    }
    return;
  }
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    spend(lua, work_of_finding(lua, -3, -2));
    lua_pushvalue(lua, -2);
    pack_top(lua, depth + 1);
    pack_top(lua, depth + 1);
  }
}

/// Appends the value at the top to the context's buffer, and pops it.
void pack_top(lua_State* lua, int depth) {
  constexpr std::size_t work_of_a_value = 20;
  constexpr unsigned short_max = 31;
  Bytes& out = context_of(lua).buffer;
  spend(lua, work_of_a_value);
  need_memory(lua, out.size());
  const int type = lua_type(lua, -1);
  if (type == LUA_TSTRING) {
    const ByteView text = string_at(lua, -1);
    if (text.size() <= short_max) {
      add_tagged(out, short_string | static_cast<unsigned>(text.size()));
    } else {
      add_sized(out, string8, 1, text.size(), bits_of(text.size()));
    }
    out += text;
    spend(lua, text.size() / string_bytes_in_work);
  } else if (type == LUA_TNUMBER) {
    add_number(out, lua_tonumber(lua, -1));
  } else if (type == LUA_TBOOLEAN) {
    add_tagged(out, lua_toboolean(lua, -1) != 0 ? true_tag : false_tag);
  } else if (type == LUA_TTABLE && depth < packed_depth_max) {
    pack_table(lua, depth);
  } else {
    add_tagged(out, nil_tag);
  }
  lua_pop(lua, 1);
}

int msgpack_pack(lua_State* lua) {
  const int arguments = lua_gettop(lua);
  luaL_argcheck(lua, arguments > 0, 0, "MessagePack pack needs input.");
  context_of(lua).buffer.clear();
  for (int i = 1; i <= arguments; ++i) {
    lua_pushvalue(lua, i);
    pack_top(lua, 0);
  }
  push_string(lua, context_of(lua).buffer);
  return 1;
}

// --- unpacking -----------------------------------------------------------------------------------

ByteView take_bytes(lua_State* lua, ByteView& rest, std::uint64_t bytes) {
  if (bytes > rest.size()) {
    luaL_error(lua, "Missing bytes in input.");
  }
  const ByteView taken = rest.substr(0, bytes);
  rest.remove_prefix(taken.size());
  return taken;
}

std::uint64_t take_number(lua_State* lua, ByteView& rest, unsigned bytes) {
  std::uint64_t number = 0;
  for (const char byte : take_bytes(lua, rest, bytes)) {
    number = number << 8 | static_cast<std::uint8_t>(byte);
  }
  return number;
}

void unpack_next(lua_State* lua, ByteView& rest);

void unpack_table(lua_State* lua, ByteView& rest, std::uint64_t count, bool is_map) {
  lua_newtable(lua);
  for (std::uint64_t i = 1; i <= count; ++i) {
    is_map ? unpack_next(lua, rest) : lua_pushnumber(lua, static_cast<lua_Number>(i));
    unpack_next(lua, rest);
    spend(lua, work_of_finding(lua, -3, -2));
    lua_rawset(lua, -3);
  }
}

lua_Number number_after(lua_State* lua, unsigned tag, ByteView& rest) {
  if (tag == float32) {
    return std::bit_cast<float>(static_cast<std::uint32_t>(take_number(lua, rest, 4)));
  }
  if (tag == float64) {
    return std::bit_cast<double>(take_number(lua, rest, 8));
  }
  if (tag < signed8) {
    return static_cast<lua_Number>(take_number(lua, rest, 1U << (tag - unsigned8)));
  }
  const unsigned bytes = 1U << (tag - signed8);
  const unsigned unused_bits = 64 - 8 * bytes;
  const auto high = static_cast<std::int64_t>(take_number(lua, rest, bytes) << unused_bits);
  return static_cast<lua_Number>(high >> unused_bits);
}

/// Pushes the next value. Lua's limit on its stack bounds the depth.
void unpack_next(lua_State* lua, ByteView& rest) {
  constexpr std::size_t work_of_a_value = 20;
  spend(lua, work_of_a_value);
  luaL_checkstack(lua, 3, "too many values or too deep; use unpack_one or unpack_limit");
  const auto tag = static_cast<unsigned>(take_number(lua, rest, 1));
  if (tag < short_map || tag >= short_negative) {
    lua_pushinteger(lua, static_cast<int>(tag) - (tag < short_map ? 0 : 256));
  } else if (tag < short_string) {
    unpack_table(lua, rest, tag & 15, tag < short_array);
  } else if (tag < nil_tag) {
    push_string(lua, take_bytes(lua, rest, tag & 31));
  } else if (tag == nil_tag) {
    lua_pushnil(lua);
  } else if (tag == false_tag || tag == true_tag) {
    lua_pushboolean(lua, tag == true_tag ? 1 : 0);
  } else if (tag >= float32 && tag < signed8 + 4) {
    lua_pushnumber(lua, number_after(lua, tag, rest));
  } else if (tag >= string8 && tag < array16) {
    push_string(lua, take_bytes(lua, rest, take_number(lua, rest, 1U << (tag - string8))));
  } else if (tag >= array16) {
    unpack_table(lua, rest, take_number(lua, rest, 2U << (tag % 2)), tag >= map16);
  } else {
    luaL_error(lua, "Bad data format in input.");
  }
}

/// Pushes up to `most` values, and returns how many.
int unpack_values(lua_State* lua, ByteView& rest, lua_Integer most) {
  int count = 0;
  for (; !rest.empty() && count < most; ++count) {
    unpack_next(lua, rest);
  }
  return count;
}

int msgpack_unpack(lua_State* lua) {
  ByteView rest = string_argument(lua, 1);
  return unpack_values(lua, rest, std::ssize(rest));
}

/// Gives the offset of the next value, or -1 at the end, and then the values.
int unpack_part(lua_State* lua, lua_Integer most, lua_Integer offset) {
  const ByteView text = string_argument(lua, 1);
  if (most < 0 || offset < 0 || offset > std::ssize(text)) {
    return luaL_error(lua, "Invalid request to unpack: the offset or the limit is out of range.");
  }
  ByteView rest = text.substr(static_cast<std::size_t>(offset));
  const int count = unpack_values(lua, rest, most);
  lua_pushinteger(lua, rest.empty() ? -1 : std::ssize(text) - std::ssize(rest));
  lua_insert(lua, -count - 1);
  return count + 1;
}

int msgpack_unpack_one(lua_State* lua) {
  return unpack_part(lua, 1, luaL_optinteger(lua, 2, 0));
}

int msgpack_unpack_limit(lua_State* lua) {
  return unpack_part(lua, luaL_checkinteger(lua, 2), luaL_optinteger(lua, 3, 0));
}

}  // namespace

void add_msgpack_functions(lua_State* lua) {
  constexpr luaL_Reg functions[] = {{"pack", msgpack_pack},
                                    {"unpack", msgpack_unpack},
                                    {"unpack_one", msgpack_unpack_one},
                                    {"unpack_limit", msgpack_unpack_limit},
                                    {nullptr, nullptr}};
  luaL_register(lua, nullptr, functions);
}

}  // namespace kv::dialects
