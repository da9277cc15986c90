// Knows approximately how long ago each key was used, so that a cache can first erase what was not
// used for longest.
//
// Takes two bytes for each 64 to 128 bytes of the store's limit. Keys in the same bucket share its
// age: the last use of any of them.
#pragma once

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstdint>
#include <memory>

#include "common/core/bytes.h"
#include "common/core/hash.h"

namespace kv {

/// Any number of threads may use it at once.
class KeyAges {
 public:
  static constexpr std::uint64_t buckets_max = std::uint64_t{1} << 30;

  explicit KeyAges(std::uint64_t store_bytes)
      : buckets_(std::clamp<std::uint64_t>(std::bit_ceil(store_bytes / bytes_of_a_use), steps,
                                           buckets_max)),
        used_(std::make_unique<std::atomic<std::uint16_t>[]>(buckets_)) {}

  void touch(ByteView key) {
    used_[bucket_of(key)].store(now(uses_.fetch_add(1, std::memory_order_relaxed)),
                                std::memory_order_relaxed);
  }
  /// Lets all keys age as by one use for each 128 bytes, because a cache of long values has few
  /// uses between its evictions. One step is enough to tell two uses apart.
  void advance(std::uint64_t bytes) {
    if (bytes >= long_bytes_min) {
      uses_.fetch_add(std::min(bytes / bytes_of_a_use, buckets_ / steps),
                      std::memory_order_relaxed);
    }
  }
  /// The age counts in steps of `buckets_ / 1024` uses of any keys. After 65,536 steps it starts
  /// again at 0.
  std::uint16_t age(ByteView key) const {
    return static_cast<std::uint16_t>(now(uses_.load(std::memory_order_relaxed)) -
                                      used_[bucket_of(key)].load(std::memory_order_relaxed));
  }

 private:
  static constexpr std::uint64_t steps = 1024;  // take as many uses as there are buckets
  static constexpr std::uint64_t bytes_of_a_use = 128;
  /// A cache holds so many shorter values that their uses alone give them different ages.
  static constexpr std::uint64_t long_bytes_min = 1024;

  std::uint64_t bucket_of(ByteView key) const { return hash_of(key) & (buckets_ - 1); }
  std::uint16_t now(std::uint64_t uses) const {
    return static_cast<std::uint16_t>(uses / (buckets_ / steps));
  }

  const std::uint64_t buckets_;
  const std::unique_ptr<std::atomic<std::uint16_t>[]> used_;
  std::atomic<std::uint64_t> uses_{0};
};

}  // namespace kv
