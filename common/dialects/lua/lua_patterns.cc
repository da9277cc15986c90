// string.find, match, gmatch and gsub, as section 5.4.1 of Lua 5.1's manual describes them.
//
// Lua's own matcher can't be interrupted, takes polynomial time, and recurses without a limit. This
// one pays for each step from the request's budget. Replicas and replays depend on its exact
// results, also on the step at which the budget ends.
#include <algorithm>
#include <array>
#include <cctype>
#include <cstring>

#include "common/dialects/lua/lua_context.h"

namespace kv::dialects {
namespace {

constexpr std::size_t no_match = ByteView::npos;

/// Whether `byte` belongs to the class %letter. Any other character after a % means itself.
bool is_in_class(unsigned char byte, unsigned char letter) {
  const auto unless_capital = [letter](int is_in) {
    return (is_in != 0) != (std::isupper(letter) != 0);
  };
  switch (std::tolower(letter)) {
    case 'a':
      return unless_capital(std::isalpha(byte));
    case 'c':
      return unless_capital(std::iscntrl(byte));
    case 'd':
      return unless_capital(std::isdigit(byte));
    case 'l':
      return unless_capital(std::islower(byte));
    case 'p':
      return unless_capital(std::ispunct(byte));
    case 's':
      return unless_capital(std::isspace(byte));
    case 'u':
      return unless_capital(std::isupper(byte));
    case 'w':
      return unless_capital(std::isalnum(byte));
    case 'x':
      return unless_capital(std::isxdigit(byte));
    case 'z':
      return unless_capital(byte == 0 ? 1 : 0);
    default:
      return byte == letter;
  }
}

/// `set` is what stands between the brackets.
bool is_in_set(unsigned char byte, ByteView set) {
  const bool is_inverted = set.starts_with('^');
  const auto at = [set](std::size_t index) { return static_cast<unsigned char>(set[index]); };
  bool is_in = false;
  for (std::size_t i = is_inverted ? 1 : 0; i < set.size() && !is_in; ++i) {
    if (set[i] == '%' && i + 1 < set.size()) {
      is_in = is_in_class(byte, at(++i));
    } else if (i + 2 < set.size() && set[i + 1] == '-') {
      is_in = at(i) <= byte && byte <= at(i + 2);
      i += 2;
    } else {
      is_in = at(i) == byte;
    }
  }
  return is_in != is_inverted;
}

/// Raises Lua's errors for a malformed pattern when it comes to the place.
class Matcher {
 public:
  static constexpr int depth_max = 1000;

  Matcher(lua_State* lua, ByteView text)
      : lua_(lua), budget_(context_of(lua).budget()), text_(text) {}

  /// Where a match of `pattern` that begins at `at` ends, or no_match.
  std::size_t match_at(std::size_t at, ByteView pattern) {
    count_ = 0;
    pay(1);
    return match(at, pattern, 0);
  }

  /// Without captures, the first one is the whole match.
  void push_capture(std::size_t number, ByteView whole) const {
    pay(work_of_a_capture);
    if (number >= count_) {
      number == 0 ? push_string(lua_, whole) : raise("invalid capture index");
    } else if (const Capture& capture = captures_[number]; capture.bytes == unfinished) {
      raise("unfinished capture");
    } else if (capture.bytes == position) {
      lua_pushinteger(lua_, static_cast<lua_Integer>(capture.begin + 1));
    } else {
      push_string(lua_, text_.substr(capture.begin, capture.bytes));
    }
  }

  /// Returns how many it has pushed: at least `least`.
  int push_captures(ByteView whole, std::size_t least) const {
    const std::size_t count = std::max(count_, least);
    luaL_checkstack(lua_, static_cast<int>(count), "too many captures");
    for (std::size_t number = 0; number < count; ++number) {
      push_capture(number, whole);
    }
    return static_cast<int>(count);
  }

 private:
  static constexpr std::size_t work_of_an_item = 3;
  static constexpr std::size_t work_of_a_capture = 8;
  static constexpr std::size_t unfinished = ByteView::npos;
  static constexpr std::size_t position = ByteView::npos - 1;
  struct Capture {
    std::size_t begin;
    std::size_t bytes;  // or one of the two above
  };

  void raise(const char* why) const { luaL_error(lua_, "%s", why); }

  void pay(std::size_t work) const {
    if (!budget_.spend(work)) {
      raise_if_stopped(lua_);
    }
  }

