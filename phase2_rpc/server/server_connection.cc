#include "phase2_rpc/server/server_connection.h"

#include <sys/socket.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>

#include "common/os/clock.h"
#include "common/os/net/tcp_peer.h"
#include "common/os/process/limits/memory_limit.h"

namespace kv::rpc {

using boost::system::error_code;

namespace {

/// Whether the connection was reset, or has timed out. After the end of input, no read shows that.
bool has_failed(int socket) {
  int error = 0;
  socklen_t size = sizeof error;
  return ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) != 0 || error != 0;
}

}  // namespace

/// The destination for the result of the call that is being dispatched.
class ServerConnection::RespondTo final : public Dispatcher::RespondTo {
 public:
  RespondTo(ServerConnection& connection, CallId id) : connection_(connection), id_(id) {}
  void at_once(const CallResult& result) const override { connection_.answer(id_, result); }
  std::shared_ptr<ReturnPath> later() const override { return connection_.path_; }
  const Caller& caller() const override { return connection_.caller(); }

 private:
  ServerConnection& connection_;
  CallId id_;
};

ServerConnection::ServerConnection(tcp::socket socket, const ConnectionContext& context,
                                   const ServerCore::Options& core, Caller caller, bool for_peers,
                                   Closed closed)
    : socket_(std::move(socket)),
      stream_(socket_.native_handle(), context.tls, host::TlsSide::server),
      context_(context),
      core_(core, *this, host::run_now()),
      path_(std::make_shared<AnswerGate::Path>(context.gate, static_cast<LateAnswers&>(*this),
                                               context.output_bytes_max, std::move(caller))),
      closed_(std::move(closed)),
      opened_at_(host::run_now()),
      replicas_only_(for_peers) {}

ServerConnection::~ServerConnection() {
  path_->cut();
}

void ServerConnection::start() {
  write();
  read();
}

// --- calls and answers ---------------------------------------------------------------------------

void ServerConnection::on_call(const IncomingCall& call) {
  if (!std::exchange(has_called_, true)) {
    is_replica_ = !core_.needs_auth() && context_.dispatcher.comes_first(call.method);
    if ((replicas_only_ || context_.clients_dismissed) && !is_replica_) {
      (replicas_only_ ? context_.refused : context_.calls_refused)
          .fetch_add(1, std::memory_order_relaxed);
      go_away();
      core_.answer(
          call.id, Code::unavailable, Executed::no,
          replicas_only_ ? words_of(FailureReason::server_is_full) : "the server is going away");
      return;
    }
  }
  write_early();
  context_.dispatcher.dispatch(call, RespondTo{*this, call.id});
}

void ServerConnection::on_cancel(CallId id) {
  path_->cancel(id);
}

bool ServerConnection::on_arriving(std::uint16_t method, ByteView body) {
  return context_.dispatcher.report_arriving(caller(), method, body);
}

/// A replica must be heard while it receives a long message in the answer to its poll.
bool ServerConnection::may_continue() const {
  const std::size_t bytes_max =
      core_.needs_auth() ? unauthenticated_output_bytes_max
                         : context_.output_bytes_max + (is_replica_ ? payload_bytes_max : 0);
  return core_.output_bytes() + stream_.held_bytes() <= bytes_max;
}

void ServerConnection::answer(CallId id, const CallResult& result) {
  ++answers_unsent_;
  core_.answer(id, result.code, result.executed,
               result.code == Code::ok ? ByteView{result.body} : ByteView{result.why});
}

void ServerConnection::answer_late(CallId id, const CallResult& result) {
  path_->ended(id);
  answer(id, result);
  path_->set_output_bytes(core_.output_bytes() + stream_.held_bytes());
  if (!feeding_) {
    write_soon();
  }
}

// --- input ---------------------------------------------------------------------------------------

