// Makes another list, or a sum, from a list.
#pragma once

#include <functional>
#include <ranges>
#include <type_traits>
#include <vector>

namespace kv {

/// What `convert`, a function or a pointer to a member, gives for each item, in their order.
auto transformed(auto&& items, auto&& convert) {
  return items | std::views::transform(std::ref(convert)) | std::ranges::to<std::vector>();
}

/// Adds up the numbers that `number_of` gives for the items.
auto sum_of(const auto& items, const auto& number_of) {
  std::remove_cvref_t<decltype(std::invoke(number_of, *items.begin()))> sum = 0;
  for (const auto& item : items) {
    sum += std::invoke(number_of, item);
  }
  return sum;
}

}  // namespace kv
