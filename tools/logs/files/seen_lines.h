// Recognizes lines that were read before, since people keep copies of logs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <boost/unordered/unordered_flat_set.hpp>

#include "common/core/hash.h"

namespace kv::logs {

/// Remembers lines by a hash of 64 bits. Takes about 70 MiB at most; after lines_max lines, all
/// others count as new.
class SeenLines {
 public:
  static constexpr std::size_t lines_max = std::size_t{4} * 1024 * 1024;

  /// Whether the same `line` came before. A client's line is the same with any phase, since
  /// `quintet run` marks its copy with the right one.
  bool again(std::string_view line) {
    if (seen_.size() == lines_max / 4) {
      seen_.reserve(lines_max);  // to grow once more, when full, would take half as much again
    }
    const std::size_t client = line.substr(0, client_column_max).find(" client=");
    const std::uint64_t hash = client == line.npos ? hash_of(line)
                                                   : hash_of(line.substr(0, line.find(' '))) ^
                                                         hash_of(line.substr(client));
    return seen_.size() < lines_max && !seen_.insert(hash).second;
  }

 private:
  static constexpr std::size_t client_column_max = 50;  // behind the time, level and phase

  boost::unordered_flat_set<std::uint64_t> seen_;
};

}  // namespace kv::logs
