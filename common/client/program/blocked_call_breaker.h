// Frees a client that should end from a system call that waits for another program: a write to a
// pipe that is not read, or to a terminal that was stopped with Ctrl-S.
//
// The client reads its signals from a descriptor, so they interrupt nothing. And it must not make
// its standard output non-blocking, because it shares that with the shell.
#pragma once

#include <pthread.h>

#include <thread>

#include "common/core/time.h"
#include "common/os/process/descriptor.h"

namespace kv::client {

/// After `stop` became readable, blocking calls of the thread that made this object fail with EINTR
/// within `interval`. It does nothing if it gets no thread or no descriptor.
class BlockedCallBreaker {
 public:
  static constexpr Duration interval = std::chrono::milliseconds{100};

  explicit BlockedCallBreaker(int stop);
  BlockedCallBreaker(const BlockedCallBreaker&) = delete;
  BlockedCallBreaker& operator=(const BlockedCallBreaker&) = delete;
  ~BlockedCallBreaker();

 private:
  void watch(int stop) const;

  const pthread_t owner_ = pthread_self();
  const host::Descriptor done_;  // readable when the thread should end
  std::thread thread_;
};

}  // namespace kv::client
