// Parses the names that name_of() writes: the name of a Verb or a Status.
#pragma once

#include <optional>
#include <string_view>

#include "common/kv/command.h"

namespace kv {

template <typename Enum>
std::optional<Enum> named(std::string_view name) {
  for (int number = 0; number <= static_cast<int>(last_of(Enum{})); ++number) {
    if (name_of(static_cast<Enum>(number)) == name) {
      return static_cast<Enum>(number);
    }
  }
  return std::nullopt;
}

/// Whether a log's `verb` names a read of one key, such as get.
inline bool names_read_of_key(std::string_view verb) {
  return reads_one_key(named<Verb>(verb).value_or(Verb::ping));
}

}  // namespace kv
