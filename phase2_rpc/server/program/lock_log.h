// The line `lock` of phase 2's log.
#pragma once

#include <string>
#include <string_view>

#include "common/core/mutex.h"
#include "common/os/log.h"
#include "common/os/process/this_thread.h"
#include "common/store/sharded_store.h"
#include "common/wire/log_events.h"

namespace kv::rpc {

/// Logs the locks that clients' operations take, at level debug. Thread-safe. All writers share one
/// batch at that level, so these lines leave with the operation's answer.
class LockLog {
 public:
  explicit LockLog(host::Log& log) : writer_(log) {}

  void write(const ShardedStore::LockTaken& taken) {
    const std::string_view op = host::OperationScope::op();
    if (op.empty()) {
      return;  // it has no request line: the expiry of keys, or a client of Redis or memcached
    }
    std::string line{wire::event_field(wire::Event::lock)};
    line.append(" op=").append(op).append(" shard=").append(std::to_string(taken.shard));
    line.append(" shards=").append(std::to_string(taken.shards));
    line.append(taken.is_ordered ? " ordered=yes" : "");
    line.append(taken.has_waited ? " waited=yes" : "");
    line.append(" thread=").append(host::logged_thread_name());
    const MutexLock lock{mutex_};
    writer_.write(Level::debug, line);
  }

 private:
  Mutex mutex_;
  host::LogWriter writer_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::rpc
