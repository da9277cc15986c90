#include "common/os/disk/whole_file.h"

#include <cstdio>
#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_whole_file)

BOOST_AUTO_TEST_CASE(a_file_or_a_device_is_read_to_its_end_and_no_further_than_wanted) {
  Bytes content = "old";
  BOOST_TEST(read_whole_file("/dev/null", 10, content).empty());
  BOOST_TEST(content.empty());
  BOOST_TEST(read_whole_file("/proc/self/comm", 100, content).empty());
  BOOST_TEST(content.ends_with('\n'));
  BOOST_TEST(read_whole_file("/dev/zero", 10, content) == "has more than 10 bytes");
}

BOOST_AUTO_TEST_CASE(what_is_no_file_is_said) {
  Bytes content;
  BOOST_TEST(read_whole_file(".", 10, content) == "is a folder, not a file");
  BOOST_TEST(read_whole_file("no/such/file", 10, content) ==
             "cannot be read: No such file or directory");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
