// Turns a lack of descriptors, threads or memory into one line that says what to do. The standard
// library and Asio report these by exceptions: std::bad_alloc, or a std::runtime_error.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "common/core/result.h"

namespace kv::host {

/// A server must have this much memory left before it says `ready`.
inline constexpr std::size_t spare_memory_bytes = std::size_t{16} * 1024 * 1024;

/// For a program. From now on, such an exception that nobody catches, on any thread, ends the
/// process with `exit_code` and one line. Any other exception is our bug, and aborts as before.
void exit_when_resources_lack(std::string_view program, int exit_code = 1);

/// For a library. Returns what `start` returns, or an error if it throws such an exception.
Result<> try_start(const std::function<Result<>()>& start);

/// Fails unless a client would get a descriptor after the server has opened `descriptors_to_come`
/// more. Call it before the first client is accepted.
Result<> ensure_descriptors(std::size_t descriptors_to_come);

/// Fails unless spare_memory_bytes are left, besides the stacks of so many more threads.
Result<> ensure_memory(std::size_t threads_to_come = 0);

}  // namespace kv::host
