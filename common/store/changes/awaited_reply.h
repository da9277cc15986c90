// The reply to a read that a watch or a subscriber waits for.
//
// The service may answer on any thread, and after the waiter has ended. So both share this object.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "common/core/mutex.h"
#include "common/kv/command.h"

namespace kv {

class AwaitedReply {
 public:
  /// answer() calls `wake`, until abandon().
  explicit AwaitedReply(std::function<void()> wake) : wake_(std::move(wake)) {}

  void answer(const Reply& reply) {
    const MutexLock lock{mutex_};
    reply_ = reply;
    if (wake_) {
      wake_();
    }
  }
  std::optional<Reply> take() {
    const MutexLock lock{mutex_};
    return std::exchange(reply_, std::nullopt);
  }
  void abandon() {
    const MutexLock lock{mutex_};
    wake_ = {};
  }

 private:
  Mutex mutex_;
  std::function<void()> wake_ QUINTET_GUARDED_BY(mutex_);
  std::optional<Reply> reply_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv
