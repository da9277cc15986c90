#include "phase1_sockets/tcp/connection_timeouts.h"

#include "common/core/check.h"
#include "common/os/sockets/send_progress.h"
#include "phase1_sockets/connection.h"
#include "phase1_sockets/tcp/connection_read_ahead.h"

namespace kv::sockets {

void ConnectionTimeouts::update() {
  if (!connection_.unsent_.empty()) {
    return wait_for(Wait::progress, /*restarts=*/connection_.has_progress_);
  }
  if (connection_.dialect_undecided()) {
    return wait_for(Wait::dialect, /*restarts=*/true);
  }
  // An incomplete TLS handshake counts as an incomplete request.
  const TlsLayer* const tls = connection_.tls_.get();
  if (connection_.stage_ == Connection::Stage::reading && !connection_.is_listening() &&
      (connection_.held_bytes() > 0 || (tls != nullptr && !tls->pipe.established()))) {
    return wait_for(Wait::request, /*restarts=*/connection_.requests_done_ > 0);
  }
  wait_for(Wait::idle, /*restarts=*/true);
}

void ConnectionTimeouts::wait_for(Wait wait, bool restarts) {
  check(connection_.stage_ != Connection::Stage::closed);
  if (restarts || running_ != wait) {
    running_ = wait;
    progress_at_start_ = progress_bytes(wait);
    connection_.context_.deadlines.start(*this, wait);
  }
}

void ConnectionTimeouts::stop() {
  connection_.context_.deadlines.stop(*this);
}

/// Counts the received bytes of a request, or the output that the client's machine acknowledged.
std::uint64_t ConnectionTimeouts::progress_bytes(Wait wait) const {
  if (wait == Wait::request) {
    return connection_.held_bytes();
  }
  return wait == Wait::progress ? host::acknowledged_bytes(connection_.socket_.number()) : 0;
}

void ConnectionTimeouts::on_deadline(Wait wait) {
  // A client that waits for us is not idle.
  if (wait == Wait::idle && (!connection_.quiet() || connection_.is_listening())) {
    return wait_for(wait, /*restarts=*/true);
  }
  // A slow client is not dead. The kernel reports free space only when a third of its buffer is
  // free, which may take minutes with a slow reader.
  const std::uint64_t step = wait == Wait::request ? TcpLimits::request_step_bytes : 1;
  if (progress_bytes(wait) >= progress_at_start_ + step) {
    return wait_for(wait, /*restarts=*/true);
  }
  // A client that waits for read-ahead space is blocked by other clients, and can't read yet.
  if (wait == Wait::progress && connection_.read_ahead_ &&
      connection_.read_ahead_->extends_timeout()) {
    return wait_for(wait, /*restarts=*/true);
  }
  running_.reset();
  if (wait == Wait::dialect) {
    connection_.decide_dialect();
    return connection_.serve();
  }
  connection_.context_.counters.timeouts[static_cast<std::size_t>(wait)].add();
  if (wait == Wait::farewell) {
    return connection_.closer_.finish();
  }
  if (wait == Wait::progress) {
    if (connection_.read_ahead_) {
      connection_.read_ahead_->warn_of_limit();
    }
    return connection_.close("deadline_progress");
  }
  connection_.closer_.time_out(wait);
}

}  // namespace kv::sockets
