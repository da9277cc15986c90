#include "common/wire/text/resp_writer.h"

#include <array>
#include <cmath>
#include <cstdio>

#include <boost/test/unit_test.hpp>

namespace kv::wire {
BOOST_AUTO_TEST_SUITE(wire_resp_writer)

BOOST_AUTO_TEST_CASE(a_score_has_the_digits_of_printf_whether_it_is_whole_or_not) {
  for (const double size : {0.0, 0.1, 1.0, 2.5, 1e6, 1e15 - 1, 1e15, 1e17, 1e300, HUGE_VAL}) {
    for (const double score : {size, -size}) {
      std::array<char, 40> expected{};
      BOOST_REQUIRE(std::snprintf(expected.data(), expected.size(), ",%.17g\r\n", score) > 0);
      Bytes written;
      RespWriter{written, 3}.number_in_full(score);
      BOOST_TEST(written == expected.data());
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::wire
