// Both ends of a request's way over TCP. The steps have these numbers in all files:
//
//   1 receive ─▶ 2 find a line ─▶ 3 parse ─▶ 4 execute ─▶ 5 answer ─▶ 6 send
//   here         └─ line_conversation.cc, line_connection.cc ────┘    here
#include "phase1_sockets/connection.h"

#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "common/core/check.h"
#include "phase1_sockets/tcp/connection_read_ahead.h"

namespace kv::sockets {

/// The event loop calls this when the socket has become ready.
void Connection::on_event(evutil_socket_t, short what, void* self) {
  EventLoop::begin_turn();
  auto* const connection = static_cast<Connection*>(self);
  connection->readiness_.note_event(what);
  connection->serve();
}

/// Runs one turn: receives, executes the requests, and sends the answers.
void Connection::serve() {
  check(stage_ != Stage::closed);
  requests_left_ = home_.limits.requests_per_turn;
  requests_done_ = 0;
  has_progress_ = false;
  if (stage_ == Stage::lingering) {
    return closer_.linger();  // extension: the connection is closing
  }

  // New answers go behind the unsent output. If no output waits, we borrow the loop's buffer.
  Bytes& out = tls_ || !unsent_.empty() ? late_output() : context_.output;
  if (stage_ == Stage::flushing) {
    receive();  // Discard input. A client that is blocked in send() would never read our answers.
  } else if (!budget_.is_exceeded()) {  // back-pressure: a client that does not read is not served
    const ByteView bytes = stage_ == Stage::reading ? next_input() : ByteView{};  // step 1
    const State next = feed(bytes, out);  // steps 2 to 5: see LineConnection::feed()
    if (stage_ < Stage::flushing) {       // feed() itself can begin the close
      enter(static_cast<Stage>(next));
    }
  } else if (may_read_ahead()) {
    read_ahead();  // extension: the client may want to send more before it reads
  }

  if (failure_ != Failure::none || !send_answers(out)) {  // step 6
    context_.output.clear();
    return close(failure_ == Failure::tls ? "tls" : "reset");
  }
  plan_next_turn();
}

// --- step 1: receive -----------------------------------------------------------------------------

ByteView Connection::next_input() {
  return read_ahead_ ? take_read_ahead() : receive_plain();  // the first is an extension
}

/// Calls receive(), and tells the extensions: graceful closing, timeouts and TLS.
ByteView Connection::receive_plain() {
  const ByteView received = receive();
  closer_.note_received(read_ahead_ ? 0 : received.size());
  has_progress_ = !received.empty() && !needs_auth_;
  return tls_ ? tls_->decrypt(received) : received;
}

/// Reads once. The bytes may be half a request, or many. They are valid until the turn ends.
ByteView Connection::receive() {
  if (!readiness_.may_read()) {
    return {};
  }
  char* const buffer = context_.input.get();
  const bool tls_has_ended = tls_ && tls_->pipe.input_ended();
  const ssize_t got = tls_has_ended ? 0 : ::recv(socket_.number(), buffer, read_bytes_max, 0);
  if (got > 0) [[likely]] {
    const auto bytes = static_cast<std::size_t>(got);
    context_.counters.bytes_in.add(bytes);
    readiness_.note_received(/*filled_buffer=*/bytes == read_bytes_max);
    return {buffer, bytes};
  }
  if (got == 0 && !read_ahead_) {  // the client has sent its FIN, but it may still wait for answers
    readiness_.note_fin_received();
    end_input();
  } else if (got == 0 || errno == EAGAIN) {  // nothing has arrived, or the FIN must wait its turn
    readiness_.note_empty();
  } else if (errno != EINTR) {
    failure_ = Failure::reset;
  }
  return {};
}

// --- step 6: send --------------------------------------------------------------------------------

bool Connection::send_answers(Bytes& out) {
  return tls_ ? tls_->encrypt() && send_output(unsent_) : send_output(out);
}

/// Sends as much as the kernel takes, and keeps the rest. Returns false if the socket has failed.
bool Connection::send_output(Bytes& out) {
  std::size_t sent = 0;
  if (!out.empty() && readiness_.may_write()) {
    // Without MSG_NOSIGNAL, a client that has gone would end our process with SIGPIPE.
    const ssize_t taken = ::send(socket_.number(), out.data(), out.size(), MSG_NOSIGNAL);
    if (taken < 0 && errno != EAGAIN) {
      return false;
    }
    sent = taken < 0 ? 0 : static_cast<std::size_t>(taken);
    context_.counters.bytes_out.add(sent);
    readiness_.note_sent(/*took_all=*/sent == out.size());
    has_progress_ = has_progress_ || sent > 0;
  }
  keep_unsent(out, sent);
  return true;
}

void Connection::keep_unsent(Bytes& out, std::size_t sent) {
  if (&out != &unsent_) {  // the next connection needs the loop's buffer
    if (sent < out.size()) [[unlikely]] {
      unsent_.assign(out, sent);
    }
    out.clear();
  } else if (sent < out.size()) {
    out.erase(0, sent);
  } else if (!out.empty()) {
    free_bytes(out);  // an idle connection holds no buffer
  }
}

// --- between turns -------------------------------------------------------------------------------

/// Decides what follows this turn: the close, another turn, or a wait for the next event.
void Connection::plan_next_turn() {
  closer_.check_drain();
  const bool owes_nothing = unsent_.empty() && quiet();
  if (owes_nothing && stage_ == Stage::flushing) {
    return closer_.begin_graceful_close();
  }
  if (owes_nothing) {
    // A reset can arrive with the last input. With nothing to send, only a recv() can find it.
    readiness_.probe_for_reset();
  }
  if (has_work() || (may_read_ahead() && (!read_ahead_ || read_ahead_->wants_turn()))) {
    context_.loop->again(*this);  // the other connections get their turns first
  }
  budget_.end_turn();
  timeouts_.update();
}

/// The event loop calls this when the connection has asked for another turn.
void Connection::again() {
  if (stage_ == Stage::closed) {
    return home_.remove(*this);  // its last reply has come
  }
  serve();
}

/// Returns whether another turn can make progress without a new event.
bool Connection::has_work() const {
  switch (stage_) {
    case Stage::reading:
      return has_input() && !budget_.is_exceeded();
    case Stage::paused:
      return !budget_.is_exceeded();
    case Stage::waiting:
      return quiet() && !is_listening() && !budget_.is_exceeded();
    default:
      return readiness_.may_read();
  }
}

// --- extension: clients that read late -----------------------------------------------------------

bool Connection::may_read_ahead() const {
  return !unsent_.empty() && readiness_.may_read() && !needs_auth_ &&
         home_.read_ahead_budget != nullptr && budget_.is_exceeded();
}

void Connection::read_ahead() {
  if (!read_ahead_) {
    read_ahead_ = std::make_unique<ReadAhead>(*this);
  }
  read_ahead_->read();
}

ByteView Connection::take_read_ahead() {
  const ByteView bytes = read_ahead_->take();
  closer_.note_received(bytes.size());
  if (read_ahead_->bytes() == 0) {
    end_read_ahead();
  }
  return bytes;
}

void Connection::end_read_ahead() {
  read_ahead_.reset();
  readiness_.assume_readable();  // recv() reports a FIN again, but no event does
}

// --- the beginning and the end -------------------------------------------------------------------

Connection::Connection(ConnectionHome& home, ClientSocket client)
    : home_(home),
      context_(home.context),
      socket_(std::move(client.socket)),
      peer_(std::move(client.peer)),
      id_(client.id),
      tls_(client.tls == nullptr ? nullptr : std::make_unique<TlsLayer>(*this, *client.tls)) {
  // One event reports input, free space for output, and the client's FIN. It is edge-triggered
  // (EV_ET): it reports each change once, so we register it only once.
  constexpr short all = EV_READ | EV_WRITE | EV_CLOSED | EV_ET | EV_PERSIST;
  check(event_assign(&event_, context_.loop->base(), socket_.number(), all, on_event, this) == 0);
}

Connection::~Connection() {
  context_.counters.answer_bytes_held.subtract(budget_.published_bytes());
  if (stage_ != Stage::closed) {
    event_del(&event_);
  }
}

void Connection::open() {
  context_.log.opened(logged_client());
  if (event_add(&event_, nullptr) != 0) {
    return close("no_event");
  }
  timeouts_.update();
}

void Connection::enter(Stage next) {
  check(stage_ < Stage::flushing || next > stage_);  // once it closes, it only goes forwards
  check(next != Stage::lingering || (stage_ == Stage::flushing && unsent_.empty()));
  stage_ = next;
  if (next >= Stage::flushing && read_ahead_) {
    end_read_ahead();
  }
}

/// Closes the socket now. Destroys the connection too, unless the service still owes it a reply.
void Connection::close(std::string_view why) {
  enter(Stage::closed);
  context_.log.closed(logged_client(), why);
  event_del(&event_);
  if (!readiness_.has_received_fin()) {
    discard_unread(socket_.number());  // with unread input, the kernel would send a reset
  }
  socket_.close();
  timeouts_.stop();
  context_.loop->forget(*this);
  free_bytes(unsent_);
  tls_.reset();
  if (unanswered() == 0) {
    home_.remove(*this);
  }
}

}  // namespace kv::sockets
