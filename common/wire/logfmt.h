// Log fields: key=value, separated by blanks. Values are quoted where needed.
#pragma once

#include <charconv>
#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "common/wire/log_events.h"

namespace kv::wire {

/// Whether `value` needs no quotes.
bool is_bare_in_logfmt(std::string_view value);

/// Appends `value`. It stays bare if it is printable UTF-8 and not empty, without blank, quote,
/// backslash or equals sign. Otherwise it gets double quotes, with \" \\ \n \r \t, and \u00NN for a
/// byte NN that is not printable UTF-8. So a log line always stays one line.
void append_logfmt_value(std::string& line, std::string_view value);

/// The name of a field. The literal "event" does not compile: pass an Event instead.
struct FieldName {
  template <std::size_t size>
  consteval FieldName(const char (&literal)[size]) : text(literal, size - 1) {
    if (text == "event") {
      declare_the_event_in_log_events_h_and_pass_its_enumerator();
    }
  }
  template <std::convertible_to<std::string_view> Text>
    requires(!std::is_array_v<Text>)
  FieldName(const Text& name) : text(name) {}

  std::string_view text;

 private:
  static void declare_the_event_in_log_events_h_and_pass_its_enumerator() {}
};

/// Collects the fields of a line: LogFields{}.add(Event::vote).add("term", 3).
class LogFields {
 public:
  LogFields& add(Event event) {
    text_.append(text_.empty() ? "" : " ").append(event_field(event));
    return *this;
  }

  LogFields& add(FieldName key, std::string_view value) {
    begin(key);
    append_logfmt_value(text_, value);
    return *this;
  }

  template <std::integral T>
  LogFields& add(FieldName key, T value) {
    begin(key);
    char digits[24];
    const auto end = std::to_chars(digits, digits + sizeof digits, value).ptr;
    text_.append(digits, end);
    return *this;
  }

  LogFields& add(FieldName key, const char* value) { return add(key, std::string_view{value}); }

  const std::string& text() const& { return text_; }
  std::string text() && { return std::move(text_); }
  void clear() { text_.clear(); }

 private:
  void begin(FieldName key) {
    if (!text_.empty()) {
      text_ += ' ';
    }
    text_ += key.text;
    text_ += '=';
  }

  std::string text_;
};

}  // namespace kv::wire
