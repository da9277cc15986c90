// Makes a list from another list.
#pragma once

#include <functional>
#include <ranges>
#include <vector>

namespace kv {

/// What `convert`, a function or a pointer to a member, gives for each item, in their order.
auto transformed(auto&& items, auto&& convert) {
  return items | std::views::transform(std::ref(convert)) | std::ranges::to<std::vector>();
}

}  // namespace kv
