#include "quintet/callback_thread.h"

#include <condition_variable>
#include <deque>
#include <utility>

#include "common/core/mutex.h"
#include "common/os/process/blocked_signals.h"
#include "common/os/process/thread_name.h"

namespace quintet {
namespace {

/// The queue whose jobs this thread runs. A thread's ID won't do: a later thread can get it again.
thread_local const void* queue_of_this_thread = nullptr;

}  // namespace

class CallbackThread::Queue {
 public:
  bool add(Job& job, std::size_t bytes) {
    const kv::MutexLock lock{mutex_};
    if (is_closed_) {
      return false;
    }
    jobs_.emplace_back(std::move(job), bytes);
    bytes_ += bytes;
    changed_.notify_one();
    return true;
  }

  bool is_full() const {
    const kv::MutexLock lock{mutex_};
    return jobs_.size() >= jobs_max || bytes_ >= job_bytes_max;
  }

  void close() {
    const kv::MutexLock lock{mutex_};
    is_closed_ = true;
    changed_.notify_one();
  }

  /// Until it is closed and empty.
  void run() {
    while (const Job job = take()) {
      job();
    }
  }

 private:
  Job take() {
    kv::MutexLock lock{mutex_};
    changed_.wait(lock, [this]() QUINTET_REQUIRES(mutex_) { return is_closed_ || !jobs_.empty(); });
    if (jobs_.empty()) {
      return {};
    }
    Job job = std::move(jobs_.front().first);
    bytes_ -= jobs_.front().second;
    jobs_.pop_front();
    return job;
  }

  mutable kv::Mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::pair<Job, std::size_t>> jobs_ QUINTET_GUARDED_BY(mutex_);  // with their bytes
  std::size_t bytes_ QUINTET_GUARDED_BY(mutex_) = 0;
  bool is_closed_ QUINTET_GUARDED_BY(mutex_) = false;
};

CallbackThread::CallbackThread() : queue_(std::make_shared<Queue>()) {
  const kv::host::BlockedSignals blocked;
  thread_ = std::thread{[queue = queue_] {
    kv::host::name_this_thread("callbacks");
    queue_of_this_thread = queue.get();
    queue->run();
  }};
}

CallbackThread::~CallbackThread() {
  finish();
  if (thread_.joinable()) {  // then this is the thread itself, and it ends after this job
    thread_.detach();
  }
}

bool CallbackThread::post(Job& job, std::size_t bytes) {
  return queue_->add(job, bytes);
}

bool CallbackThread::is_full() const {
  return queue_->is_full();
}

void CallbackThread::finish() {
  queue_->close();
  if (queue_of_this_thread == queue_.get()) {
    is_finished_by_job_ = true;
    queue_->run();
  } else {
    std::call_once(joined_, [this] { thread_.join(); });
  }
}

bool CallbackThread::is_inside_finish() const {
  return queue_of_this_thread == queue_.get() && is_finished_by_job_;
}

}  // namespace quintet