  std::size_t match(std::size_t at, ByteView pattern, int depth) {
    if (depth > depth_max) {
      stop_script(lua_, "a pattern has at most 1000 captures and repeated items");
    }
    while (!pattern.empty() && at != no_match) {
      pay(work_of_an_item);
      const char second = pattern.size() > 1 ? pattern[1] : '\0';
      if (pattern[0] == '(') {
        return open_capture(at, pattern.substr(1), depth + 1);
      }
      if (pattern[0] == ')') {
        return close_capture(at, pattern.substr(1), depth + 1);
      }
      if (pattern == "$") {
        return at == text_.size() ? at : no_match;
      }
      if (pattern[0] == '%' &&
          (second == 'b' || second == 'f' || (second >= '0' && second <= '9'))) {
        pattern.remove_prefix(2);
        at = second == 'b'   ? match_balanced(at, pattern)
             : second == 'f' ? match_frontier(at, pattern)
                             : match_again(at, second);
        continue;
      }
      const ByteView item = take_item(pattern);
      if (!pattern.empty() && ByteView{"*+-?"}.contains(pattern[0])) {
        return match_repeated(at, item, pattern[0], pattern.substr(1), depth + 1);
      }
      at = is_item_at(at, item) ? at + 1 : no_match;
    }
    return at;
  }

  /// Takes a character, a class or a set from the front.
  ByteView take_item(ByteView& pattern) const {
    std::size_t bytes = pattern[0] == '%' ? 2 : 1;
    if (pattern[0] == '[') {
      bytes = pattern.starts_with("[^") ? 2 : 1;
      do {  // the first character may be a ]
        bytes += bytes < pattern.size() && pattern[bytes] == '%' ? 2 : 1;
      } while (bytes < pattern.size() && pattern[bytes] != ']');
      pay(++bytes);
    }
    if (bytes > pattern.size()) {
      raise(pattern[0] == '%' ? "malformed pattern (ends with '%')"
                              : "malformed pattern (missing ']')");
    }
    const ByteView item = pattern.substr(0, bytes);
    pattern.remove_prefix(bytes);
    return item;
  }

  bool is_item(char byte, ByteView item) const {
    pay(item.size());
    const auto value = static_cast<unsigned char>(byte);
    if (item.size() == 1) {
      return item[0] == '.' || item[0] == byte;
    }
    return item[0] == '%' ? is_in_class(value, static_cast<unsigned char>(item[1]))
                          : is_in_set(value, item.substr(1, item.size() - 2));
  }

  bool is_item_at(std::size_t at, ByteView item) const {
    return at < text_.size() && is_item(text_[at], item);
  }

  /// `how` is * + ? for as many as possible, or - for as few.
  std::size_t match_repeated(std::size_t at, ByteView item, char how, ByteView rest, int depth) {
    if (how == '-') {
      std::size_t end = match(at, rest, depth);
      while (end == no_match && is_item_at(at, item)) {
        end = match(++at, rest, depth);
      }
      return end;
    }
    const std::size_t least = how == '+' ? 1 : 0;
    std::size_t count = 0;
    while ((how != '?' || count == 0) && is_item_at(at + count, item)) {
      ++count;
    }
    for (std::size_t tries = count + 1; tries > least; --tries) {
      if (const std::size_t end = match(at + tries - 1, rest, depth); end != no_match) {
        return end;
      }
    }
    return no_match;
  }

  std::size_t open_capture(std::size_t at, ByteView rest, int depth) {
    if (count_ == captures_.size()) {
      raise("too many captures");
    }
    const bool is_position = rest.starts_with(')');
    captures_[count_++] = {.begin = at, .bytes = is_position ? position : unfinished};
    const std::size_t end = match(at, rest.substr(is_position ? 1 : 0), depth);
    count_ -= end == no_match ? 1 : 0;
    return end;
  }

  std::size_t close_capture(std::size_t at, ByteView rest, int depth) {
    for (std::size_t number = count_; number > 0; --number) {
      if (Capture& capture = captures_[number - 1]; capture.bytes == unfinished) {
        capture.bytes = at - capture.begin;
        const std::size_t end = match(at, rest, depth);
        capture.bytes = end == no_match ? unfinished : capture.bytes;
        return end;
      }
    }
    raise("invalid pattern capture");
    return no_match;
  }

