#include "phase2_rpc/client/client_connection.h"

#include <poll.h>
#include <sys/socket.h>

#include <tuple>
#include <utility>

#include <boost/asio/buffer.hpp>

#include "common/core/check.h"
#include "common/os/clock.h"
#include "phase2_rpc/client/rpc_client_stub.h"

namespace kv::rpc {

// --- opening -------------------------------------------------------------------------------------

ClientConnection::ClientConnection(std::shared_ptr<ClientStub> stub, asio::io_context& loop,
                                   LoopRunner& runner)
    : stub_(std::move(stub)), runner_(runner), socket_(loop) {}

void ClientConnection::open(tcp::socket socket, asio::ssl::context* tls,
                            std::string_view server_name, ClientCore::Options options,
                            bool pipeline) {
  check(state_ == State::dialing);     // close() cancels the dial
  check(!pipeline || tls == nullptr);  // with TLS, calls always wait for the hello
  state_ = State::handshaking;
  socket_ = std::move(socket);
  stream_.emplace(socket_.native_handle(), tls, host::TlsSide::client,
                  SocketStream::sealed_bytes_default, server_name);
  options.on_greeted = [this] {
    if (state_ == State::closed) {  // by the callback of an earlier frame
      return;
    }
    // The core reports only the first hello.
    check(state_ == State::awaiting_hello || state_ == State::pipelining);
    state_ = State::ready;
    stub_->connector().on_hello(*core_);
  };
  core_.emplace(options, host::run_now());
  finish_handshake(pipeline ? State::pipelining : State::awaiting_hello);
  write();
  read();
  stub_->arm_timer();
}

/// Enters `next` if the TLS handshake has just ended, or if there is none.
void ClientConnection::finish_handshake(State next) {
  if (state_ == State::handshaking && stream_->established()) {
    state_ = next;
    core_->alive(host::run_now());
    stub_->send_waiting(host::run_now());
  }
}

// --- reading -------------------------------------------------------------------------------------

void ClientConnection::read() {
  if (state_ == State::closed) {
    return;
  }
  socket_.async_read_some(asio::buffer(input_),
                          [this, self = shared_from_this()](error_code error, std::size_t count) {
                            if (state_ != State::closed) {
                              on_read(error, count);
                            }
                          });
}

void ClientConnection::on_read(error_code error, std::size_t count) {
  if (error) {
    close(describe(error));
    return;
  }
  const ByteView bytes = stream_->decode({input_.data(), count});
  finish_handshake(State::awaiting_hello);
  stub_->inbox().suppress_wakeup();  // callbacks often start calls, and drain_inbox() follows
  if (stream_->tls_failure() || stream_->input_ended()) {
    output_ = Output::stopped;  // the callbacks must not send calls over a dying connection
  }
  if (is_open()) {
    feed_core(bytes);
  }
  if (stream_->tls_failure()) {
    close(*stream_->tls_failure());
  } else if (stream_->input_ended()) {
    close(core_->server_is_leaving() ? Error{"the server is going away"}
                                     : describe(asio::error::eof));
  }
  stub_->drain_inbox();
  write();
  stub_->connector().flush(this);  // if this connection drains, new calls went to another one
  read();
  drain_if_server_stops();
  stub_->arm_timer();
}

/// The core runs the callbacks of the calls whose answers are in `bytes`.
void ClientConnection::feed_core(ByteView bytes) {
  const bool was_ready = state_ == State::ready;
  const Instant now = host::run_now();
  stub_->connector().on_input(now);
  stub_->inbox().begin_callbacks();
  const bool good = core_->feed(now, bytes);
  CallInbox::end_callbacks();
  if (!good) {
    close(*core_->error());
  } else if (!was_ready && state_ == State::ready) {
    stub_->send_waiting(host::run_now());
  }
}

Error ClientConnection::describe(error_code error) const {
  const char* const layer = stream_->established() ? "" : "TLS: ";
  return error == asio::error::eof ? error_of(FailureReason::connection_closed, layer)
                                   : Error{layer + error.message(), error};
}

// --- writing -------------------------------------------------------------------------------------

void ClientConnection::write() {
  if (state_ == State::dialing || state_ == State::closed || output_ != Output::writable) {
    return;
  }
  if (core_->has_output()) {
    runner_.expect_more();
  }
  calls_unsent_ = 0;
  const SocketStream::Sent sent = stream_->send(*core_);
  if (sent == SocketStream::Sent::failed) {
    stop_output();
  } else if (sent == SocketStream::Sent::would_block) {
    output_ = Output::blocked;
    socket_.async_wait(tcp::socket::wait_write,
                       [this, self = shared_from_this()](error_code error) {
                         check(output_ != Output::writable);  // only this handler unblocks it
                         if (output_ == Output::blocked) {
                           output_ = Output::writable;
                         }
                         error ? stop_output() : write();
                       });
  }
}

void ClientConnection::write_early() {
  if (calls_unsent_ >= early_write_calls && runner_.waited_awake()) {
    write();
  }
}

void ClientConnection::detect_hang_up() {
  pollfd entry{.fd = socket_.native_handle(), .events = POLLRDHUP, .revents = 0};
  if (::poll(&entry, 1, 0) == 1) {
    stop_output();
  }
}

/// Reading continues to the end of what has arrived, and then closes the connection. That input may
/// hold answers, or the reason of the failure, such as a TLS alert.
void ClientConnection::stop_output() {
  output_ = Output::stopped;
  if (socket_.is_open()) {
    ::shutdown(socket_.native_handle(), SHUT_RD);
  }
}

// --- ending calls, and closing -------------------------------------------------------------------

void ClientConnection::tick(Instant now) {
  // On a slow link, a ping may wait behind megabytes of data. Progress also shows a live server.
  if (now >= core_->wake_at()) {
    progress_.look(socket_.native_handle(), now);
    if (progress_.gets_on()) {
      core_->alive(now);
    }
  }
  if (!core_->tick(now)) {
    close(*core_->error());
  }
  write();
  drain_if_server_stops();
}

void ClientConnection::cancel_calls(const std::vector<CallNumber>& numbers) {
  for (const CallId id : core_->find(numbers)) {
    core_->cancel(id);
  }
  write();
  drain_if_server_stops();
}

/// A stopping server still answers the calls that it has. New calls go to the next server.
void ClientConnection::drain_if_server_stops() {
  if (!is_open() || !core_->server_is_leaving()) {
    return;
  }
  if (core_->calls_in_flight() == 0) {
    close(Error{"the server is going away"});
  } else {
    stub_->connector().on_server_stopping(*this);
  }
}

void ClientConnection::close(const Error& error) {
  const State was = std::exchange(state_, State::closed);
  if (was == State::closed) {
    return;
  }
  const auto self = shared_from_this();  // the connector may drop the last other reference
  stub_->connector().on_close(*this, was == State::ready, error);
  if (was != State::dialing) {
    // TLS's close_notify or alert can only leave if no request is stuck before it.
    if (stream_->held_bytes() == 0) {
      std::ignore = stream_->end_output();
    } else {
      core_->output_not_taken(stream_->unsent_bytes());
    }
    error_code ignored;  // the socket is closed in any case
    socket_.close(ignored);
    core_->lost(error);
    check(core_->calls_in_flight() == 0);  // no call stays behind in a closed connection
  }
  stub_->arm_timer();
}

}  // namespace kv::rpc
