// How a call ended: gRPC's status codes, and whether it was executed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/kv/failure_reason.h"

namespace kv::rpc {

enum class Code : std::uint8_t {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16,
};
constexpr Code last_of(Code) {
  return Code::unauthenticated;
}

/// A handler may cast any number to a Code. One that has no name counts as `unknown`.
constexpr Code known_code(Code code) {
  return code <= last_of(code) ? code : Code::unknown;
}

constexpr std::string_view name_of(Code code) {
  constexpr std::string_view names[] = {
      "ok",
      "cancelled",
      "unknown",
      "invalid_argument",
      "deadline_exceeded",
      "not_found",
      "already_exists",
      "permission_denied",
      "resource_exhausted",
      "failed_precondition",
      "aborted",
      "out_of_range",
      "unimplemented",
      "internal",
      "unavailable",
      "data_loss",
      "unauthenticated",
  };
  return names[static_cast<std::size_t>(known_code(code))];
}

/// `no` means that the handler certainly did not run, so a retry is safe for any method.
enum class Executed : std::uint8_t { maybe, no };

struct CallResult {
  Code code = Code::ok;
  Executed executed = Executed::maybe;
  Bytes body;       // for code ok: the answer
  std::string why;  // otherwise: the reason, in one line
  /// The code of `why`, if it has one: a FailureReason, or the error of the socket.
  std::error_code reason{};

  bool operator==(const CallResult&) const = default;
};

inline CallResult failure(Code code, Executed executed, std::string_view why) {
  return {.code = code, .executed = executed, .body = {}, .why = std::string{why}};
}

inline CallResult failure(Code code, Executed executed, const Error& error) {
  return {code, executed, {}, error.message, error.code};
}

}  // namespace kv::rpc
