// How long the segments of a journal are: they begin small, and double up to a limit.
//
// A server's segments have 320 KiB, then 1.25, 2.5, 5, 10 and 20 MiB, and from then on 32 MiB,
// unless its JournalPlan asks for less. A length follows from the one before, so a restart
// continues with the same lengths.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/storage/journal_format.h"

namespace kv::storage {

/// All lengths are whole units of the journal.
class SegmentSizes {
 public:
  /// The shortest segment holds a header, a batch, and the marker at the end.
  static constexpr std::uint64_t bytes_min = 3 * wire::journal_unit_bytes;
  /// With this default, the second segment holds the longest value, of 1 MiB.
  static constexpr std::uint64_t first_bytes_default = 320 * 1024;
  static constexpr std::uint64_t bytes_max_default = 32 * 1024 * 1024;

  /// It raises both to bytes_min, and lowers `first_bytes` to `bytes_max`.
  SegmentSizes(std::uint64_t first_bytes, std::uint64_t bytes_max)
      : bytes_max_(std::max(bytes_max, bytes_min)),
        first_bytes_(std::clamp(first_bytes, bytes_min, bytes_max_)) {}

  std::uint64_t first_bytes() const { return first_bytes_; }
  std::uint64_t bytes_max() const { return bytes_max_; }
  /// The length of the segment after one of `bytes`. The second one is four times as long as the
  /// first, because it is most of a new journal's reserve for a full disk.
  std::uint64_t bytes_after(std::uint64_t bytes) const {
    return std::min(2 * std::max(bytes, 2 * first_bytes_), bytes_max_);
  }

 private:
  std::uint64_t bytes_max_;
  std::uint64_t first_bytes_;
};

}  // namespace kv::storage
