// A list as one text. fmt::join does the same, but takes seconds to compile in each source.
#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>

#include <boost/algorithm/string/join.hpp>

#include "common/core/transformed.h"

namespace kv {

/// The parts, which are texts or integers, with `separator` between them.
std::string joined(const auto& parts, std::string_view separator) {
  return boost::algorithm::join(
      transformed(parts, [](const auto& part) { return fmt::format("{}", part); }), separator);
}

}  // namespace kv
