#include "common/storage/spare_segments.h"

#include <boost/test/unit_test.hpp>

#include "tests/common/storage/memory_disk.h"

namespace kv::storage {
BOOST_AUTO_TEST_SUITE(storage_spare_segments)

/// Release 0.7.0 leaves segments of 1 MiB on a small volume.
BOOST_AUTO_TEST_CASE(a_file_too_short_for_the_longest_value_does_not_become_the_reserve) {
  constexpr std::uint64_t reserve_bytes = 1280 * 1024;
  host::MemoryDisk disk;
  SpareSegments spares{{disk, "d", Sync::always}, reserve_bytes};
  spares.take_back({.path = "d/short", .file = nullptr, .bytes = 1024 * 1024});
  BOOST_TEST(!spares.has_reusable());
  BOOST_TEST(spares.has_excess());
  spares.take_back({.path = "d/long", .file = nullptr, .bytes = reserve_bytes});
  BOOST_TEST(spares.has_reusable());
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::storage
