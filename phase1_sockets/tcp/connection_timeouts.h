// Chooses the timeout that applies to a connection, and reports when it has expired.
//
// Only one timeout runs at a time. For example, we don't expect a client to complete a request
// while it does not take its output. common/os/net/deadlines.h lists the timeouts.
#pragma once

#include <cstdint>
#include <optional>

#include "common/os/net/deadlines.h"
#include "phase1_sockets/tcp/connection_protocol.h"
#include "phase1_sockets/tcp_stream.h"

namespace kv::sockets {

/// Use it from the loop's thread.
class ConnectionTimeouts final : private host::Waiter {
 public:
  ConnectionTimeouts(ConnectionControl& connection, TcpStream& stream)
      : connection_(connection), stream_(stream) {}

  /// Chooses the timeout from what the connection waits for. Call it after each turn.
  /// `is_reading`: the protocol needs more input. `has_executed`: the turn has completed a request.
  void update(bool is_reading, bool has_executed);
  /// Starts this timeout. If it already runs, it keeps its deadline unless `restarts`.
  void wait_for(host::Wait wait, bool restarts);
  void stop() { stream_.context().deadlines.stop(*this); }

 private:
  void on_deadline(host::Wait wait) override;
  bool deserves_more_time(host::Wait wait);
  std::uint64_t progress_bytes(host::Wait wait) const;

  ConnectionControl& connection_;
  TcpStream& stream_;
  std::uint64_t progress_at_start_ = 0;  // progress_bytes() when the timeout started
  std::optional<host::Wait> running_;
};

}  // namespace kv::sockets
