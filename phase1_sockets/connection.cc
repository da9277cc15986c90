#include "phase1_sockets/connection.h"

#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "common/core/check.h"
#include "common/host/send_progress.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {

Connection::Connection(ConnectionHome& home, ClientSocket client)
    : home_(home),
      context_(home.context),
      socket_(std::move(client.socket)),
      tls_(client.tls == nullptr ? nullptr : std::make_unique<Tls>(*client.tls)),
      peer_(std::move(client.peer)),
      id_(client.id) {
  constexpr short all = EV_READ | EV_WRITE | EV_CLOSED | EV_ET | EV_PERSIST;
  check(event_assign(&event_, context_.loop->base(), socket_.number(), all, on_event, this) == 0);
}

Connection::~Connection() {
  context_.counters.answer_bytes_held.subtract(held_);
  if (socket_.open()) {
    event_del(&event_);
  }
}

void Connection::open() {
  context_.log.opened(speaker());
  if (event_add(&event_, nullptr) != 0) {
    return end("no_event");
  }
  set_deadline();
}

void Connection::refuse(std::string_view line) {
  refused_ = true;
  state_ = State::finished;
  unsent_.assign(line);
  if (tls_ || event_add(&event_, nullptr) != 0) {
    return end(tls_ ? "refused" : "no_event");
  }
  serve();
}

void Connection::drain() {
  if (socket_.open()) {
    draining_ = true;
    readable_ = true;  // an event may be on its way
    serve();
  }
}

void Connection::abandon() {
  if (socket_.open()) {
    end("abandoned");
  }
}

/// Closes the socket now. The object is destroyed when the last open request is answered.
void Connection::end(std::string_view why) {
  context_.log.closed(speaker(), why);
  event_del(&event_);
  socket_.close();
  context_.deadlines.stop(*this);
  context_.loop->forget(*this);
  free_bytes(unsent_);
  tls_.reset();
  if (unanswered() == 0) {
    home_.remove(*this);
  }
}

// --- one turn ------------------------------------------------------------------------------------

void Connection::on_event(evutil_socket_t, short what, void* self) {
  auto* const connection = static_cast<Connection*>(self);
  if ((what & (EV_READ | EV_CLOSED)) != 0) {
    connection->readable_ = true;
  }
  if ((what & EV_CLOSED) != 0) {
    connection->fin_announced_ = true;
  }
  if ((what & EV_WRITE) != 0) {
    connection->blocked_ = false;
  }
  connection->serve();
}

void Connection::again() {
  if (socket_.open()) {
    serve();
  } else {
    home_.remove(*this);
  }
}

void Connection::serve() {
  requests_left_ = home_.limits.requests_per_turn;
  requests_done_ = 0;
  progressed_ = false;
  if (leaving_) {
    return discard_input();
  }
  Bytes& out = tls_ ? tls_->answers : unsent_.empty() ? context_.output : unsent_;
  if (!backlogged() && !refused_) {
    const ByteView bytes = state_ == State::hungry ? decrypt(receive()) : ByteView{};
    state_ = feed(bytes, out);
    // libevent reports a reset like input. After half a request, only another read finds it.
    readable_ |= !bytes.empty() && state_ == State::hungry && held_bytes() > 0;
  }
  if (broken_ != nullptr || !encrypt() || !send_output(tls_ ? unsent_ : out)) {
    context_.output.clear();
    return end(broken_ != nullptr ? broken_ : "reset");
  }
  go_on();
}

/// Empty if there is nothing to read now, or never will be.
ByteView Connection::receive() {
  if (!readable_) {
    return {};
  }
  const bool ended = tls_ && tls_->pipe.input_ended();
  const ssize_t got = ended ? 0 : ::recv(socket_.number(), context_.input.get(), read_bytes_max, 0);
  if (got > 0) [[likely]] {
    const auto bytes = static_cast<std::size_t>(got);
    context_.counters.bytes_in.add(bytes);
    readable_ = bytes == read_bytes_max || fin_announced_;
    return {context_.input.get(), bytes};
  }
  if (got == 0) {
    readable_ = false;
    input_over_ = true;
    end_input();
  } else if (errno == EAGAIN) {
    readable_ = false;
  } else if (errno != EINTR) {
    broken_ = "reset";
  }
  return {};
}

// --- TLS -----------------------------------------------------------------------------------------

ByteView Connection::decrypt(ByteView received) {
  if (!tls_ || received.empty()) {
    return received;
  }
  context_.decrypted.clear();
  if (tls_->pipe.feed(received, context_.decrypted)) {
    return context_.decrypted;
  }
  if (tls_->pipe.input_ended()) {
    readable_ = true;  // the next read finds the end
    return context_.decrypted;
  }
  context_.log.write(Level::info, wire::LogFields{}
                                      .add("event", "tls_refused")
                                      .add("from", peer_)
                                      .add("why", tls_->pipe.why())
                                      .text());
  send_last(tls_->pipe);
  broken_ = "tls";
  return {};
}

/// False if that is no longer possible.
bool Connection::encrypt() {
  if (!tls_) {
    return true;
  }
  const bool sealed = tls_->answers.empty() || tls_->pipe.seal(tls_->answers);
  free_bytes(tls_->answers);
  tls_->pipe.take_output(unsent_);
  return sealed;
}

/// Best effort: it tells the client why, but nothing depends on it.
void Connection::send_last(host::TlsPipe& pipe) {
  Bytes last;
  pipe.take_output(last);
  [[maybe_unused]] const auto sent =
      ::send(socket_.number(), last.data(), last.size(), MSG_NOSIGNAL);
}

// --- output --------------------------------------------------------------------------------------

