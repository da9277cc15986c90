// Turns a lack of descriptors, threads or memory into one line that says what to do. The standard
// library and Asio report these by exceptions: std::bad_alloc, or a std::runtime_error.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace kv::host {

/// A server must have this much memory left before it says `ready`.
inline constexpr std::size_t spare_memory_bytes = std::size_t{16} * 1024 * 1024;

/// For a program. From now on, such an exception that nobody catches, on any thread, ends the
/// process with `exit_code` and one line. Any other exception is our bug, and aborts as before.
void exit_when_resources_lack(std::string_view program, int exit_code = 1);

/// For a library. Returns what `start` returns; or false, with the reason in `why`, if it throws
/// such an exception.
bool try_start(const std::function<bool()>& start, std::string& why);

/// Whether a client would get a descriptor after the server has opened `descriptors_to_come` more.
/// False has its reason in `why`. Ask before the first client is accepted.
bool has_descriptors_to_serve(std::size_t descriptors_to_come, std::string& why);

/// Whether spare_memory_bytes are left, besides the stacks of so many more threads.
bool has_memory_to_serve(std::string& why, std::size_t threads_to_come = 0);

}  // namespace kv::host
