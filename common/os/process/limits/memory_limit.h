// How much memory this process may take. In a container, that is often far below the machine's.
//
// Under a limit, a server follows one measured signal. Its *spare memory* is the limit, minus its
// use, minus a reserve. The use is its resident pages in a cgroup, and its mapped bytes under
// `ulimit -v`. The reserve is 64 MiB, but between a sixteenth and a quarter of the limit.
//
// A store grows only into the spare memory (server/store/memory_guard.h). Long requests and answers
// may also take half of the reserve. The other half is for the request that runs, and the kernel.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string_view>

namespace kv::host {

inline constexpr std::uint64_t no_memory_limit = UINT64_MAX;

/// The lower of the cgroup's limit, and of what `ulimit -v` leaves beside the stacks of `threads`.
std::uint64_t usable_memory_bytes(std::size_t threads);

/// The lowest memory limit of this process's cgroup and its parents, in version 1 or 2. `root` has
/// the folders proc and sys.
std::uint64_t cgroup_memory_bytes(const std::filesystem::path& root = "/");

/// If this environment variable has a number N, the process takes only 1/N of its cgroup's limit.
inline constexpr const char* cgroup_sharers_variable = "QUINTET_CGROUP_SHARERS";

/// Measures the spare memory, as it will be with so many more threads. The limits count as they
/// were at the first call. Without a limit it is no_memory_limit.
std::uint64_t spare_memory(std::size_t threads_to_come = 0);

/// Turns on the functions below. A server under a limit calls it before it starts a thread.
void guard_memory(bool is_replica);
bool is_memory_guarded();
/// Returns true if the last measurement of any thread found no spare memory.
bool was_memory_short();
/// Measures whether a request or an answer of this size may go on. It needs half of the reserve,
/// or about eight times its size if that is more.
bool has_memory_for(std::size_t bytes);
/// Measures whether a client's connection may go on. It holds `bytes` of requests and answers, and
/// `arriving_bytes` of those are of an incomplete request, which has yet to be executed.
bool may_connection_hold(std::size_t bytes, std::size_t arriving_bytes);
/// A connection that holds less stays until three quarters of the reserve are gone.
inline constexpr std::size_t closable_bytes_min = 64 * 1024;
inline constexpr std::string_view why_memory_is_short =
    "the server is near its limit of memory (cgroup or ulimit -v)";
inline constexpr std::string_view why_client_is_closed =
    "the server is near its limit of memory (cgroup or ulimit -v), or this request is too long for "
    "it";

/// Returns the allocator's free pages to the system now. The servers replace this function
/// (server/allocator/allocator.cc).
void release_free_pages();

/// How much more this process may map under `ulimit -v`, once it has started so many more threads.
/// Without a limit it is no_memory_limit.
std::uint64_t unused_address_bytes(std::size_t threads_to_come);

/// Returns `wanted` if the system would map so many more bytes now, or else about as many as it
/// would. `ulimit -v` and strict overcommit show here, but a cgroup's limit does not.
std::size_t mappable_bytes(std::size_t wanted);

/// The addresses that the stack of a new thread takes.
std::size_t thread_stack_bytes();

}  // namespace kv::host
