#include "phase1_sockets/tcp/graceful_close.h"

#include <sys/socket.h>

#include <utility>

#include "common/core/check.h"

namespace kv::sockets {

// --- from open to flushing -----------------------------------------------------------------------

void GracefulClose::begin_flushing() {
  if (is_open()) {
    stage_ = Stage::flushing;
    stream_.end_read_ahead();
  }
}

void GracefulClose::on_refused() {
  cause_ = Cause::refused;
  begin_flushing();
}

void GracefulClose::on_lack_of_memory() {
  if (is_open()) {
    cause_ = Cause::memory;
    owes_memory_error_ = true;
    drop_requests();
  }
}

void GracefulClose::drain() {
  if (is_closed()) {
    return;
  }
  is_draining_ = true;
  stream_.mark_input();
  if (is_open()) {
    host::limit_unsent(stream_.descriptor(), TcpLimits::draining_queue_bytes);
  }
  stream_.readiness().assume_readable();  // the event may still be on its way
  connection_.serve();
}

void GracefulClose::check_drain() {
  if (stream_.has_reached_mark() || !stream_.has_input()) {
    drop_requests();
  }
}

void GracefulClose::stop_executing() {
  if (!is_closed()) {
    drop_requests();
    connection_.serve();
  }
}

void GracefulClose::drop_requests() {
  connection_.close_input();
  begin_flushing();
  host::limit_unsent(stream_.descriptor(), 0);  // this lifts the limit of drain()
  stream_.readiness().assume_writable();
}

void GracefulClose::time_out(host::Wait wait) {
  stream_.context().counters.timeouts[static_cast<std::size_t>(wait)].add();
  if (wait == host::Wait::farewell) {
    return finish();
  }
  if (wait == host::Wait::progress) {
    if (const ReadAhead* const ahead = stream_.read_ahead()) {
      ahead->warn_of_limit(stream_.logged_client());
    }
    return connection_.close("deadline_progress");
  }
  check(wait == host::Wait::idle || wait == host::Wait::request);
  cause_ = wait == host::Wait::idle ? Cause::idle_timeout : Cause::request_timeout;
  stop_executing();  // earlier answers may still be on their way
}

// --- from flushing to closed ---------------------------------------------------------------------

void GracefulClose::end_output() {
  check(is_flushing());
  if (!stream_.end_tls()) {
    return finish();
  }
  if (stream_.has_unsent()) {  // a later turn sends the rest of TLS's close_notify
    return timeouts_.wait_for(host::Wait::progress, /*restarts=*/stream_.has_progress());
  }
  if (stream_.readiness().has_received_fin()) {  // no more input can cause a reset
    return finish();
  }
  ::shutdown(stream_.descriptor(), SHUT_WR);
  const bool has_timed_out = cause_ == Cause::idle_timeout || cause_ == Cause::request_timeout;
  if (has_timed_out && host::is_delivered(stream_.descriptor())) {
    return finish();
  }
  stage_ = Stage::lingering;
  had_input_ = true;
  linger();
}

void GracefulClose::linger() {
  check(is_lingering());
  had_input_ |= stream_.discard_input();
  SocketReadiness& readiness = stream_.readiness();
  if (readiness.has_received_fin() || stream_.failure() != TcpStream::Failure::none) {
    return finish();
  }
  readiness.probe_for_reset();
  if (readiness.may_read()) {
    stream_.context().loop->again(connection_);
  }
  // The timeout for slow readers applies until the client has acknowledged every byte.
  const bool has_all = host::is_delivered(stream_.descriptor());
  timeouts_.wait_for(has_all ? host::Wait::farewell : host::Wait::progress, /*restarts=*/false);
}

void GracefulClose::check_client(Duration silence_max) {
  if (is_closed()) {
    return;
  }
  if (host::has_vanished(stream_.descriptor(), silence_max)) {
    return connection_.close("vanished");
  }
  if (!is_lingering()) {
    return;
  }
  if (is_draining_ && host::is_delivered(stream_.descriptor()) &&
      !std::exchange(had_input_, false)) {
    return finish();
  }
  linger();
}

void GracefulClose::close_now() {
  if (!is_closed()) {
    // The kernel delivers what it takes, even after the process has ended.
    stream_.readiness().assume_writable();
    stream_.send_unsent();
    connection_.close("abandoned");
  }
}

void GracefulClose::on_closed() {
  check(!is_closed());
  stage_ = Stage::closed;
}

std::string_view GracefulClose::reason() const {
  if (cause_ == Cause::refused || cause_ == Cause::memory) {
    return cause_ == Cause::refused ? "refused" : "memory";
  }
  if (cause_ != Cause::other) {
    return cause_ == Cause::idle_timeout ? "deadline_idle" : "deadline_request";
  }
  if (const std::string_view why = connection_.close_reason(); !why.empty()) {
    return why;
  }
  return is_draining_ ? "drained" : "client_closed";
}

}  // namespace kv::sockets
