#include "phase2_rpc/server/server_connection.h"

#include <sys/socket.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>

#include "common/host/clock.h"
#include "common/net/tcp_peer.h"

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

/// The destination for the result of the call that is being announced.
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

ServerConnection::ServerConnection(tcp::socket socket, const ConnectionWorld& world,
                                   const ServerCore::Options& core, Caller caller, bool for_peers,
                                   Closed closed)
    : socket_(std::move(socket)),
      stream_(socket_.native_handle(), world.tls, host::TlsSide::server),
      world_(world),
      core_(core, *this, host::run_now()),
      path_(std::make_shared<AnswerGate::Path>(world.gate, static_cast<LateAnswers&>(*this),
                                               world.output_bytes_max, std::move(caller))),
      closed_(std::move(closed)),
      opened_at_(host::run_now()),
      for_peers_(for_peers) {}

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
    comes_first_ = !core_.is_stranger() && world_.dispatcher.comes_first(call.method);
    if ((for_peers_ || world_.clients_dismissed) && !comes_first_) {
      (for_peers_ ? world_.refused : world_.calls_refused).fetch_add(1, std::memory_order_relaxed);
      go_away();
      core_.answer(call.id, Code::unavailable, Executed::no,
                   for_peers_ ? "too many connections" : "the server is going away");
      return;
    }
  }
  write_early();
  world_.dispatcher.dispatch(call, RespondTo{*this, call.id});
}

void ServerConnection::on_cancel(CallId id) {
  path_->give_up(id);
}

bool ServerConnection::on_arriving(std::uint16_t method, ByteView body) {
  return world_.dispatcher.tell_arriving(caller(), method, body);
}

/// A replica must be heard while it receives a long message in the answer to its poll.
bool ServerConnection::may_go_on() const {
  const std::size_t bytes_max =
      core_.is_stranger() ? stranger_output_bytes_max
                          : world_.output_bytes_max + (comes_first_ ? payload_bytes_max : 0);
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
  if (!feeding_) {
    write_soon();
  }
}

// --- input ---------------------------------------------------------------------------------------

void ServerConnection::read() {
  if (stage_ == Stage::closed || reading_ || input_over_) {
    return;
  }
  if (stage_ == Stage::serving && writing_ && !may_go_on()) {
    return;  // room in the socket calls this again
  }
  reading_ = true;
  socket_.async_read_some(asio::buffer(input_),
                          [this, self = shared_from_this()](error_code error, std::size_t count) {
                            on_read(error, count);
                          });
}

/// Replicas and new connections need not wait for busy clients.
template <typename Work>
void ServerConnection::in_turn(Instant now, const Work& work) {
  if (comes_first_ || !has_called_) {
    work(now);
  } else if (!world_.clients.run(now, work)) {
    world_.clients.wait([work, self = shared_from_this()](Instant its_turn) { work(its_turn); });
  }
}

void ServerConnection::on_read(error_code error, std::size_t count) {
  if (stage_ == Stage::closed) {
    return;
  }
  if (error) {
    error == asio::error::eof ? on_input_end() : break_off(error.message());
    return;
  }
  const Instant now = host::run_now();
  world_.turns.expect_more();
  quiet_since_ = now;
  last_read_bytes_ = std::max(last_read_bytes_, count);
  in_turn(now, [this, count](Instant its_turn) {
    reading_ = false;
    if (stage_ == Stage::serving) {
      take_input(its_turn, {input_.data(), count});
    }
    if (count == input_.size() && count < input_bytes_max) {
      input_.resize(2 * count);
    }
    proceed();
  });
}

void ServerConnection::on_input_end() {
  reading_ = false;
  input_over_ = true;
  if (stage_ == Stage::lingering) {
    release({});
  } else {
    finish(stream_.established() ? "" : "TLS: the client left during the handshake");
  }
}

