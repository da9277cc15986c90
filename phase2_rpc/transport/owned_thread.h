// A thread that runs a user's callbacks, and whose owner may be destroyed anywhere: on another
// thread, in one of those callbacks, or in a forked child that exits.
//
// The thread's function must hold a shared_ptr to all that it uses. Then that state outlives a
// callback that destroys the owner. A forked child never frees it, so the parent keeps its sockets.
#pragma once

#include <optional>
#include <thread>
#include <utility>

#include "common/os/guest/forks.h"

namespace kv::rpc {

class OwnedThread {
 public:
  /// Call it once. Throws std::system_error if the thread can't be started.
  template <typename Run>
  void start(Run run) {
    creator_.emplace();
    thread_ = std::thread{std::move(run)};
  }

  /// Whether the process has forked since start(), and this is the child. It lacks the thread.
  bool is_left_in_parent() const { return creator_ && !creator_->is_this(); }

  /// Waits until the thread has ended. On the thread itself, lets it end later.
  void finish() {
    if (thread_.get_id() == std::this_thread::get_id()) {
      thread_.detach();
    } else if (thread_.joinable()) {
      thread_.join();
    }
  }

 private:
  std::thread thread_;
  std::optional<host::CreatorProcess> creator_;
};

}  // namespace kv::rpc
