#include "phase2_rpc/server/work_pool.h"

#include <algorithm>
#include <string>
#include <system_error>
#include <utility>

#include "common/core/check.h"
#include "common/os/process/thread_name.h"

namespace kv::rpc {

WorkPool::WorkPool(std::size_t threads, std::size_t queue_max) : queue_max_(queue_max) {
  check(threads > 0 && queue_max > 0);
  for (std::size_t i = 0; i < threads; ++i) {
    batches_.push_back(std::make_unique<TaskBatch>());
  }
  try {
    for (const auto& batch : batches_) {
      threads_.emplace_back([this, &mine = *batch, number = threads_.size() + 1] {
        host::name_this_thread(("worker-" + std::to_string(number)).c_str());
        run_worker(mine);
      });
    }
  } catch (const std::system_error& error) {
    join();  // no destructor runs, and a thread that is not joined ends the process
    throw std::system_error{error.code(), "cannot start a thread"};
  }
}

WorkPool::~WorkPool() {
  join();
}

void WorkPool::join() {
  {
    const MutexLock lock{mutex_};
    closing_ = true;
  }
  work_arrived_.notify_all();
  for (std::thread& thread : threads_) {
    thread.join();
  }
  const MutexLock lock{mutex_};
  check(queue_.empty());
}

bool WorkPool::offer(Work work) {
  bool wake = false;
  {
    const MutexLock lock{mutex_};
    check(!closing_);
    if (queue_.size() >= queue_max_) {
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

std::size_t WorkPool::waiting() const {
  const MutexLock lock{mutex_};
  return queue_.size();
}

void WorkPool::run_worker(TaskBatch& mine) {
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
      stolen();
      continue;
    }
    for (std::size_t i = mine.next++; i < mine.count; i = mine.next++) {
      const Work work = std::exchange(mine.tasks[i], nullptr);
      work();
    }
  }
}

/// Takes a fair share of the queue, so that the other threads find tasks too.
bool WorkPool::take_batch(TaskBatch& mine) {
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
bool WorkPool::steal(Work& work) {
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
