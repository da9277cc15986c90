// A thread for the program's callbacks, so that they can't block the threads of the replica.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>

namespace quintet {

/// Runs jobs one at a time, in order, with the program's signals blocked. Thread-safe. A job may
/// finish or destroy this object.
class CallbackThread {
 public:
  using Job = std::function<void()>;  // must not throw

  static constexpr std::size_t jobs_max = 64 * 1024;
  static constexpr std::size_t job_bytes_max = 256 * 1024 * 1024;

  CallbackThread();  // throws as std::thread does
  CallbackThread(const CallbackThread&) = delete;
  CallbackThread& operator=(const CallbackThread&) = delete;
  ~CallbackThread();  // as finish()

  /// `bytes` is the memory that the job holds. False after finish(): then `job` is unchanged.
  bool post(Job& job, std::size_t bytes = 0);
  /// Whether the waiting jobs have reached a limit. post() still takes more, because a reply can't
  /// be refused. So the owner must start no new operations.
  bool is_full() const;
  /// Returns when all jobs have run. In a job, it runs the remaining ones itself.
  void finish();
  /// Whether the caller is one of those remaining jobs.
  bool is_inside_finish() const;

 private:
  class Queue;

  const std::shared_ptr<Queue> queue_;  // the thread may need it longer than this object lives
  std::thread thread_;
  std::once_flag joined_;
  bool is_finished_by_job_ = false;  // only for the jobs' thread
};

}  // namespace quintet
