// How a tool learns from a replica's health that the majority has marked it as damaged.
#pragma once

#include <string_view>

namespace kv {

/// The reason of such a replica begins with these words, since release 0.5.0.
inline constexpr std::string_view why_damaged = "this replica is damaged";

}  // namespace kv
