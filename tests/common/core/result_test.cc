#include "common/core/result.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <memory>
#include <string>

#include <boost/test/unit_test.hpp>

namespace kv {
BOOST_AUTO_TEST_SUITE(core_result)

BOOST_AUTO_TEST_CASE(a_string_is_a_value_and_a_success_has_an_empty_error) {
  const Result<std::string> text = std::string{"Paris"};
  BOOST_TEST(*text == "Paris");
  BOOST_TEST(text->size() == 5U);
  BOOST_TEST(text.error().message.empty());
  BOOST_TEST(Result<>{}.has_value());
}

BOOST_AUTO_TEST_CASE(the_value_of_a_temporary_is_moved) {
  const std::unique_ptr<int> number = *Result<std::unique_ptr<int>>{std::make_unique<int>(7)};
  BOOST_TEST(*number == 7);
}

BOOST_AUTO_TEST_CASE(reading_the_value_of_a_failure_stops_the_process) {
  const Result<int> failed = Error{"no disk"};
  BOOST_TEST(failed.error().message == "no disk");
  const pid_t child = ::fork();
  BOOST_REQUIRE(child >= 0);
  if (child == 0) {
    std::signal(SIGABRT, [](int) { ::_exit(SIGABRT); });  // leaves no core file
    ::close(STDERR_FILENO);
    static_cast<void>(*failed);
    ::_exit(0);
  }
  int status = 0;
  BOOST_REQUIRE(::waitpid(child, &status, 0) == child);
  BOOST_TEST(WEXITSTATUS(status) == SIGABRT);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
