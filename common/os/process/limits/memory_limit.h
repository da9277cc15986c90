// How much memory this process may take. In a container, that is often far below the machine's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>

namespace kv::host {

inline constexpr std::uint64_t no_memory_limit = UINT64_MAX;

/// The lower of the cgroup's limit, and of what `ulimit -v` leaves beside the stacks of `threads`.
std::uint64_t usable_memory_bytes(std::size_t threads);

/// The lowest memory limit of this process's cgroup and its parents, in version 1 or 2. `root` has
/// the folders proc and sys.
std::uint64_t cgroup_memory_bytes(const std::filesystem::path& root = "/");

/// How much more this process may take under its cgroup's limit, as that was at the first call. A
/// sixteenth of the limit stays for the kernel. Without a limit it is no_memory_limit.
std::uint64_t unused_cgroup_bytes();

/// How much more this process may map under `ulimit -v`, once it has started so many more threads.
/// Without a limit it is no_memory_limit.
std::uint64_t unused_address_bytes(std::size_t threads_to_come);

/// The memory that this process holds, without the pages of files, which the kernel can drop.
std::uint64_t resident_bytes();

/// Returns `wanted` if the system would map so many more bytes now, or else about as many as it
/// would. `ulimit -v` and strict overcommit show here, but a cgroup's limit does not.
std::size_t mappable_bytes(std::size_t wanted);

/// The addresses that the stack of a new thread takes.
std::size_t thread_stack_bytes();

}  // namespace kv::host
