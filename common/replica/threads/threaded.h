// Interface of a Replica that has threads of its own.
#pragma once

#include <functional>

#include "common/core/time.h"
#include "common/replica/loop/busy_time.h"

namespace kv::host {

/// Unless noted otherwise, call these functions like those of the Replica: from one thread at a
/// time.
class Threaded {
 public:
  virtual ~Threaded() = default;

  /// Sets a callback, which the Replica's threads call when tick() has new effects to return. Call
  /// this before start(). The threads hold no lock during the callback, and `on_news` may call the
  /// Replica.
  virtual void set_on_news(std::function<void()> on_news) = 0;
  // Only the thread of the host's BusyMonitor calls the next two functions, possibly while another
  // call runs.

  /// Reports that the host has been busy with one turn of its loop for `length`, so the Replica's
  /// threads are getting no messages.
  virtual void on_busy_host(Duration /*length*/) {}
  /// Returns how long one of the Replica's threads has been executing commands. Returns 0 if none
  /// is busy, or if the busy one hangs: see WorkMeter.
  virtual Duration look_at_threads(Instant /*now*/) { return {}; }

  /// After this call returns, none of the Replica's threads runs.
  virtual void stop_threads() = 0;
};

}  // namespace kv::host
