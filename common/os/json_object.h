// Writes a JSON object on one line: `{"ops": 7, "p50_us": 1.250, "errors": {"unknown": 1}}`.
//
// Members keep their order. Scripts search this text with grep and sed, so the space after each
// colon and comma is part of the format.
#pragma once

#include <concepts>
#include <string>
#include <string_view>
#include <vector>

namespace kv::host {

class JsonObject {
 public:
  JsonObject& add(std::string_view name, std::string_view text);
  JsonObject& add(std::string_view name, const JsonObject& nested);
  JsonObject& add_list(std::string_view name, const std::vector<JsonObject>& list);
  JsonObject& add_null(std::string_view name) { return add_member(name, "null"); }

  JsonObject& add(std::string_view name, std::same_as<bool> auto truth) {
    return add_member(name, truth ? "true" : "false");
  }

  template <std::integral T>
  requires(!std::same_as<T, bool>) JsonObject& add(std::string_view name, T number) {
    return add_member(name, std::to_string(number));
  }

  /// With three decimals: 1.250. Null if it is not finite.
  JsonObject& add(std::string_view name, double number);

  /// The shortest text that reads back as this number: 7, 1.25, 1e+06. Null if it is not finite.
  JsonObject& add_shortest(std::string_view name, double number);

  /// Without a line end.
  std::string text() const { return "{" + members_ + "}"; }

 private:
  JsonObject& add_member(std::string_view name, std::string_view json);

  std::string members_;
};

}  // namespace kv::host
