// For tests that some machines can't run. A skipped test does not count as passed.
#pragma once

#include <fstream>
#include <iostream>
#include <string>
#include <string_view>

#include <boost/test/unit_test.hpp>

namespace kv {

/// Decorates a test case. Unless `possible()`, the case is skipped, with a line that tests/run
/// lists.
inline boost::unit_test::precondition skipped_unless(bool (*possible)(), std::string_view reason) {
  return boost::unit_test::precondition{[possible, reason](boost::unit_test::test_unit_id id) {
    if (possible()) {
      return true;
    }
    const auto& test = boost::unit_test::framework::get<boost::unit_test::test_case>(id);
    std::cout << "skipped " << test.p_name.get() << ": " << reason << '\n' << std::flush;
    return false;
  }};
}

/// A kernel with IPv6 may still lack the address ::1, as in many containers.
inline bool has_ipv6_loopback() {
  std::ifstream addresses{"/proc/net/if_inet6"};
  for (std::string line; std::getline(addresses, line);) {
    if (line.starts_with("00000000000000000000000000000001 ")) {
      return true;
    }
  }
  return false;
}

inline boost::unit_test::precondition needs_ipv6() {
  return skipped_unless(has_ipv6_loopback, "this machine has no address ::1");
}

}  // namespace kv
