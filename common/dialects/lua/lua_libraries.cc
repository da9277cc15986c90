// The packaged libraries lua-cjson and LuaBitOp, within the budget of a script.
#include <algorithm>
#include <utility>

#include "common/dialects/lua/lua_context.h"

#ifdef QUINTET_HAS_LUA_LIBRARIES

extern "C" int luaopen_cjson(lua_State*);
extern "C" int luaopen_bit(lua_State*);

namespace kv::dialects {
namespace {

/// cjson has buffers outside Lua, and would lose them if Lua's memory ended during its call. So the
/// callers of this check first that there is enough memory. It leaves the only argument below the
/// result.
int call_without_limit(lua_State* lua) {
  LuaContext& context = context_of(lua);
  const std::size_t bytes_max = std::exchange(context.bytes_max, SIZE_MAX);
  lua_pushvalue(lua, lua_upvalueindex(2));
  lua_pushvalue(lua, 1);
  const int status = lua_pcall(lua, 1, 1, 0);
  context.bytes_max = bytes_max;
  if (status != 0) {
    luaL_where(lua, 1);
    lua_insert(lua, -2);
    lua_concat(lua, 2);
    return lua_error(lua);
  }
  return 1;
}

struct JsonSurvey {
  /// At least as many as the text has. A table can hold another one many times, so the text can be
  /// far longer than the value.
  std::size_t bytes = 0;
  bool has_long_integer = false;
};

/// Adds the value at the top.
void survey_json(lua_State* lua, int depth, JsonSurvey& survey) {
  constexpr int depth_max = 1000;               // as in cjson
  constexpr std::size_t number_bytes_max = 24;  // also for the holes of an array before it
  constexpr std::size_t escape_bytes_more = 5;  // \u0000
  constexpr std::size_t work_of_a_value = 16;
  if (depth > depth_max + 1 || lua_checkstack(lua, 3) == 0) {
    luaL_error(lua, "Cannot serialise, excessive nesting (%d)", depth_max + 1);
  }
  const ByteView text = lua_type(lua, -1) == LUA_TSTRING ? string_at(lua, -1) : ByteView{};
  const auto escapes = std::ranges::count_if(text, [](unsigned char byte) {
    return byte < ' ' || byte == '"' || byte == '/' || byte == '\\' || byte == 0x7f;
  });
  survey.has_long_integer = survey.has_long_integer || is_long_integer(lua, -1);
  survey.bytes +=
      number_bytes_max + text.size() + escape_bytes_more * static_cast<std::size_t>(escapes);
  need_memory(lua, survey.bytes);
  spend(lua, work_of_a_value + text.size() +
                 (lua_type(lua, -1) == LUA_TNUMBER ? work_of_a_conversion : 0));
  if (lua_istable(lua, -1)) {
    spend(lua, work_of_walking(lua, -1));
    for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
      survey_json(lua, depth + 1, survey);
      lua_pop(lua, 1);
      survey_json(lua, depth + 1, survey);
    }
  }
}

/// cjson rounds every number to 14 digits, and no setting allows more. So this class walks cjson's
/// text beside the value, and copies the text with the long integers in full.
class JsonCopier {
 public:
  JsonCopier(lua_State* lua, ByteView text) : lua_(lua), rest_(text), out_(context_of(lua).buffer) {
    out_.clear();
  }

  /// Copies the text of the value at the top.
  void copy_value() {
    constexpr std::size_t work_of_a_value = 16;
    spend(lua_, work_of_a_value);
    luaL_checkstack(lua_, 4, "excessive nesting");
    if (!lua_istable(lua_, -1)) {
      copy_scalar();
    } else if (rest_.starts_with('[')) {
      copy_array();
    } else {
      copy_object();
    }
  }

 private:
  void copy_array() {
    copy_mark('[');
    for (int i = 1; !rest_.starts_with(']'); ++i) {
      if (i > 1) {
        copy_mark(',');
      }
      lua_rawgeti(lua_, -1, i);
      copy_value();
      lua_pop(lua_, 1);
    }
    copy_mark(']');
  }

  void copy_object() {
    copy_mark('{');
    bool is_first = true;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      if (!std::exchange(is_first, false)) {
        copy_mark(',');
      }
      lua_pushvalue(lua_, -2);
      copy_scalar();
      lua_pop(lua_, 1);
      copy_mark(':');
      copy_value();
    }
    copy_mark('}');
  }

