// Recognizes log lines that were read before. Users keep copies of logs beside the originals, and a
// copied line must not count twice.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <boost/unordered/unordered_flat_set.hpp>

#include "common/core/hash.h"

namespace kv::logs {

/// Remembers lines by a 64-bit hash, in at most about 70 MiB. After `lines_max` lines, every
/// further line counts as new.
class SeenLines {
 public:
  static constexpr std::size_t lines_max = std::size_t{4} * 1024 * 1024;

  /// Records `line`, and returns whether it was seen before. The phase field of a client's line is
  /// ignored, because `quintet run` writes the real phase into its copy of that line.
  bool again(std::string_view line) {
    if (seen_.size() == lines_max / 4) {
      seen_.reserve(lines_max);  // a later rehash would need 50 % more memory at its peak
    }
    const std::size_t client = line.substr(0, client_column_max).find(" client=");
    const std::uint64_t hash = client == line.npos ? hash_of(line)
                                                   : hash_of(line.substr(0, line.find(' '))) ^
                                                         hash_of(line.substr(client));
    return seen_.size() < lines_max && !seen_.insert(hash).second;
  }

 private:
  /// The search for ` client=` stops at this column, because only the time, level and phase come
  /// before that field.
  static constexpr std::size_t client_column_max = 50;

  boost::unordered_flat_set<std::uint64_t> seen_;
};

}  // namespace kv::logs
