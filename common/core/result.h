// The result of a step that clients, peers or disks can make fail: a value, or an Error.
#pragma once

#include <concepts>
#include <cstdlib>
#include <string>
#include <system_error>
#include <utility>

#include <boost/system/result.hpp>

#include "common/core/check.h"

namespace kv {

struct Error {
  std::string message;     // one line for a person: what failed, and what to do
  std::error_code code{};  // the system's error, if it caused this one
};

/// Boost calls this if our own bug reads the value of a failed Result.
[[noreturn]] inline void throw_exception_from_error(const Error& /*error*/,
                                                    const boost::source_location& /*place*/) {
  check(false);
  std::abort();
}

/// True if it has a value: `if (!opened) return opened.error();`. `Result<>` has no value, and
/// `return {};` is its success.
template <typename T = void>
class [[nodiscard]] Result : public boost::system::result<T, Error> {
  using Base = boost::system::result<T, Error>;

 public:
  // Not Boost's constructors: they refuse a value from which an Error can be made, like a string.
  Result() = default;
  Result(Error error) : Base(boost::system::in_place_error, std::move(error)) {}
  template <std::convertible_to<T> Value>
  Result(Value value) : Base(boost::system::in_place_value, std::move(value)) {}
};

}  // namespace kv