  /// A number has quotes if it is a key.
  void copy_scalar() {
    const ByteView quote = rest_.starts_with('"') ? "\"" : "";
    const ByteView text =
        rest_.substr(0, quote.empty() ? rest_.find_first_of(",]}") : quoted_bytes());
    rest_.remove_prefix(text.size());
    if (is_long_integer(lua_, -1)) {
      const ByteView digits = string_at(lua_, -1);
      out_.append(quote).append(digits).append(quote);
    } else {
      out_ += text;
    }
  }

  std::size_t quoted_bytes() const {
    std::size_t at = 1;
    while (at < rest_.size() && rest_[at] != '"') {
      at += rest_[at] == '\\' ? 2 : 1;
    }
    return at + 1;
  }

  /// The text has another mark only if the collector has just changed a weak table.
  void copy_mark(char mark) {
    if (!rest_.starts_with(mark)) {
      luaL_error(lua_, "Cannot serialise a table that changes");
    }
    out_ += mark;
    rest_.remove_prefix(1);
  }

  lua_State* lua_;
  ByteView rest_;
  Bytes& out_;
};

int encode_json(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  JsonSurvey survey;
  survey_json(lua, 1, survey);
  call_without_limit(lua);
  if (survey.has_long_integer) {
    JsonCopier copier{lua, string_at(lua, -1)};
    lua_pushvalue(lua, 1);
    copier.copy_value();
    push_string(lua, context_of(lua).buffer);
  }
  return 1;
}

int decode_json(lua_State* lua) {
  constexpr std::size_t element_bytes = 64;  // of a table, or of a string and its slot in one
  constexpr std::size_t work_of_an_element = 16;
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  const ByteView text = string_argument(lua, 1);
  spend(lua, text.size());
  std::size_t elements = 0;
  bool is_quoted = false;
  for (std::size_t at = 0; at < text.size(); at += text[at] == '\\' ? 2 : 1) {
    is_quoted = is_quoted != (text[at] == '"');
    elements += !is_quoted && ByteView{"[{,:"}.contains(text[at]) ? 1 : 0;
  }
  need_memory(lua, text.size() + element_bytes * elements);
  spend(lua, work_of_an_element * elements);
  return call_without_limit(lua);
}

/// A setting lasts until the script ends.
int change_setting(lua_State* lua) {
  context_of(lua).is_reusable = false;
  return call_guarded(lua);
}

/// With other limits, one large index would make a text of gigabytes.
int change_sparse_arrays(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) <= 1, 2, "the limits of sparse arrays are fixed");
  return change_setting(lua);
}

/// LuaBitOp 1.0.2 writes outside its buffer if the number of digits is the lowest integer.
int to_hex(lua_State* lua) {
  constexpr lua_Number digits_max = 8;
  if (!lua_isnone(lua, 2)) {
    lua_pushnumber(lua, std::clamp(luaL_checknumber(lua, 2), -digits_max, digits_max));
    lua_replace(lua, 2);
  }
  return call_guarded(lua);
}

}  // namespace

void open_packaged_libraries(lua_State* lua) {
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  lua_getfield(lua, -1, "encode_keep_buffer");  // it would be memory that nobody counts
  lua_pushboolean(lua, 0);
  lua_call(lua, 1, 0);
  guard_function(lua, "encode", encode_json);
  guard_function(lua, "decode", decode_json);
  guard_function(lua, "encode_sparse_array", change_sparse_arrays);
  for (const char* const name :
       {"encode_max_depth", "decode_max_depth", "encode_number_precision", "encode_keep_buffer",
        "encode_invalid_numbers", "decode_invalid_numbers"}) {
    guard_function(lua, name, change_setting);
  }
  lua_pushnil(lua);
  lua_setfield(lua, -2, "new");  // it would give the functions without these guards
  lua_setglobal(lua, "cjson");

  lua_pushcfunction(lua, luaopen_bit);
  lua_call(lua, 0, 1);
  guard_function(lua, "tohex", to_hex);
  lua_setglobal(lua, "bit");
}

}  // namespace kv::dialects

#else

void kv::dialects::open_packaged_libraries(lua_State*) {}

#endif
