#include "phase1_sockets/tcp/connection_close.h"

#include <sys/socket.h>

#include <utility>

#include "common/core/check.h"
#include "phase1_sockets/connection.h"
#include "phase1_sockets/tcp/connection_read_ahead.h"

namespace kv::sockets {

void GracefulClose::refuse(std::string_view line) {
  cause_ = Cause::refused;
  if (connection_.stage_ < Connection::Stage::flushing) {
    connection_.enter(Connection::Stage::flushing);
  }
  connection_.unsent_.assign(line);
  if (connection_.tls_ || event_add(&connection_.event_, nullptr) != 0) {
    return connection_.close(connection_.tls_ ? "refused" : "no_event");
  }
  connection_.serve();
}

void GracefulClose::drain() {
  if (connection_.stage_ == Connection::Stage::closed) {
    return;
  }
  is_draining_ = true;
  const std::size_t read_ahead = connection_.read_ahead_ ? connection_.read_ahead_->bytes() : 0;
  drain_bytes_left_ =
      static_cast<std::uint32_t>(read_ahead + unread_bytes(connection_.socket_.number()));
  if (connection_.stage_ < Connection::Stage::flushing) {
    limit_unsent(connection_.socket_.number(), TcpLimits::draining_queue_bytes);
  }
  connection_.readiness_.assume_readable();  // the event may still be on its way
  connection_.serve();
}

void GracefulClose::check_drain() {
  if (is_draining_ && connection_.stage_ == Connection::Stage::reading &&
      (drain_bytes_left_ == 0 || !connection_.has_input())) {
    begin_flushing();
  }
}

void GracefulClose::stop_executing() {
  if (connection_.stage_ != Connection::Stage::closed) {
    begin_flushing();
    connection_.serve();
  }
}

void GracefulClose::time_out(Wait wait) {
  check(wait == Wait::idle || wait == Wait::request);
  cause_ = wait == Wait::idle ? Cause::idle_timeout : Cause::request_timeout;
  stop_executing();  // earlier answers may still be on their way
}

void GracefulClose::begin_flushing() {
  connection_.close_input();
  if (connection_.stage_ < Connection::Stage::flushing) {
    connection_.enter(Connection::Stage::flushing);
  }
  limit_unsent(connection_.socket_.number(), 0);  // this lifts the limit of drain()
  connection_.readiness_.assume_writable();
}

void GracefulClose::begin_graceful_close() {
  check(connection_.stage_ == Connection::Stage::flushing);
  if (connection_.tls_) {
    connection_.tls_->pipe.end_output(connection_.unsent_);
    if (!connection_.send_output(connection_.unsent_)) {
      return finish();
    }
  }
  connection_.budget_.publish();
  if (!connection_.unsent_.empty()) {  // a later turn sends the rest of TLS's close_notify
    return connection_.timeouts_.update();
  }
  if (connection_.readiness_.has_received_fin()) {  // no more input can cause a reset
    return finish();
  }
  ::shutdown(connection_.socket_.number(), SHUT_WR);
  const bool has_timed_out = cause_ == Cause::idle_timeout || cause_ == Cause::request_timeout;
  if (has_timed_out && is_delivered(connection_.socket_.number())) {
    return finish();
  }
  connection_.enter(Connection::Stage::lingering);
  had_input_ = true;
  linger();
}

void GracefulClose::linger() {
  check(connection_.stage_ == Connection::Stage::lingering);
  had_input_ |= !connection_.receive().empty();
  if (connection_.readiness_.has_received_fin() ||
      connection_.failure_ != Connection::Failure::none) {
    return finish();
  }
  connection_.readiness_.probe_for_reset();
  if (connection_.readiness_.may_read()) {
    connection_.context_.loop->again(connection_);
  }
  // The timeout for slow readers applies until the client has acknowledged every byte.
  const bool has_all = is_delivered(connection_.socket_.number());
  connection_.timeouts_.wait_for(has_all ? Wait::farewell : Wait::progress, /*restarts=*/false);
}

void GracefulClose::check_client() {
  if (connection_.stage_ == Connection::Stage::closed) {
    return;
  }
  if (has_vanished(connection_.socket_.number(), connection_.home_.limits.silence_max)) {
    return connection_.close("vanished");
  }
  if (connection_.stage_ != Connection::Stage::lingering) {
    return;
  }
  if (is_draining_ && is_delivered(connection_.socket_.number()) &&
      !std::exchange(had_input_, false)) {
    return finish();
  }
  linger();
}

void GracefulClose::close_now() {
  if (connection_.stage_ != Connection::Stage::closed) {
    // The kernel delivers what it takes, even after the process has ended.
    connection_.readiness_.assume_writable();
    connection_.send_output(connection_.unsent_);
    connection_.close("abandoned");
  }
}

void GracefulClose::finish() {
  connection_.close(reason());
}

std::string_view GracefulClose::reason() const {
  if (cause_ == Cause::refused) {
    return "refused";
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