void ServerConnection::read() {
  if (stage_ == Stage::closed || reading_ || input_ended_) {
    return;
  }
  if (stage_ == Stage::serving && write_blocked_ && !may_continue()) {
    return;  // reading resumes when the socket is writable
  }
  reading_ = true;
  socket_.async_read_some(asio::buffer(input_),
                          [this, self = shared_from_this()](error_code error, std::size_t count) {
                            on_read(error, count);
                          });
}

/// Replicas and new connections need not wait for busy clients.
template <typename Work>
void ServerConnection::schedule(Instant now, const Work& work) {
  if (is_replica_ || !has_called_) {
    work(now);
  } else if (!context_.clients.run(now, work)) {
    context_.clients.wait([work, self = shared_from_this()](Instant start) { work(start); });
  }
}

void ServerConnection::on_read(error_code error, std::size_t count) {
  if (stage_ == Stage::closed) {
    return;
  }
  if (error == asio::error::operation_aborted) {  // by shrink()
    reading_ = false;
    input_ = std::vector<char>(input_bytes_min);
    read();
    return;
  }
  if (error) {
    error == asio::error::eof ? on_input_end() : on_socket_error(error);
    return;
  }
  const Instant now = host::run_now();
  context_.turns.expect_more();
  quiet_since_ = now;
  last_read_bytes_ = std::max(last_read_bytes_, count);
  schedule(now, [this, count](Instant start) {
    reading_ = false;
    if (stage_ == Stage::serving) {
      take_input(start, {input_.data(), count});
    }
    if (count == input_.size() && count < input_bytes_max) {
      input_.resize(2 * count);
    }
    resume_input();
  });
}

void ServerConnection::on_input_end() {
  reading_ = false;
  input_ended_ = true;
  if (stage_ == Stage::lingering) {
    release({});
  } else if (stream_.established()) {
    finish({});
  } else {
    finish(Error{"TLS: the client left during the handshake"});
  }
}

void ServerConnection::take_input(Instant now, ByteView arrived) {
  const ByteView bytes = stream_.decode(arrived);
  if (!stream_.tls_failure()) {
    context_.bytes_in.fetch_add(bytes.size(), std::memory_order_relaxed);
    feed_core(now, bytes);
  } else {
    finish(stream_.tls_failure());  // these calls do not run, because no answer could be sent
  }
}

/// Passes new bytes to the core. Without new bytes, the core handles the frames that it held back.
void ServerConnection::feed_core(Instant now, ByteView bytes) {
  const std::uint64_t refused_before = core_.calls_refused();
  feeding_ = true;
  answers_unsent_ = 0;
  const bool good = core_.feed(now, bytes);
  feeding_ = false;
  if (const std::uint64_t refused = core_.calls_refused() - refused_before; refused > 0) {
    context_.calls_refused.fetch_add(refused, std::memory_order_relaxed);
  }
  if (!good || (stream_.input_ended() && !core_.holds_back())) {
    finish(core_.error());
  } else {
    write();
  }
}

/// Continues with held-back frames, or reads new input. The frames wait for a new task on the loop,
/// so that other connections can run first.
void ServerConnection::resume_input() {
  if (stage_ != Stage::serving || !core_.holds_back()) {
    read();
  } else if (may_continue() && !std::exchange(resume_posted_, true)) {
    asio::post(context_.loop, [this, self = shared_from_this()] {
      schedule(host::run_now(), [this](Instant start) {
        resume_posted_ = false;
        if (stage_ == Stage::serving) {
          feed_core(start, {});
          resume_input();
        }
      });
    });
  }
}

// --- output --------------------------------------------------------------------------------------

void ServerConnection::write() {
  if (stage_ == Stage::lingering || stage_ == Stage::closed) {
    return;
  }
  send();
  const bool has_more_to_send =
      write_blocked_ || (core_.calls_in_flight() > 0 && stream_.established());
  if (stage_ == Stage::finishing && !has_more_to_send) {
    end_output();
  }
  path_->set_output_bytes(core_.output_bytes() + stream_.held_bytes());
  path_->repeat_deferred();
  if (stage_ != Stage::closed && path_->block(!may_continue())) {
    write_soon();
  }
  if (host::is_memory_guarded() && !is_replica_ && !feeding_) [[unlikely]] {
    end_if_memory_lacks();
  }
}

