// The result of a step that clients, peers or disks can make fail: a value, or an Error.
#pragma once

#include <concepts>
#include <expected>
#include <string>
#include <system_error>
#include <utility>

#include "common/core/check.h"

namespace kv {

struct Error {
  std::string message;     // one line for a person: what failed, and what to do
  std::error_code code{};  // the system's error, if it caused this one
};

/// True if it has a value: `if (!opened) return opened.error();`. `Result<>` has no value, and
/// `return {};` is its success.
template <typename T = void>
class [[nodiscard]] Result : public std::expected<T, Error> {
  using Base = std::expected<T, Error>;

 public:
  // Not the standard's constructors: they need std::unexpected around each Error.
  Result() = default;
  Result(Error error) : Base(std::unexpect, std::move(error)) {}
  template <std::convertible_to<T> Value>
  Result(Value value) : Base(std::in_place, std::move(value)) {}

  /// A success has an empty Error.
  Error error() const { return this->has_value() ? Error{} : Base::error(); }

  // Reading the value of a failure stops the process. In std::expected, it is undefined.
  template <typename Self>
  decltype(auto) value(this Self&& self) {
    check(self.has_value());
    return std::forward<Self>(self).Base::operator*();
  }
  template <typename Self>
  decltype(auto) operator*(this Self&& self) {
    return std::forward<Self>(self).value();
  }
  auto* operator->(this auto&& self) { return &self.value(); }
};

}  // namespace kv
