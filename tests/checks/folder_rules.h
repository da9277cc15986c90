// Which folder may include which, and which are pure. docs/ARCHITECTURE.md says why. Paths are
// relative to the root of the tree.
#pragma once

#include <string_view>

namespace kv::tools {

bool is_in(std::string_view path, std::string_view folder);

/// Whether it lies in a folder of the table.
bool has_rule(std::string_view path);

bool may_include(std::string_view path, std::string_view target);

/// Pure code is told time, chance and messages, and touches nothing.
bool is_pure(std::string_view path);

}  // namespace kv::tools
