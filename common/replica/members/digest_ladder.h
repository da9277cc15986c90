// Keeps a few digests (checksums of the data at a log index), so that replicas at different indexes
// still have a digest in common to compare.
//
// The ladder keeps the latest digests, and those at the last two multiples of 16, 64, 256 and so
// on. The further apart two replicas are, the older is their newest common digest.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/replica/members/audited.h"

namespace kv {

class DigestLadder {
 public:
  static constexpr std::uint64_t first_step = 16;

  /// Add digests in ascending order of their indexes. Don't skip an index that is a multiple of
  /// first_step, because replicas that are far apart compare the digests at those indexes.
  void add(const DataDigest& digest) {
    kept_[digest.index % first_step] = digest;
    std::uint64_t step = first_step;
    for (std::size_t rung = 0; rung < rungs && digest.index % step == 0; ++rung, step *= 4) {
      kept_[first_step + 2 * rung + digest.index / step % 2] = digest;
    }
  }
  /// Returns all digests, the newest first.
  std::vector<DataDigest> all() const {
    std::vector<DataDigest> digests{kept_.begin(), kept_.end()};
    std::erase_if(digests, [](const DataDigest& each) { return each.index == 0; });
    std::ranges::sort(digests, std::ranges::greater{}, &DataDigest::index);
    digests.erase(std::unique(digests.begin(), digests.end()), digests.end());
    return digests;
  }

 private:
  static constexpr std::size_t rungs = 8;

  std::array<DataDigest, first_step + 2 * rungs> kept_{};
};

}  // namespace kv
