// Runs a thread named `busy`. While one turn of the host's loop takes long, this thread signals to
// the peers that the replica is alive: see common/replica/loop/busy_time.h.
#pragma once

#include <condition_variable>
#include <thread>

#include "common/core/mutex.h"
#include "common/replica/loop/busy_time.h"
#include "common/replica/threads/peer_transport.h"
#include "common/replica/threads/threaded.h"

namespace kv::host {

class BusyMonitor {
 public:
  /// `threaded` is the Replica if it has threads, or null. Both arguments must live until stop().
  void start(PeerTransport& transport, Threaded* threaded);
  /// Call stop() before the destructor. It does nothing if the thread is not running.
  void stop();

  /// Returns the meter that the thread watches. The host must measure each turn of its loop with
  /// this meter.
  WorkMeter& meter() { return meter_; }

 private:
  void run(PeerTransport& transport, Threaded* threaded);
  bool sleep_until(Instant time);

  WorkMeter meter_;
  std::thread thread_;
  Mutex mutex_;
  std::condition_variable wakes_;
  bool must_end_ QUINTET_GUARDED_BY(mutex_) = false;
};

}  // namespace kv::host
