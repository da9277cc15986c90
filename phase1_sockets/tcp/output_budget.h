// Tells the service's threads how much output waits for one client, so that a late reply that
// would exceed TcpLimits::output_bytes_max is not even copied.
#pragma once

#include <atomic>
#include <cstddef>

#include "phase1_sockets/tcp/connection_protocol.h"

namespace kv::sockets {

/// Any thread may use it, but only the loop's thread calls publish().
class OutputBudget {
 public:
  /// Shows the size of the waiting output to other threads and to the metrics. Returns true if it
  /// has changed.
  bool publish(std::size_t bytes, LoopCounters& counters) {
    const std::size_t before = published_bytes_.load(std::memory_order_relaxed);
    if (bytes == before) [[likely]] {
      return false;
    }
    published_bytes_ = bytes;
    counters.answer_bytes_held.add(bytes);
    counters.answer_bytes_held.subtract(before);
    return true;
  }

  /// Decides whether a late reply fits. It may count bytes in transit twice, but misses none.
  ReplySpace space_for(const Reply& reply, const TcpLimits& limits) const {
    const bool fits = reply.value.size() <= TcpLimits::short_value_bytes ||
                      transit_bytes_ + published_bytes_ < limits.output_bytes_max;
    return fits ? ReplySpace::some : ReplySpace::none;
  }
  /// A value is in transit from the service's thread until the loop has published it as output.
  void begin_transit(std::size_t bytes) { transit_bytes_.fetch_add(bytes); }
  void end_transit(std::size_t bytes) { transit_bytes_.fetch_sub(bytes); }

 private:
  std::atomic<std::size_t> published_bytes_{0};
  std::atomic<std::size_t> transit_bytes_{0};
};

}  // namespace kv::sockets
