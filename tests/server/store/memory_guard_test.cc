#include "server/store/memory_guard.h"

#include <boost/test/unit_test.hpp>

#include "tests/must.h"

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_memory_guard)

namespace {

constexpr std::uint64_t mebibyte = 1024 * 1024;

struct GuardedStore {
  std::uint64_t limit_at(std::uint64_t used_bytes, bool has_spare_memory) {
    is_short = !has_spare_memory;
    return guard.limit_at(used_bytes);
  }

  bool is_short = false;
  int measurements = 0;
  const std::unique_ptr<Log> log = must(Log::open({.path = "/dev/null"}));
  MemoryGuard guard{80 * mebibyte, [this] { return ++measurements > 0 && is_short; }, *log};
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_store_of_any_size_is_full_only_while_memory_is_short, GuardedStore) {
  BOOST_TEST(limit_at(3 * mebibyte, true) == 80 * mebibyte);
  BOOST_TEST(limit_at(2 * mebibyte, false) == 1U);
  BOOST_TEST(limit_at(70 * mebibyte, true) == 80 * mebibyte);
}

BOOST_FIXTURE_TEST_CASE(a_store_whose_size_stays_costs_no_measurement, GuardedStore) {
  for (int request = 0; request < 1'000'000; ++request) {
    limit_at(mebibyte, true);
  }
  BOOST_TEST(measurements == 1);
}

BOOST_FIXTURE_TEST_CASE(the_time_alone_shows_a_shortage_and_its_end, GuardedStore) {
  limit_at(mebibyte, true);
  while (limit_at(mebibyte + 1, false) != 1) {
  }
  while (limit_at(mebibyte + 1, true) == 1) {
  }
  BOOST_TEST(measurements >= 3);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
