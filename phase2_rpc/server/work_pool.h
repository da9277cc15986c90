// A fixed number of threads with one bounded queue, for tasks that would block the thread that
// reads calls.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "common/core/mutex.h"

namespace kv::rpc {

/// Thread-safe. The destructor runs all accepted tasks, then ends. No task waits for another one
/// while a thread is idle.
class WorkPool {
 public:
  using Work = std::function<void()>;

  /// The pool needs at least one thread. At most `queue_max` tasks wait. Throws std::system_error
  /// if a thread can't be started; then none runs.
  WorkPool(std::size_t threads, std::size_t queue_max);
  WorkPool(const WorkPool&) = delete;
  WorkPool& operator=(const WorkPool&) = delete;
  ~WorkPool();

  /// Queues the task. Returns false, and drops the task, if the queue is full.
  bool offer(Work work);

  std::size_t waiting() const;

 private:
  /// How many tasks a thread takes at once, under one lock.
  static constexpr std::size_t batch_tasks_max = 16;

  /// Tasks that a thread has taken. It claims them one by one without the lock. Idle threads may
  /// steal some, under the lock.
  struct TaskBatch {
    std::array<Work, batch_tasks_max> tasks;
    std::size_t count = 0;             // only its thread changes it, under the lock
    std::atomic<std::size_t> next{0};  // the next unclaimed task, up to count
  };

  void join();
  void run_worker(TaskBatch& mine);
  bool take_batch(TaskBatch& mine) QUINTET_REQUIRES(mutex_);
  bool steal(Work& work) QUINTET_REQUIRES(mutex_);

  const std::size_t queue_max_;
  mutable Mutex mutex_;
  std::condition_variable work_arrived_;
  std::deque<Work> queue_ QUINTET_GUARDED_BY(mutex_);
  std::size_t idle_threads_ QUINTET_GUARDED_BY(mutex_) = 0;
  bool closing_ QUINTET_GUARDED_BY(mutex_) = false;
  std::vector<std::unique_ptr<TaskBatch>> batches_;  // one for each thread
  std::vector<std::thread> threads_;
};

}  // namespace kv::rpc
