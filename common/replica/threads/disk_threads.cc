#include "common/replica/threads/disk_threads.h"

#include "common/os/process/thread_name.h"

namespace kv::host {

void DiskThreads::start(storage::DiskJob job, const char* name,
                        std::function<storage::DiskStep()> step) {
  Worker& worker = worker_of(job);
  worker.thread = std::thread{[this, &worker, name, step = std::move(step)] {
    name_this_thread(name);
    for (auto last = storage::DiskStep::idle; last != storage::DiskStep::ended; last = step()) {
      if (last != storage::DiskStep::done) {
        wait(worker, last);
      }
    }
  }};
}

void DiskThreads::wait(Worker& worker, storage::DiskStep after) {
  MutexLock lock{mutex_};
  const auto is_woken = [&worker] { return worker.woken; };
  if (after == storage::DiskStep::retry) {
    worker.wakes.wait_for(lock, options_.retry, is_woken);
  } else {
    worker.wakes.wait(lock, is_woken);
  }
  worker.woken = false;
}

void DiskThreads::wake(storage::DiskJob job) {
  Worker& worker = worker_of(job);
  {
    const MutexLock lock{mutex_};
    worker.woken = true;
  }
  worker.wakes.notify_one();
}

void DiskThreads::join(storage::DiskJob job) {
  if (std::thread& thread = worker_of(job).thread; thread.joinable()) {
    thread.join();
  }
}

void DiskThreads::report_progress(bool at_rest) {
  if (at_rest && options_.on_rest) {
    options_.on_rest();
  } else {
    options_.on_progress();
  }
}

}  // namespace kv::host
