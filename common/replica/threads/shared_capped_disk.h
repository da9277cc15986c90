// A storage::CappedDisk that several threads may use, as those of a ReplicaHost do.
#pragma once

#include <functional>
#include <system_error>

#include "common/core/mutex.h"
#include "common/storage/capped_disk.h"

namespace kv::host {

class SharedCappedDisk final : public storage::CappedDisk {
 public:
  using CappedDisk::CappedDisk;

 private:
  std::error_code run_alone(const std::function<std::error_code()>& work) override {
    const MutexLock lock{mutex_};
    return work();
  }

  Mutex mutex_;
};

}  // namespace kv::host
