#include "phase2_rpc/server/work_pool.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "common/core/check_argument.h"
#include "common/core/mutex.h"
#include "common/os/process/thread_name.h"
#include "phase2_rpc/callbacks.h"
#include "phase2_rpc/transport/owned_thread.h"

namespace kv::rpc {

class WorkPool::Workers : public std::enable_shared_from_this<Workers> {
 public:
  explicit Workers(std::size_t queue_max) : queue_max_(queue_max) {}

  void start(std::size_t threads);
  void join();
  bool offer(Work&& work);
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

  void run_worker(TaskBatch& mine);
  bool take_batch(TaskBatch& mine) QUINTET_REQUIRES(mutex_);
  bool steal(Work& work) QUINTET_REQUIRES(mutex_);

  const std::size_t queue_max_;
  mutable Mutex mutex_;
  std::condition_variable work_arrived_;
  std::deque<Work> queue_ QUINTET_GUARDED_BY(mutex_);
  std::size_t idle_threads_ QUINTET_GUARDED_BY(mutex_) = 0;
  bool closing_ QUINTET_GUARDED_BY(mutex_) = false;
  std::vector<std::unique_ptr<TaskBatch>> batches_ QUINTET_GUARDED_BY(mutex_);  // one a thread
  std::vector<OwnedThread> threads_;
};

WorkPool::WorkPool(std::size_t threads, std::size_t queue_max)
    : workers_(std::make_shared<Workers>(queue_max)) {
  check_argument(threads > 0 && queue_max > 0,
                 "a WorkPool's threads and queue_max must be at least 1");
  try {
    workers_->start(threads);
  } catch (...) {
    workers_->join();  // no destructor runs
    throw;
  }
}

WorkPool::~WorkPool() {
  workers_->join();
}

bool WorkPool::offer(Work work) {
  check_argument(work != nullptr, "a WorkPool's task must not be empty");
  return workers_->offer(std::move(work));
}

std::size_t WorkPool::waiting() const {
  return workers_->waiting();
}

void WorkPool::Workers::start(std::size_t threads) {
  threads_.reserve(threads);  // throws at once for an absurd number
  const MutexLock lock{mutex_};
  try {
    for (std::size_t number = 1; number <= threads; ++number) {
      TaskBatch& mine = *batches_.emplace_back(std::make_unique<TaskBatch>());
      threads_.emplace_back().start([self = shared_from_this(), &mine, number] {
        host::name_this_thread(("worker-" + std::to_string(number)).c_str());
        self->run_worker(mine);
      });
    }
  } catch (const std::system_error& error) {
    throw std::system_error{error.code(), "cannot start a thread"};
  }
}

void WorkPool::Workers::join() {
  if (threads_.empty() || threads_.front().is_left_in_parent()) {
    return;
  }
  {
    const MutexLock lock{mutex_};
    closing_ = true;
  }
  work_arrived_.notify_all();
  for (OwnedThread& thread : threads_) {
    thread.finish();
  }
}

bool WorkPool::Workers::offer(Work&& work) {
  bool wake = false;
  {
    const MutexLock lock{mutex_};
    if (closing_ || queue_.size() >= queue_max_) {
      return false;
    }
    queue_.push_back(std::move(work));
    wake = idle_threads_ > 0;  // a thread that is awake checks again before it sleeps
  }
  if (wake) {
    work_arrived_.notify_one();
  }
  return true;
}

std::size_t WorkPool::Workers::waiting() const {
  const MutexLock lock{mutex_};
  return queue_.size();
}

void WorkPool::Workers::run_worker(TaskBatch& mine) {
  while (true) {
    Work stolen;
    {
      MutexLock lock{mutex_};
      while (!take_batch(mine) && !steal(stolen)) {
        if (closing_) {
          return;
        }
        ++idle_threads_;
        work_arrived_.wait(lock);
        --idle_threads_;
      }
    }
    if (stolen) {
      run_callback("a task of the pool", stolen);
      continue;
    }
    for (std::size_t i = mine.next++; i < mine.count; i = mine.next++) {
      const Work work = std::exchange(mine.tasks[i], nullptr);
      run_callback("a task of the pool", work);
    }
  }
}

/// Takes a fair share of the queue, so that the other threads find tasks too.
bool WorkPool::Workers::take_batch(TaskBatch& mine) {
  const std::size_t fair = (queue_.size() + batches_.size() - 1) / batches_.size();
  mine.count = std::min(fair, batch_tasks_max);
  for (std::size_t i = 0; i < mine.count; ++i) {
    mine.tasks[i] = std::move(queue_.front());
    queue_.pop_front();
  }
  mine.next = 0;
  return mine.count > 0;
}

/// The queue is empty, but a thread with a long task may have taken others that can run here.
bool WorkPool::Workers::steal(Work& work) {
  for (const auto& batch : batches_) {
    if (batch->next.load() >= batch->count) {
      continue;
    }
    if (const std::size_t i = batch->next++; i < batch->count) {
      work = std::exchange(batch->tasks[i], nullptr);
      return true;
    }
  }
  return false;
}

}  // namespace kv::rpc