  /// %bxy: from an x to the y that balances it.
  std::size_t match_balanced(std::size_t at, ByteView& pattern) const {
    if (pattern.size() < 2) {
      raise("unbalanced pattern");
    }
    const char opening = pattern[0];
    const char closing = pattern[1];
    pattern.remove_prefix(2);
    if (at == text_.size() || text_[at] != opening) {
      return no_match;
    }
    for (std::size_t open = 1; ++at < text_.size(); pay(1)) {
      if (text_[at] != closing) {
        open += text_[at] == opening ? 1 : 0;
      } else if (--open == 0) {
        return at + 1;
      }
    }
    return no_match;
  }

  /// %f[set]: between a character outside the set and one in it. Outside the text are zeros.
  std::size_t match_frontier(std::size_t at, ByteView& pattern) const {
    if (!pattern.starts_with('[')) {
      raise("missing '[' after '%f' in pattern");
    }
    const ByteView set = take_item(pattern);
    const char before = at == 0 ? '\0' : text_[at - 1];
    const char after = at == text_.size() ? '\0' : text_[at];
    return !is_item(before, set) && is_item(after, set) ? at : no_match;
  }

  /// %1 to %9: the text of an earlier capture.
  std::size_t match_again(std::size_t at, char digit) const {
    const auto number = static_cast<std::size_t>(digit - '1');
    if (digit == '0' || number >= count_ || captures_[number].bytes == unfinished) {
      raise("invalid capture index");
      return no_match;
    }
    const Capture& capture = captures_[number];
    if (capture.bytes == position) {
      return no_match;
    }
    pay(capture.bytes / string_bytes_in_work);
    const bool is_same = text_.substr(at).starts_with(text_.substr(capture.begin, capture.bytes));
    return is_same ? at + capture.bytes : no_match;
  }

