// fork() copies a server's objects and descriptors into the child, but not its threads.
#pragma once

#include <cstdint>

namespace kv::host {

/// The process that made an object. Any other has only a copy, which it must neither use nor
/// destroy: that would wait for threads that don't exist, and change what the parent still uses.
class CreatorProcess {
 public:
  bool is_this() const { return generation() == generation_; }

 private:
  /// One more in a child than in its parent. Unlike getpid(), it costs no system call.
  static std::uint64_t generation();

  std::uint64_t generation_ = generation();
};

/// As O_CLOEXEC does for exec(): when fork() returns, the child does not have this lock or
/// listening socket. Otherwise a worker would keep the folder or port in use after its parent has
/// closed it, or died. This ends when the descriptor is closed. Thread-safe.
void close_on_fork(int descriptor);

}  // namespace kv::host
