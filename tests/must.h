// How tests read a Result.
#pragma once

#include <string>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "common/core/result.h"

namespace kv {

/// An Error ends the test case, with its message. Only on the test's own thread.
template <typename T>
T must(Result<T> result) {
  BOOST_REQUIRE_MESSAGE(result.has_value(), result.error().message);
  return std::move(*result);
}

/// Returns the message of the Error, or the empty string after a success.
template <typename T>
std::string error_text(const Result<T>& result) {
  return result ? "" : result.error().message;
}

}  // namespace kv
