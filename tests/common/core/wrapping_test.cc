#include "common/core/text/wrapping.h"

#include <boost/test/unit_test.hpp>

namespace kv {

BOOST_AUTO_TEST_SUITE(core_wrapping)

BOOST_AUTO_TEST_CASE(a_line_ends_behind_the_last_word_that_fits) {
  BOOST_TEST(wrapped("> ", "one two three four", 2, 9) == "> one two\n  three\n  four\n");
  BOOST_TEST(wrapped("", "字字 字字", 0, 8) == "字字\n字字\n");
}

BOOST_AUTO_TEST_CASE(only_a_word_that_is_longer_than_a_line_is_broken) {
  BOOST_TEST(wrapped("", "a 123456", 0, 6) == "a\n123456\n");
  BOOST_TEST(wrapped("", "a 1234567", 0, 6) == "a 1234\n567\n");
}

BOOST_AUTO_TEST_CASE(lines_are_wrapped_and_escaped_only_for_a_width) {
  const std::string lines = "one two three\n\n  four five\x1b\n";
  BOOST_TEST(wrapped_lines(lines, 12) == "one two\nthree\n\n  four\n    five\\x1b\n");
  BOOST_TEST(wrapped_lines(lines, 0) == lines);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
