// Takes the place of common/core/mutex.h in WebAssembly, which has one thread and no locks.
#pragma once

#define QUINTET_GUARDED_BY(held)
#define QUINTET_REQUIRES(...)
#define QUINTET_LOCKS_UNCHECKED

namespace kv {

struct Mutex {
  void lock() {}
  void unlock() {}
};

struct MutexLock {
  explicit MutexLock(Mutex& /*held*/) {}
};

}  // namespace kv