  lua_State* const lua_;
  commands::Budget& budget_;
  const ByteView text_;
  std::size_t count_ = 0;  // of captures_
  std::array<Capture, LUA_MAXCAPTURES> captures_{};
};

// --- the functions -------------------------------------------------------------------------------

/// A pattern ends at its first zero byte.
ByteView pattern_at(lua_State* lua, int index) {
  const ByteView pattern = string_argument(lua, index);
  spend(lua, pattern.size());
  return pattern.substr(0, pattern.find('\0'));
}

/// Whether it began with a ^.
bool take_anchor(ByteView& pattern) {
  const bool is_anchored = pattern.starts_with('^');
  pattern.remove_prefix(is_anchored ? 1 : 0);
  return is_anchored;
}

/// The third argument counts from 1, or from the end if it is negative.
std::size_t start_offset(lua_State* lua, ByteView text) {
  const lua_Integer given = luaL_optinteger(lua, 3, 1);
  const lua_Integer index = given < 0 ? given + std::ssize(text) : given - 1;
  return static_cast<std::size_t>(std::clamp<lua_Integer>(index, 0, std::ssize(text)));
}

int push_positions(lua_State* lua, std::size_t begin, std::size_t end) {
  lua_pushinteger(lua, static_cast<lua_Integer>(begin + 1));
  lua_pushinteger(lua, static_cast<lua_Integer>(end));
  return 2;
}

int push_nothing(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int search(lua_State* lua, bool gives_positions) {
  const ByteView text = string_argument(lua, 1);
  ByteView pattern = pattern_at(lua, 2);
  const std::size_t first = start_offset(lua, text);
  const std::size_t last = take_anchor(pattern) ? first : text.size();
  Matcher matcher{lua, text};
  for (std::size_t begin = first; begin <= last; ++begin) {
    if (const std::size_t end = matcher.match_at(begin, pattern); end != no_match) {
      const int positions = gives_positions ? push_positions(lua, begin, end) : 0;
      return positions +
             matcher.push_captures(text.substr(begin, end - begin), gives_positions ? 0 : 1);
    }
  }
  return push_nothing(lua);
}

int string_match(lua_State* lua) {
  return search(lua, false);
}

int string_find(lua_State* lua) {
  const ByteView text = string_argument(lua, 1);
  if (pattern_at(lua, 2).find_first_of("^$*+?.([%-") != ByteView::npos &&
      lua_toboolean(lua, 4) == 0) {
    return search(lua, true);
  }
  const ByteView wanted = string_at(lua, 2);
  const ByteView rest = text.substr(start_offset(lua, text));
  // In linear time, unlike ByteView::find().
  const void* const found = ::memmem(rest.data(), rest.size(), wanted.data(), wanted.size());
  const char* const end =
      found == nullptr ? text.data() + text.size() : static_cast<const char*>(found);
  spend(lua, static_cast<std::size_t>(end - rest.data()) /
                 (wanted.size() == 1 ? string_bytes_in_work : 4));
  if (found == nullptr) {
    return push_nothing(lua);
  }
  const auto begin = static_cast<std::size_t>(end - text.data());
  return push_positions(lua, begin, begin + wanted.size());
}

/// Its upvalues are the text, the pattern, and where the next search begins.
int next_match(lua_State* lua) {
  const ByteView text = string_at(lua, lua_upvalueindex(1));
  const ByteView pattern = pattern_at(lua, lua_upvalueindex(2));
  const auto first = static_cast<std::size_t>(lua_tointeger(lua, lua_upvalueindex(3)));
  Matcher matcher{lua, text};
  for (std::size_t begin = first; begin <= text.size(); ++begin) {
    if (const std::size_t end = matcher.match_at(begin, pattern); end != no_match) {
      lua_pushinteger(lua, static_cast<lua_Integer>(std::max(end, begin + 1)));
      lua_replace(lua, lua_upvalueindex(3));
      return matcher.push_captures(text.substr(begin, end - begin), 1);
    }
  }
  return 0;
}

int string_gmatch(lua_State* lua) {
  string_argument(lua, 1);
  string_argument(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

/// The third argument of gsub is a text, with %0 to %9.
void add_filled_text(lua_State* lua, const Matcher& matcher, ByteView whole, luaL_Buffer& result) {
  const ByteView text = string_at(lua, 3);
  spend(lua, text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text[i] == '%';
    i += is_escape ? 1 : 0;
    const char byte = i < text.size() ? text[i] : '\0';
    if (!is_escape || byte < '0' || byte > '9') {
      luaL_addlstring(&result, &byte, 1);
      continue;
    }
    byte == '0' ? push_string(lua, whole)
                : matcher.push_capture(static_cast<std::size_t>(byte - '1'), whole);
    luaL_addvalue(&result);
  }
}

/// The third argument of gsub is a function or a table.
void add_computed_text(lua_State* lua, const Matcher& matcher, ByteView whole,
                       luaL_Buffer& result) {
  if (lua_isfunction(lua, 3)) {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.push_captures(whole, 1), 1);
  } else {
    matcher.push_capture(0, whole);
    lua_gettable(lua, 3);
  }
  if (lua_toboolean(lua, -1) == 0) {
    lua_pop(lua, 1);
    push_string(lua, whole);
  } else if (lua_isstring(lua, -1) == 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  spend(lua, lua_type(lua, -1) == LUA_TNUMBER ? work_of_a_conversion : lua_objlen(lua, -1) / 16);
  write_out_long_integer(lua, -1);
  luaL_addvalue(&result);
}

int string_gsub(lua_State* lua) {
  const ByteView text = string_argument(lua, 1);
  ByteView pattern = pattern_at(lua, 2);
  const bool is_text = lua_isstring(lua, 3) != 0;
  // An int, as in Lua's own gsub. So math.huge replaces nothing: it is 0 on x86, and -1 on Arm.
  const int most = luaL_optint(lua, 4, std::ssize(text) + 1);
  luaL_argcheck(lua, is_text || lua_isfunction(lua, 3) || lua_istable(lua, 3), 3,
                "string/function/table expected");
  const std::size_t last = take_anchor(pattern) ? 0 : text.size();
  Matcher matcher{lua, text};
  luaL_Buffer result;
  luaL_buffinit(lua, &result);
  lua_Integer count = 0;
  std::size_t copied = 0;
  for (std::size_t begin = 0; begin <= last && count < most;) {
    const std::size_t end = matcher.match_at(begin, pattern);
    if (end != no_match) {
      luaL_addlstring(&result, text.data() + copied, begin - copied);
      (is_text ? add_filled_text : add_computed_text)(lua, matcher, text.substr(begin, end - begin),
                                                      result);
      copied = end;
      ++count;
    }
    begin = std::max(copied, begin + 1);
  }
  spend(lua, text.size() / 2);
  luaL_addlstring(&result, text.data() + copied, text.size() - copied);
  luaL_pushresult(&result);
  spend(lua, work_of_making(lua, -1));
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void add_pattern_functions(lua_State* lua) {
  constexpr luaL_Reg functions[] = {{"find", string_find},     {"match", string_match},
                                    {"gmatch", string_gmatch}, {"gfind", string_gmatch},
                                    {"gsub", string_gsub},     {nullptr, nullptr}};
  luaL_register(lua, nullptr, functions);
}

}  // namespace kv::dialects
