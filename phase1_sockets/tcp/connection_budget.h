// Limits the memory that the answers for one client take: see TcpLimits::output_bytes_max.
#pragma once

#include <atomic>

#include "phase1_sockets/tcp/connection_protocol.h"

namespace kv::sockets {

/// Use it from the loop's thread, unless a function allows any thread.
class OutputBudget {
 public:
  explicit OutputBudget(Connection& connection) : connection_(connection) {}

  /// Returns true if so much output waits that the connection must stop executing.
  bool is_exceeded() const;
  /// Offers the free space to the protocol, and calls publish().
  void end_turn();
  /// Shows the size of the waiting output to other threads and to the metrics.
  void publish();

  // Any thread may call these.

  std::size_t published_bytes() const { return published_bytes_; }
  /// Decides whether a late reply fits. It may count bytes in transit twice, but misses none.
  ReplySpace space_for(const Reply& reply) const;
  /// A value is in transit from the service's thread until the loop has published it as output.
  void begin_transit(std::size_t bytes) { transit_bytes_.fetch_add(bytes); }
  void end_transit(std::size_t bytes) { transit_bytes_.fetch_sub(bytes); }

 private:
  std::size_t waiting_bytes() const;

  Connection& connection_;
  std::atomic<std::size_t> published_bytes_{0};
  std::atomic<std::size_t> transit_bytes_{0};
};

}  // namespace kv::sockets
