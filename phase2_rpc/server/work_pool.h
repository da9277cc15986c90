// A fixed number of threads with one bounded queue, for tasks that would block the thread that
// reads calls.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

namespace kv::rpc {

/// Thread-safe. The destructor runs all accepted tasks, then ends. No task waits for another one
/// while a thread is idle. If a task throws, standard error gets the exception's text.
class WorkPool {
 public:
  using Work = std::function<void()>;

  /// At most `queue_max` tasks wait. Throws std::invalid_argument if a number is 0, and another
  /// std::exception if the threads can't be started; then none runs.
  WorkPool(std::size_t threads, std::size_t queue_max);
  WorkPool(const WorkPool&) = delete;
  WorkPool& operator=(const WorkPool&) = delete;
  /// In a task it waits only for the other threads. In a forked child it does nothing.
  ~WorkPool();

  /// Queues the task. Returns false, and drops the task, if the queue is full or the destructor
  /// has begun. Throws std::invalid_argument if the task is empty.
  bool offer(Work work);

  std::size_t waiting() const;

 private:
  class Workers;
  const std::shared_ptr<Workers> workers_;  // the threads own it too
};

}  // namespace kv::rpc