void ServerConnection::take_input(Instant now, ByteView arrived) {
  const ByteView bytes = stream_.decode(arrived);
  if (stream_.tls_failure().empty()) {
    world_.bytes_in.fetch_add(bytes.size(), std::memory_order_relaxed);
    look_at(now, bytes);
  } else {
    finish(stream_.tls_failure());  // no call of these bytes runs: it could not be answered
  }
}

/// Handles new bytes; or, if there are none, frames that the core holds back.
void ServerConnection::look_at(Instant now, ByteView bytes) {
  const std::uint64_t refused_before = core_.calls_refused();
  feeding_ = true;
  answers_unsent_ = 0;
  const bool good = core_.feed(now, bytes);
  feeding_ = false;
  if (const std::uint64_t refused = core_.calls_refused() - refused_before; refused > 0) {
    world_.calls_refused.fetch_add(refused, std::memory_order_relaxed);
  }
  if (!good || (stream_.input_ended() && !core_.holds_back())) {
    finish(core_.why());
  } else {
    write();
  }
}

/// Continues with held-back frames, or with new input. In a separate turn, so that others get
/// theirs.
void ServerConnection::proceed() {
  if (stage_ != Stage::serving || !core_.holds_back()) {
    read();
  } else if (may_go_on() && !std::exchange(look_posted_, true)) {
    asio::post(world_.loop, [this, self = shared_from_this()] {
      in_turn(host::run_now(), [this](Instant its_turn) {
        look_posted_ = false;
        if (stage_ == Stage::serving) {
          look_at(its_turn, {});
          proceed();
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
  const bool owes = writing_ || (core_.calls_in_flight() > 0 && stream_.established());
  if (stage_ == Stage::finishing && !owes) {
    end_output();
  }
  if (stage_ != Stage::closed && path_->block(!may_go_on())) {
    write_soon();
  }
}

/// One write for all late answers that the loop has ready.
void ServerConnection::write_soon() {
  if (!std::exchange(write_posted_, true)) {
    asio::post(world_.loop, [self = shared_from_this()] {
      self->write_posted_ = false;
      self->write();
    });
  }
}

/// Writes finished answers before the next call is handled, so that the client can continue.
void ServerConnection::write_early() {
  if (answers_unsent_ >= early_write_calls && world_.turns.waited_awake()) {
    answers_unsent_ = 0;
    send();
  }
}

void ServerConnection::send() {
  if (writing_ || stage_ == Stage::closed) {
    return;
  }
  const std::uint64_t before = stream_.sent_bytes();
  const SocketStream::Sent sent = stream_.send(core_);
  if (stream_.sent_bytes() > before) {
    world_.bytes_out.fetch_add(stream_.sent_bytes() - before, std::memory_order_relaxed);
  }
  follow_up(sent);
}

void ServerConnection::follow_up(SocketStream::Sent sent) {
  if (sent == SocketStream::Sent::failed) {
    break_off(stream_.send_error());
  } else if (sent == SocketStream::Sent::no_room) {
    writing_ = true;
    moved_at_ = host::run_now();
    socket_.async_wait(tcp::socket::wait_write,
                       [this, self = shared_from_this()](error_code error) {
                         writing_ = false;
                         error ? break_off(error.message()) : write();
                         proceed();
                       });
  }
}

// --- time ----------------------------------------------------------------------------------------

void ServerConnection::tick(Instant now) {
  if (stage_ == Stage::closed) {
    return;
  }
  watch_output(now);
  if (undelivered_ && now - moved_at_ >= world_.write_patience) {
    close("the client does not read its answers");
  } else if (stage_ == Stage::serving) {
    watch_client(now);
  } else if (stage_ == Stage::finishing) {
    probe(now);
  } else {
    linger(now);
  }
}

/// What the kernel holds only matters near the end. Replicas wait for no answers.
void ServerConnection::watch_output(Instant now) {
  const bool ends = (leaving_ || stage_ != Stage::serving) && !comes_first_;
  undelivered_ = writing_ || (ends && !sockets::is_delivered(socket_.native_handle()));
  if (undelivered_) {
    progress_.look(socket_.native_handle(), now);
  }
  moved_at_ = undelivered_ ? std::max(moved_at_, progress_.arrived_at()) : now;
}

void ServerConnection::watch_client(Instant now) {
  const bool ping_is_due = now >= core_.wake_at();
  if (ping_is_due) {
    progress_.look(socket_.native_handle(), now);
  }
  if ((writing_ && !reading_) || ((writing_ || ping_is_due) && progress_.gets_on())) {
    core_.alive(now);  // while it takes its answers, it is alive: a ping would wait behind them
  }
  if (!core_.tick(now)) {
    close(core_.why());
  } else if (!(for_peers_ ? comes_first_ : core_.greeted()) &&
             now - opened_at_ >= world_.hello_patience) {
    close("the client did not say hello in time");
  } else {
    shrink(now);
    write();
    part(now);
  }
}

/// Frees buffers after a burst, when they were not needed for a while.
void ServerConnection::shrink(Instant now) {
  if (now - shrunk_at_ < shrink_interval || writing_) {
    return;
  }
  shrunk_at_ = now;
  if (std::exchange(last_read_bytes_, 0) == 0 && !core_.has_output()) {
    stream_.release_buffers();
    core_.release_buffers();
  }
}

/// After go_away(): waits until the calls that the client sent before it knew have arrived and were
/// refused. Ending earlier would leave their result unknown.
void ServerConnection::part(Instant now) {
  if (!leaving_) {
    return;
  }
  if (core_.calls_in_flight() > 0 || core_.holds_back() || !may_go_on()) {
    owed_at_ = quiet_since_ = now;
  } else if (undelivered_) {
    quiet_since_ = now;
  }
  if (now - quiet_since_ >= farewell_silence || now - owed_at_ >= farewell_max) {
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
    owed_at_ = quiet_since_ = now;
  } else if (now - quiet_since_ >= farewell_silence || now - owed_at_ >= farewell_max) {
    close({});
  }
}

// --- the end -------------------------------------------------------------------------------------

void ServerConnection::go_away() {
  if (stage_ == Stage::serving && !std::exchange(leaving_, true)) {
    core_.go_away();
    owed_at_ = quiet_since_ = host::run_now();
    write_soon();
  }
}

/// Takes no more calls, and ends when those that run are answered.
void ServerConnection::finish(const std::string& why) {
  if (stage_ != Stage::serving) {
    return;
  }
  stage_ = Stage::finishing;
  why_ = why;
  probe_at_ = host::run_now() + probe_delay;
  write();
  read();
}

void ServerConnection::end_output() {
  follow_up(stream_.end_output());
  if (stage_ != Stage::finishing || writing_) {
    return;
  }
  stage_ = Stage::lingering;
  owed_at_ = host::run_now();
  // After the client's FIN no input can cause a reset, so the kernel delivers the rest alone.
  if (input_over_ || ::shutdown(socket_.native_handle(), SHUT_WR) != 0) {
    release({});
  }
}

void ServerConnection::close(const std::string& why) {
  if (stage_ == Stage::closed) {
    return;
  }
  if (stream_.send(core_) == SocketStream::Sent::all) {
    std::ignore = stream_.end_output();
  }
  if (why.empty()) {
    sockets::discard_unread(socket_.native_handle());
  }
  release(why);
}

/// The socket has failed. That is no news if the conversation was over.
void ServerConnection::break_off(const std::string& error) {
  release(stage_ == Stage::serving ? error : std::string{});
}

void ServerConnection::release(const std::string& why) {
  if (std::exchange(stage_, Stage::closed) == Stage::closed) {
    return;
  }
  path_->cut();
  ::shutdown(socket_.native_handle(), SHUT_WR);  // so the client sees the end before any reset
  error_code ignored;                            // it is closed in any case
  socket_.close(ignored);
  closed_(*this, why_.empty() ? why : why_);
}

}  // namespace kv::rpc
