// The names that a judged program sees. Node 1 of logs and scenarios is n0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/core/ids.h"
#include "common/core/number_text.h"

namespace kv::judge {

inline std::string node_name(NodeId node) {
  return "n" + std::to_string(node.value - 1);
}

/// Returns a name such as "c3". The client c0 only sends `init`.
inline std::string client_name(std::uint64_t client) {
  return "c" + std::to_string(client);
}

/// Returns 3 for "c3" or "n3". Returns nothing unless `name` is `letter` followed by a number.
inline std::optional<std::uint64_t> number_after(char letter, std::string_view name) {
  return name.starts_with(letter) ? wire::integer_of<std::uint64_t>(name.substr(1)) : std::nullopt;
}

}  // namespace kv::judge