/// False if the socket has failed. What the kernel does not accept is kept for later.
bool Connection::send_output(Bytes& out) {
  if (out.empty() || blocked_) {
    keep_unsent(out, 0);
    return true;
  }
  const ssize_t taken = ::send(socket_.number(), out.data(), out.size(), MSG_NOSIGNAL);
  if (taken < 0 && errno != EAGAIN) {
    return false;
  }
  const std::size_t sent = taken < 0 ? 0 : static_cast<std::size_t>(taken);
  context_.counters.bytes_out.add(sent);
  blocked_ = sent < out.size();
  progressed_ = sent > 0;
  keep_unsent(out, sent);
  return true;
}

void Connection::keep_unsent(Bytes& out, std::size_t sent) {
  if (&out != &unsent_) {
    if (sent < out.size()) [[unlikely]] {
      unsent_.assign(out, sent);
    }
    out.clear();
  } else if (sent < out.size()) {
    out.erase(0, sent);
  } else if (!out.empty()) {
    free_bytes(out);
  }
}

/// Decides how to continue after this turn: read on, wait, or close.
void Connection::go_on() {
  const bool hungry = state_ == State::hungry;
  if (hungry && draining_ && !readable_) {
    close_input();
    state_ = State::finished;
  }
  if (state_ == State::finished && unsent_.empty() && quiet()) {
    return take_leave();
  }
  const bool full_no_more = state_ == State::full && quiet();
  const bool has_more = state_ == State::paused || full_no_more || (hungry && readable_);
  if (has_more && !backlogged()) {
    context_.loop->again(*this);
  }
  if (const std::size_t most = home_.limits.output_bytes_max; unsent_.size() < most) {
    on_room(most - unsent_.size());
  }
  publish_held();
  set_deadline();
}

/// Closing with unread input would reset the connection, and the client could lose the last
/// answers. So we first send our end, and the client closes first.
void Connection::take_leave() {
  if (tls_) {
    tls_->pipe.end_output();
    send_last(tls_->pipe);
  }
  if (input_over_ || draining_) {
    return end(ending());
  }
  ::shutdown(socket_.number(), SHUT_WR);
  leaving_ = true;
  wait_for(Wait::farewell, true);
  discard_input();
}

void Connection::discard_input() {
  if (!readable_) {
    return;
  }
  const ByteView unwanted = receive();
  if (input_over_ || broken_ != nullptr || draining_) {
    return end(ending());
  }
  if (readable_ && !unwanted.empty()) {
    context_.loop->again(*this);
  }
}

// --- answers outside of a turn -------------------------------------------------------------------

void Connection::go_on_later() {
  if (!socket_.open()) {
    unsent().clear();  // no client will read it
  }
  publish_held();
  if (socket_.open() || unanswered() == 0) {
    context_.loop->again(*this);
  }
}

// --- deadlines -----------------------------------------------------------------------------------

/// Only one at a time: while a client does not take its output, it is not expected to complete a
/// request.
void Connection::set_deadline() {
  if (!unsent_.empty()) {
    wait_for(Wait::progress, progressed_);
  } else if (hesitates()) {
    wait_for(Wait::dialect, true);
  } else if (state_ == State::hungry && (held_bytes() > 0 || (tls_ && !tls_->pipe.established()))) {
    wait_for(Wait::request, requests_done_ > 0);
  } else {
    wait_for(Wait::idle, true);
  }
}

void Connection::wait_for(Wait wait, bool anew) {
  if (anew || !waits_ || wait_ != wait) {
    waits_ = true;
    wait_ = wait;
    moved_ = bytes_moved(wait);
    context_.deadlines.start(*this, wait);
  }
}

/// For a request: the received bytes. For answers: bytes that the client's machine acknowledged.
std::uint64_t Connection::bytes_moved(Wait wait) const {
  switch (wait) {
    case Wait::request:
      return held_bytes();
    case Wait::progress:
    case Wait::farewell:
      return host::acknowledged_bytes(socket_.number());
    default:
      return 0;
  }
}

/// A slow client is not dead. The kernel reports room only when a third of its buffer is free,
/// which may take minutes with a slow reader.
bool Connection::has_moved(Wait wait) const {
  const std::uint64_t step = wait == Wait::request ? TcpLimits::request_step_bytes : 1;
  return bytes_moved(wait) >= moved_ + step;
}

void Connection::on_deadline(Wait wait) {
  const bool waits_for_us = wait == Wait::idle && !quiet();
  if (waits_for_us || has_moved(wait)) {
    return wait_for(wait, true);
  }
  if (wait == Wait::dialect) {
    waits_ = false;
    decide();
    return serve();
  }
  context_.counters.timeouts[static_cast<std::size_t>(wait)].add();
  if (wait == Wait::farewell) {
    return end(ending());
  }
  end(std::string{"deadline_"}.append(name_of(wait)));
}

// --- questions -----------------------------------------------------------------------------------

bool Connection::backlogged() const {
  return unsent_.size() + (tls_ ? tls_->answers.size() : 0) + parked_bytes() >=
         home_.limits.output_bytes_max;
}

void Connection::publish_held() {
  const std::size_t before = held_.load(std::memory_order_relaxed);
  const std::size_t now = unsent_.size() + (tls_ ? tls_->answers.size() : 0) + parked_bytes();
  if (now != before) [[unlikely]] {
    held_ = now;
    context_.counters.answer_bytes_held.add(now);
    context_.counters.answer_bytes_held.subtract(before);
  }
}

std::string_view Connection::ending() const {
  if (refused_) {
    return "refused";
  }
  const std::string_view why = why_over();
  if (!why.empty()) {
    return why;
  }
  return draining_ ? "drained" : "client_closed";
}

Speaker Connection::speaker() const {
  return {.address = peer_, .transport = "tcp", .connection = id_};
}

}  // namespace kv::sockets
