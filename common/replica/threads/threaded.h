// Interface of a Replica that has threads of its own.
#pragma once

#include <functional>

#include "common/core/time.h"
#include "common/replica/loop/busy_time.h"

namespace kv::host {

/// Call it under the same rules as the Replica.
class Threaded {
 public:
  virtual ~Threaded() = default;

  /// Call it before start(). The Replica's threads call `on_news` when tick() has new effects. They
  /// hold no lock then, and `on_news` may call the Replica on that thread.
  virtual void tell_news(std::function<void()> on_news) = 0;
  // Only the host's thread `busy` calls the next two, also during other calls.

  /// The host has worked on one turn for `length`, so the Replica's threads get no messages.
  virtual void see_busy_host(Duration /*length*/) {}
  /// Returns how long one of the Replica's threads has been executing commands. Returns 0 if none
  /// is busy, or if the busy one hangs: see WorkMeter.
  virtual Duration look_at_threads(Instant /*now*/) { return {}; }

  /// After it returns, none of its threads runs.
  virtual void stop_threads() = 0;
};

}  // namespace kv::host
