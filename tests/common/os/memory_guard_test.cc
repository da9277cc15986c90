#include "common/os/process/limits/memory_guard.h"

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_memory_guard)

namespace {

constexpr std::uint64_t mebibyte = 1024 * 1024;

/// A store with a limit of 80 MiB, in a process whose memory is short from 90 MiB on.
struct GuardedStore {
  std::uint64_t limit_mib_at(std::uint64_t used_mib, std::uint64_t resident_mib) {
    resident_bytes = resident_mib * mebibyte;
    return guard.limit_at(used_mib * mebibyte) / mebibyte;
  }

  std::uint64_t resident_bytes = 0;
  MemoryGuard guard{80 * mebibyte, 90 * mebibyte, [this] { return resident_bytes; }};
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(the_limit_is_lower_only_while_memory_is_short, GuardedStore) {
  BOOST_TEST(limit_mib_at(59, 89) == 80U);
  BOOST_TEST(limit_mib_at(60, 90) == 60U);
  BOOST_TEST(limit_mib_at(59, 70) == 80U);
}

BOOST_FIXTURE_TEST_CASE(deletes_make_space_until_the_process_grows_again, GuardedStore) {
  BOOST_TEST(limit_mib_at(60, 90) == 60U);
  BOOST_TEST(limit_mib_at(50, 90) == 60U);
  BOOST_TEST(limit_mib_at(55, 92) == 55U);
}

BOOST_FIXTURE_TEST_CASE(a_store_below_half_of_its_limit_is_never_full, GuardedStore) {
  BOOST_TEST(limit_mib_at(39, 100) == 80U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
