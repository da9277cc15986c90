#include "common/os/json_object.h"

#include <fmt/format.h>

#include <charconv>
#include <cmath>

#include <boost/json/serialize.hpp>

#include "common/core/joined.h"
#include "common/core/transformed.h"

namespace kv::host {
namespace {

std::string json_string(std::string_view text) {
  return boost::json::serialize(boost::json::string_view{text.data(), text.size()});
}

}  // namespace

JsonObject& JsonObject::add(std::string_view name, std::string_view text) {
  return add_member(name, json_string(text));
}

JsonObject& JsonObject::add(std::string_view name, const JsonObject& nested) {
  return add_member(name, nested.text());
}

JsonObject& JsonObject::add_list(std::string_view name, const std::vector<JsonObject>& list) {
  return add_member(name, "[" + joined(transformed(list, &JsonObject::text), ", ") + "]");
}

// Boost.JSON does not write the numbers, because it would write 1.5 as 1.5E0.
JsonObject& JsonObject::add(std::string_view name, double number) {
  return add_member(name, std::isfinite(number) ? fmt::format("{:.3f}", number) : "null");
}

JsonObject& JsonObject::add_shortest(std::string_view name, double number) {
  if (!std::isfinite(number)) {
    return add_member(name, "null");
  }
  char digits[32];
  return add_member(name, {digits, std::to_chars(digits, digits + sizeof digits, number).ptr});
}

// Boost.JSON does not join the members, because it has no option for spaces.
JsonObject& JsonObject::add_member(std::string_view name, std::string_view json) {
  members_.append(members_.empty() ? "" : ", ").append(json_string(name)).append(": ").append(json);
  return *this;
}

}  // namespace kv::host