/// Defers the write, so that all late answers that the loop has ready share it.
void ServerConnection::write_soon() {
  if (!std::exchange(write_posted_, true)) {
    asio::post(context_.loop, [self = shared_from_this()] {
      self->write_posted_ = false;
      self->write();
    });
  }
}

/// Writes finished answers before the next call is handled, so that the client can continue.
void ServerConnection::write_early() {
  if (answers_unsent_ >= early_write_calls && context_.turns.waited_awake()) {
    answers_unsent_ = 0;
    send();
  }
}

void ServerConnection::send() {
  if (write_blocked_ || stage_ == Stage::closed) {
    return;
  }
  const std::uint64_t before = stream_.sent_bytes();
  const SocketStream::Sent sent = stream_.send(core_);
  if (stream_.sent_bytes() > before) {
    context_.bytes_out.fetch_add(stream_.sent_bytes() - before, std::memory_order_relaxed);
  }
  on_sent(sent);
}

void ServerConnection::on_sent(SocketStream::Sent sent) {
  if (sent == SocketStream::Sent::failed) {
    on_socket_error(stream_.send_error());
  } else if (sent == SocketStream::Sent::would_block) {
    write_blocked_ = true;
    progress_at_ = host::run_now();
    socket_.async_wait(tcp::socket::wait_write,
                       [this, self = shared_from_this()](error_code error) {
                         write_blocked_ = false;
                         error ? on_socket_error(error) : write();
                         resume_input();
                       });
  }
}

// --- time ----------------------------------------------------------------------------------------

void ServerConnection::tick(Instant now) {
  if (stage_ == Stage::closed) {
    return;
  }
  check_output(now);
  if (undelivered_ && now - progress_at_ >= context_.write_timeout) {
    close(Error{"the client does not read its answers"});
  } else if (stage_ == Stage::serving) {
    check_client(now);
  } else if (stage_ == Stage::finishing) {
    probe(now);
  } else {
    linger(now);
  }
}

/// Bytes in the kernel's buffer matter only while a client's connection closes. A replica waits for
/// no answers.
void ServerConnection::check_output(Instant now) {
  const bool ends = (going_away_ || stage_ != Stage::serving) && !is_replica_;
  undelivered_ = write_blocked_ || (ends && !host::is_delivered(socket_.native_handle()));
  if (undelivered_) {
    progress_.look(socket_.native_handle(), now);
  }
  progress_at_ = undelivered_ ? std::max(progress_at_, progress_.arrived_at()) : now;
}

void ServerConnection::check_client(Instant now) {
  const bool ping_is_due = now >= core_.wake_at();
  if (ping_is_due) {
    progress_.look(socket_.native_handle(), now);
  }
  if ((write_blocked_ && !reading_) || ((write_blocked_ || ping_is_due) && progress_.gets_on())) {
    core_.alive(now);  // a client that takes answers is alive; a ping would wait behind them
  }
  if (!core_.tick(now)) {
    close(core_.error());
  } else if (!(replicas_only_ ? is_replica_ : core_.greeted()) &&
             now - opened_at_ >= context_.hello_timeout) {
    close(Error{"the client did not say hello in time"});
  } else {
    shrink(now);
    write();
    drain(now);
  }
}

/// Frees buffers after a burst, when only short frames such as heartbeats came for a while.
void ServerConnection::shrink(Instant now) {
  if (now - shrunk_at_ < shrink_interval || write_blocked_) {
    return;
  }
  shrunk_at_ = now;
  if (std::exchange(last_read_bytes_, 0) < input_bytes_min && !core_.has_output()) {
    stream_.release_buffers();
    core_.release_buffers();
    if (input_.size() > input_bytes_min) {
      error_code ignored;       // the next interval tries again
      socket_.cancel(ignored);  // the waiting read uses the buffer
    }
  }
}

