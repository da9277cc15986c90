// A list as one text. fmt::join does the same, but takes seconds to compile in each source.
#pragma once

#include <string>
#include <string_view>
#include <type_traits>

namespace kv {

/// The parts, which are texts or integers, with `separator` between them.
std::string joined(const auto& parts, std::string_view separator) {
  std::string text;
  std::string_view before;
  for (const auto& part : parts) {
    text += before;
    before = separator;
    if constexpr (std::is_integral_v<std::remove_cvref_t<decltype(part)>>) {
      text += std::to_string(part);
    } else {
      text += part;
    }
  }
  return text;
}

}  // namespace kv
