#include "phase1_sockets/tcp/connection_timeouts.h"

#include "common/os/sockets/send_progress.h"

namespace kv::sockets {

void ConnectionTimeouts::update(bool is_reading, bool has_executed) {
  if (stream_.has_unsent()) {
    return wait_for(host::Wait::progress, /*restarts=*/stream_.has_progress());
  }
  if (connection_.dialect_undecided()) {
    return wait_for(host::Wait::dialect, /*restarts=*/true);
  }
  // An incomplete TLS handshake counts as an incomplete request.
  if (is_reading && (connection_.held_bytes() > 0 || stream_.is_in_handshake()) &&
      !connection_.is_listening()) {
    return wait_for(host::Wait::request, /*restarts=*/has_executed);
  }
  wait_for(host::Wait::idle, /*restarts=*/true);
}

void ConnectionTimeouts::wait_for(host::Wait wait, bool restarts) {
  if (restarts || running_ != wait) {
    running_ = wait;
    progress_at_start_ = progress_bytes(wait);
    stream_.context().deadlines.start(*this, wait);
  }
}

/// Counts the received bytes of a request, or the output that the client's machine acknowledged.
std::uint64_t ConnectionTimeouts::progress_bytes(host::Wait wait) const {
  if (wait == host::Wait::request) {
    return connection_.held_bytes();
  }
  return wait == host::Wait::progress ? host::acknowledged_bytes(stream_.descriptor()) : 0;
}

void ConnectionTimeouts::on_deadline(host::Wait wait) {
  if (deserves_more_time(wait)) {
    return wait_for(wait, /*restarts=*/true);
  }
  running_.reset();
  connection_.on_timeout(wait);
}

bool ConnectionTimeouts::deserves_more_time(host::Wait wait) {
  // A client that waits for us is not idle.
  if (wait == host::Wait::idle && (!connection_.quiet() || connection_.is_listening())) {
    return true;
  }
  // A slow client is not dead. The kernel reports free space only when a third of its buffer is
  // free, which may take minutes with a slow reader.
  const std::uint64_t step = wait == host::Wait::request ? TcpLimits::request_step_bytes : 1;
  if (progress_bytes(wait) >= progress_at_start_ + step) {
    return true;
  }
  // A client that waits for read-ahead space is blocked by other clients, and can't read yet.
  ReadAhead* const ahead = stream_.read_ahead();
  return wait == host::Wait::progress && ahead != nullptr && ahead->extends_timeout();
}

}  // namespace kv::sockets