/// After go_away(), the client may have sent calls before it got the news. The connection stays to
/// refuse them, because an earlier end would leave their result unknown.
void ServerConnection::drain(Instant now) {
  if (!going_away_) {
    return;
  }
  if (core_.calls_in_flight() > 0 || core_.holds_back() || !may_continue()) {
    busy_at_ = quiet_since_ = now;
  } else if (undelivered_) {
    quiet_since_ = now;
  }
  if (now - quiet_since_ >= linger_silence || now - busy_at_ >= linger_max) {
    finish({});
  }
}

/// A client that has closed answers a ping with a reset. One that has vanished does not acknowledge
/// it.
void ServerConnection::probe(Instant now) {
  if (has_failed(socket_.native_handle())) {
    release({});
  } else if (!undelivered_ && now >= probe_at_) {
    probe_at_ = now + probe_interval;
    core_.ping();
    write();
  }
}

void ServerConnection::linger(Instant now) {
  if (undelivered_) {
    busy_at_ = quiet_since_ = now;
  } else if (now - quiet_since_ >= linger_silence || now - busy_at_ >= linger_max) {
    close({});
  }
}

// --- the end -------------------------------------------------------------------------------------

void ServerConnection::end_if_memory_lacks() {
  const std::size_t output_bytes = core_.output_bytes() + stream_.held_bytes();
  if (host::may_connection_hold(core_.held_bytes() + core_.bytes_in_flight() + output_bytes,
                                core_.held_bytes())) {
    return;
  }
  const Error error{std::string{host::why_client_is_closed}};
  core_.refuse_input(Code::unavailable, error.message);
  output_bytes >= host::closable_bytes_min ? close(error) : finish(error);
}

void ServerConnection::go_away() {
  if (stage_ == Stage::serving && !std::exchange(going_away_, true)) {
    core_.go_away();
    busy_at_ = quiet_since_ = host::run_now();
    write_soon();
  }
}

/// Takes no more calls, and ends when those that run are answered.
void ServerConnection::finish(const std::optional<Error>& error) {
  if (stage_ != Stage::serving) {
    return;
  }
  stage_ = Stage::finishing;
  error_ = error;
  probe_at_ = host::run_now() + probe_delay;
  write();
  read();
}

void ServerConnection::end_output() {
  on_sent(stream_.end_output());
  if (stage_ != Stage::finishing || write_blocked_) {
    return;
  }
  stage_ = Stage::lingering;
  busy_at_ = host::run_now();
  // After the client's FIN no input can cause a reset, so the kernel delivers the rest alone.
  if (input_ended_ || ::shutdown(socket_.native_handle(), SHUT_WR) != 0) {
    release({});
  }
}

void ServerConnection::close(const std::optional<Error>& error) {
  if (stage_ == Stage::closed) {
    return;
  }
  if (stream_.send(core_) == SocketStream::Sent::all) {
    std::ignore = stream_.end_output();
  }
  if (!error) {
    host::discard_unread(socket_.native_handle());
  }
  release(error);
}

/// The socket has failed. That counts as an error only while the connection serves calls.
void ServerConnection::on_socket_error(std::error_code error) {
  release(stage_ == Stage::serving ? std::optional{Error{error.message(), error}} : std::nullopt);
}

void ServerConnection::release(const std::optional<Error>& error) {
  if (std::exchange(stage_, Stage::closed) == Stage::closed) {
    return;
  }
  path_->cut();
  ::shutdown(socket_.native_handle(), SHUT_WR);  // so the client sees the end before any reset
  error_code ignored;                            // the socket is closed in any case
  socket_.close(ignored);
  closed_(*this, error_ ? error_ : error);
}

}  // namespace kv::rpc
