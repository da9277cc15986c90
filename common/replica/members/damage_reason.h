// Lets a tool recognize from a replica's health report that the majority has marked the replica as
// damaged.
#pragma once

#include <string_view>

namespace kv {

/// The health report of a damaged replica begins with these words.
inline constexpr std::string_view why_damaged = "this replica is damaged";

}  // namespace kv
