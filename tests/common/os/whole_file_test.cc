#include "common/os/disk/whole_file.h"

#include <cstdio>
#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/must.h"

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_whole_file)

BOOST_AUTO_TEST_CASE(a_file_or_a_device_is_read_to_its_end_and_no_further_than_wanted) {
  BOOST_TEST(must(read_whole_file("/dev/null", 10)).empty());
  BOOST_TEST(must(read_whole_file("/proc/self/comm", 100)).ends_with('\n'));
  BOOST_TEST(error_text(read_whole_file("/dev/zero", 10)) == "has more than 10 bytes");
}

BOOST_AUTO_TEST_CASE(what_is_no_file_is_said) {
  BOOST_TEST(error_text(read_whole_file(".", 10)) == "is a folder, not a file");
  BOOST_TEST(error_text(read_whole_file("no/such/file", 10)) ==
             "cannot be read: No such file or directory");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
