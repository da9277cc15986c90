// Runs the disk jobs of a journal or a snapshot writer, each on a thread of its own.
#pragma once

#include <array>
#include <condition_variable>
#include <functional>
#include <string>
#include <thread>
#include <utility>

#include "common/core/mutex.h"
#include "common/core/time.h"
#include "common/storage/disk_driver.h"

namespace kv::host {

class DiskThreads final : public storage::DiskDriver {
 public:
  /// The callbacks run on the jobs' threads: see DiskDriver.
  struct Options {
    Duration retry{};  // the pause after a step that found no space
    std::function<void()> on_progress;
    /// If set, called instead of on_progress when all records are durable.
    std::function<void()> on_rest;
    std::function<void(const std::string&)> fatal;
  };

  explicit DiskThreads(Options options) : options_(std::move(options)) {}

  /// Starts a thread for `job`. After the first wake(), the thread calls `step` repeatedly until it
  /// returns `ended`. Then call join().
  void start(storage::DiskJob job, const char* name, std::function<storage::DiskStep()> step);
  /// Does nothing if the job has no thread.
  void join(storage::DiskJob job);

  void lock() override QUINTET_ACQUIRES(mutex_) { mutex_.lock(); }
  void unlock() override QUINTET_RELEASES(mutex_) { mutex_.unlock(); }
  void wake(storage::DiskJob job) override;
  void report_progress(bool at_rest) override;
  void fail(const std::string& why) override { options_.fatal(why); }

 private:
  struct Worker {
    std::thread thread;
    std::condition_variable wakes;
    bool woken = false;
  };

  Worker& worker_of(storage::DiskJob job) { return workers_.at(static_cast<std::size_t>(job)); }
  void wait(Worker& worker, storage::DiskStep after);

  const Options options_;
  /// Guards Worker::woken, and the data of the journal or snapshot writer that uses this driver.
  Mutex mutex_;
  std::array<Worker, storage::disk_jobs> workers_;
};

}  // namespace kv::host
