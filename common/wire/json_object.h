// Writes a JSON object on one line: `{"ops": 7, "p50_us": 1.250, "errors": {"unknown": 1}}`.
//
// Members keep their order. Scripts search this text with grep and sed, so the space after each
// colon and comma is part of the format. Boost.JSON can't write it: it has no option for spaces,
// writes 1.5 as 1.5E0, and copies bytes that are not UTF-8.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace kv::wire {

class JsonObject {
 public:
  /// `value` is a text, number, bool, enum, JsonObject or struct with fields(), or a vector or an
  /// optional of these. In a text, bytes that are not UTF-8 become U+FFFD. A double gets three
  /// decimals, and is null if it is not finite.
  template <typename T>
  JsonObject& add(std::string_view name, const T& value) {
    begin_member(name);
    write(value);
    return *this;
  }

  /// The shortest text that reads back as this number: 7, 1.25, 1e+06. Null if it is not finite.
  JsonObject& add_shortest(std::string_view name, double number);

  /// The object is a visitor: T::fields(value, object) adds all fields of a struct.
  JsonObject& operator()(std::string_view name, const auto& value) { return add(name, value); }

  /// Without a line end.
  std::string text() const { return "{" + members_ + "}"; }

 private:
  void begin_member(std::string_view name);
  void write(std::string_view text);
  void write(double number);
  void write(const JsonObject& nested) { members_ += nested.text(); }

  template <std::integral T>
  void write(T number) {
    // JavaScript's numbers are exact up to 2^53. Larger ones are IDs, and become text.
    constexpr std::uint64_t exact_max = std::uint64_t{1} << 53;
    if constexpr (std::same_as<T, bool>) {
      members_ += number ? "true" : "false";
    } else if (std::cmp_less_equal(number, exact_max)) {
      members_ += std::to_string(number);
    } else {
      write(std::to_string(number));
    }
  }

  template <typename T>
    requires std::is_enum_v<T>
  void write(T value) {
    if constexpr (requires { name_of(value); }) {
      write(name_of(value));
    } else {
      write(static_cast<std::uint64_t>(value));
    }
  }

  template <typename T>
  void write(const std::vector<T>& values) {
    members_ += '[';
    for (const T& value : values) {
      members_ += &value == values.data() ? "" : ", ";
      write(value);
    }
    members_ += ']';
  }

  template <typename T>
  void write(const std::optional<T>& value) {
    value ? write(*value) : void(members_ += "null");
  }

  template <typename T>
    requires requires(const T& value, JsonObject& visit) { T::fields(value, visit); }
  void write(const T& value) {
    JsonObject nested;
    T::fields(value, nested);
    write(nested);
  }

  std::string members_;
};

}  // namespace kv::wire
