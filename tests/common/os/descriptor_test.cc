#include "common/os/process/descriptor.h"

#include <sys/resource.h>

#include <boost/test/unit_test.hpp>

namespace kv::host {
namespace {

/// While this object exists, the process may have only so many descriptors.
class Limit {
 public:
  explicit Limit(rlim_t most) {
    BOOST_REQUIRE(::getrlimit(RLIMIT_NOFILE, &before_) == 0);
    const rlimit limit{.rlim_cur = most, .rlim_max = before_.rlim_max};
    BOOST_REQUIRE(::setrlimit(RLIMIT_NOFILE, &limit) == 0);
  }
  Limit(const Limit&) = delete;
  Limit& operator=(const Limit&) = delete;
  ~Limit() { ::setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  rlimit before_{};
};

}  // namespace

BOOST_AUTO_TEST_SUITE(host_descriptor)

BOOST_AUTO_TEST_CASE(the_last_descriptors_are_not_for_clients_and_the_very_last_for_files_alone) {
  const Limit limit{1000};
  BOOST_TEST(is_for_clients(967));
  BOOST_TEST(!is_for_clients(968));
  BOOST_TEST(is_for_peers(983));
  BOOST_TEST(!is_for_peers(984));
}

BOOST_AUTO_TEST_CASE(of_few_descriptors_clients_get_some_too) {
  const Limit limit{40};
  BOOST_TEST(is_for_clients(35));
  BOOST_TEST(!is_for_clients(36));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
