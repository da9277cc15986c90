#include "common/wire/json_object.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>

#include "common/core/utf8.h"

namespace kv::wire {

JsonObject& JsonObject::add_shortest(std::string_view name, double number) {
  if (!std::isfinite(number)) {
    return add(name, number);
  }
  begin_member(name);
  char digits[32];
  members_.append(digits, std::to_chars(digits, digits + sizeof digits, number).ptr);
  return *this;
}

void JsonObject::begin_member(std::string_view name) {
  members_ += members_.empty() ? "" : ", ";
  write(name);
  members_ += ": ";
}

void JsonObject::write(double number) {
  members_ += std::isfinite(number) ? fmt::format("{:.3f}", number) : "null";
}

void JsonObject::write(std::string_view text) {
  members_ += '"';
  while (!text.empty()) {
    const Character next = first_character(text);
    if (next.length == 0) {
      append_utf8(members_, replacement_character);
    } else if (next.code < 0x20) {
      members_ += fmt::format("\\u{:04x}", next.code);
    } else if (next.code == '"' || next.code == '\\') {
      members_ += {'\\', text.front()};
    } else {
      members_ += text.substr(0, next.length);
    }
    text.remove_prefix(std::max<std::size_t>(next.length, 1));
  }
  members_ += '"';
}

}  // namespace kv::wire
