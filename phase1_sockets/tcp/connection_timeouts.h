// Chooses the timeout that applies to a connection, and acts when it expires.
//
// Only one timeout runs at a time. For example, we don't expect a client to complete a request
// while it does not take its output. common/os/net/deadlines.h lists the timeouts.
#pragma once

#include <optional>

#include "common/os/net/deadlines.h"

namespace kv::sockets {

class Connection;

/// Use it from the loop's thread.
class ConnectionTimeouts final : private Waiter {
 public:
  explicit ConnectionTimeouts(Connection& connection) : connection_(connection) {}

  /// Chooses the timeout from what the connection waits for. Call it after each turn.
  void update();
  /// Starts this timeout. If it already runs, it keeps its deadline unless `restarts`.
  void wait_for(Wait wait, bool restarts);
  void stop();

 private:
  void on_deadline(Wait wait) override;
  std::uint64_t progress_bytes(Wait wait) const;

  Connection& connection_;
  std::uint64_t progress_at_start_ = 0;  // progress_bytes() when the timeout started
  std::optional<Wait> running_;
};

}  // namespace kv::sockets
