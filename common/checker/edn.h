// Reads EDN, the notation of Clojure's data, as far as Jepsen's histories need it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"

namespace kv::checker {

/// A value. Tags such as `#inst` are dropped.
struct Edn {
  /// `word`: nil, a number, a keyword, a symbol or a character. `list`: also a vector or a set.
  enum class Kind : std::uint8_t { word, string, list, map };
  static constexpr std::size_t depth_max = 100;

  Kind kind = Kind::word;
  std::string text = "nil";  // of a word as written; of a string without quotes and escapes
  std::vector<Edn> parts{};  // of a list; of a map: each key, then its value

  bool is(std::string_view word) const { return kind == Kind::word && text == word; }
  bool is_pair() const { return kind == Kind::list && parts.size() == 2; }
  /// The value of a keyword in a map. Null if there is none.
  const Edn* find(std::string_view keyword) const;
};

/// Removes blanks, commas and a comment from the front.
void skip_edn_blanks(std::string_view& text);

/// Removes one value from the front.
Result<Edn> read_edn(std::string_view& text);

/// Finds where a collection ends that may have many lines, without parsing it.
class EdnBrackets {
 public:
  /// The number of bytes of `line` that belong to it.
  std::size_t pass(std::string_view line);
  bool is_open() const { return depth_ > 0; }

 private:
  std::size_t depth_ = 0;
  bool in_string_ = false;
};

/// One text for equal values. A string that is not inside a collection has no quotes.
std::string plain_text_of(const Edn& value);

}  // namespace kv::checker
