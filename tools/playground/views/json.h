// Writes JSON for the page, field by field.
#pragma once

#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/core/bytes.h"

namespace kv::playground {

/// Appends `text` in quotes. Bytes that are not UTF-8 become U+FFFD.
void append_json_text(std::string& out, std::string_view text);

/// One object; end() closes it. It is also a visitor: T::fields(value, object) adds all fields of a
/// struct.
class JsonObject {
 public:
  explicit JsonObject(std::string& out) : out_(out) { out_ += '{'; }
  void end() { out_ += '}'; }

  template <typename T>
  JsonObject& operator()(std::string_view name, const T& value) {
    key(name);
    write(value);
    return *this;
  }
  /// Begins a field. The caller appends its value, as JSON, to the returned text.
  std::string& key(std::string_view name) {
    if (out_.back() != '{') {
      out_ += ',';
    }
    append_json_text(out_, name);
    out_ += ':';
    return out_;
  }

 private:
  /// JavaScript's numbers are exact up to 2^53. Larger ones are IDs, and become text.
  template <std::integral T>
  void write(T value) {
    constexpr std::uint64_t exact_max = std::uint64_t{1} << 53;
    const bool is_exact = std::cmp_less_equal(value, exact_max);
    char digits[24];
    const char* end = std::to_chars(digits, digits + sizeof digits, value).ptr;
    out_ += is_exact ? "" : "\"";
    out_.append(digits, static_cast<std::size_t>(end - digits));
    out_ += is_exact ? "" : "\"";
  }
  void write(bool value) { out_ += value ? "true" : "false"; }
  void write(std::string_view value) { append_json_text(out_, value); }
  void write(const std::string& value) { append_json_text(out_, value); }
  void write(const char* value) { append_json_text(out_, value); }

  template <typename T>
  requires std::is_enum_v<T>
  void write(T value) {
    if constexpr (requires { name_of(value); }) {
      write(std::string_view{name_of(value)});
    } else {
      write(static_cast<std::uint64_t>(value));
    }
  }

  template <typename T>
  void write(const std::vector<T>& values) {
    out_ += '[';
    for (std::size_t i = 0; i < values.size(); ++i) {
      out_ += i > 0 ? "," : "";
      write(values[i]);
    }
    out_ += ']';
  }

  template <typename T>
  void write(const std::optional<T>& value) {
    if (value) {
      write(*value);
    } else {
      out_ += "null";
    }
  }

  template <typename T>
  requires requires(const T& value, JsonObject& visit) { T::fields(value, visit); }
  void write(const T& value) {
    JsonObject object{out_};
    T::fields(value, object);
    object.end();
  }

  std::string& out_;
};

}  // namespace kv::playground
