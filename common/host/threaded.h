// Interface of a Replica that has threads of its own.
#pragma once

#include <functional>

#include "common/core/time.h"

namespace kv::host {

/// Call it under the same rules as the Replica.
class Threaded {
 public:
  virtual ~Threaded() = default;

  /// Call it before start(). The Replica's threads call `on_news` when tick() has new effects. They
  /// hold no lock then, and `on_news` may call the Replica on that thread.
  virtual void tell_news(std::function<void()> on_news) = 0;
  /// The host has worked on one turn for `length`, so the Replica's threads get no messages. Unlike
  /// the other calls, it comes from another thread, during that turn.
  virtual void see_busy_host(Duration /*length*/) {}
  /// After it returns, none of its threads runs.
  virtual void stop_threads() = 0;
};

}  // namespace kv::host
