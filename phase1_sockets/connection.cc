#include "phase1_sockets/connection.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/core/check.h"
#include "common/host/sockets/send_progress.h"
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
    arrived_bytes_ = static_cast<std::uint32_t>(unread_bytes(socket_.number()));
    if (state_ != State::finished) {
      limit_unsent(socket_.number(), TcpLimits::draining_queue_bytes);
    }
    readable_ = true;  // an event may be on its way
    serve();
  }
}

void Connection::stop_executing() {
  if (socket_.open()) {
    finish_input();
    serve();
  }
}

void Connection::check_client() {
  if (!socket_.open()) {
    return;
  }
  if (has_vanished(socket_.number(), home_.limits.silence_max)) {
    return end("vanished");
  }
  if (!leaving_) {
    return;
  }
  if (draining_ && is_delivered(socket_.number()) && !std::exchange(heard_, false)) {
    return end(ending());
  }
  discard_input();
}

void Connection::abandon() {
  if (socket_.open()) {
    blocked_ = false;
    send_output(unsent_);  // the kernel delivers what it takes, even after the process has ended
    end("abandoned");
  }
}

/// Closes the socket now. The object is destroyed when the last open request is answered.
void Connection::end(std::string_view why) {
  context_.log.closed(speaker(), why);
  event_del(&event_);
  if (!input_over_) {
    discard_unread(socket_.number());
  }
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
  EventLoop::begin_turn();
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
  if (state_ == State::finished) {
    receive();  // a client may send on before it reads
  } else if (!backlogged()) {
    const ByteView bytes = state_ == State::need_input ? decrypt(receive()) : ByteView{};
    state_ = feed(bytes, out);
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
  may_hide_reset_ = got > 0;
  if (got > 0) [[likely]] {
    const auto bytes = static_cast<std::size_t>(got);
    context_.counters.bytes_in.add(bytes);
    arrived_bytes_ -= std::min(arrived_bytes_, static_cast<std::uint32_t>(bytes));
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
  const Result<> decrypted = tls_->pipe.decrypt(received, context_.decrypted);
  if (decrypted) {
    readable_ |= tls_->pipe.input_ended();  // the next read finds the end
    return context_.decrypted;
  }
  context_.log.write(Level::info, wire::LogFields{}
                                      .add("event", "tls_refused")
                                      .add("from", peer_)
                                      .add("why", decrypted.error().message)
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
  const Result<> encrypted = tls_->pipe.encrypt(tls_->answers, unsent_);
  free_bytes(tls_->answers);
  return encrypted.has_value();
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
  may_hide_reset_ = false;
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
  if (draining_ && state_ == State::need_input && (!readable_ || arrived_bytes_ == 0)) {
    finish_input();
  }
  if (state_ == State::finished && unsent_.empty() && quiet()) {
    return take_leave();
  }
  // libevent reports a reset like input, so one event may stand for both. A send finds the reset.
  // If no send is to come, another read must.
  readable_ |= may_hide_reset_ && unsent_.empty() && quiet();
  const bool full_no_more = state_ == State::full && quiet() && !is_listening();
  const bool has_more =
      state_ == State::paused || full_no_more || (state_ == State::need_input && readable_);
  if ((has_more && !backlogged()) || (state_ == State::finished && readable_)) {
    context_.loop->again(*this);
  }
  if (const std::size_t most = home_.limits.output_bytes_max; unsent_.size() < most) {
    on_room(most - unsent_.size());
  }
  publish_held();
  set_deadline();
}

void Connection::finish_input() {
  close_input();
  state_ = State::finished;
  limit_unsent(socket_.number(), 0);
  blocked_ = false;
}

/// Input that meets a closed socket causes a reset, and the client could lose the last answers. So
/// we first send our end, and the client closes first.
void Connection::take_leave() {
  if (tls_) {
    tls_->pipe.end_output(unsent_);
    if (!send_output(unsent_)) {
      return end(ending());
    }
  }
  publish_held();
  if (!unsent_.empty()) {
    return set_deadline();
  }
  if (input_over_) {
    return end(ending());
  }
  ::shutdown(socket_.number(), SHUT_WR);
  if (expired_ && is_delivered(socket_.number())) {
    return end(ending());
  }
  leaving_ = true;
  heard_ = true;
  discard_input();
}

/// The timeout for slow readers applies until the client has acknowledged every byte.
void Connection::discard_input() {
  heard_ |= !receive().empty();
  if (input_over_ || broken_ != nullptr) {
    return end(ending());
  }
  readable_ |= may_hide_reset_;
  if (readable_) {
    context_.loop->again(*this);
  }
  wait_for(is_delivered(socket_.number()) ? Wait::farewell : Wait::progress, false);
}

// --- answers outside of a turn -------------------------------------------------------------------

void Connection::pass_on(std::uint64_t number, const Reply& reply, Room room) {
  constexpr std::size_t visitor_bytes_max = 16 * 1024;  // other clients wait for this thread
  const bool is_short = reply.value.size() <= visitor_bytes_max;
  const bool is_delivered = is_short && context_.loop->visit([&] {
    const bool is_last = unanswered() == 1;
    if (is_last) {
      deliver(number, reply, room);
      send_as_visitor();
    }
    return is_last;
  });
  if (!is_delivered) {
    home_.late.put({.connection = this, .number = number, .reply = reply, .room = room});
  }
}

/// Saves the turn that deliver() has asked for, if that would only send the answer.
void Connection::send_as_visitor() {
  if (!socket_.open() || readable_ || input_over_ || draining_ || !is_idle(state_)) {
    return;
  }
  if (!encrypt() || !send_output(unsent_)) {
    broken_ = "reset";
  } else if (unsent_.empty() && !may_hide_reset_) {
    state_ = State::need_input;
    context_.loop->forget(*this);
    publish_held();
    set_deadline();
  }
}

void Connection::go_on_later() {
  if (!socket_.open()) {
    unsent().clear();  // no client will read it
  }
  publish_held();
  if (socket_.open() || unanswered() == 0) {
    context_.loop->again(*this);
  }
}

void Connection::feed_again() {
  if (socket_.open()) {
    const bool would_rest = state_ == State::full || (state_ == State::need_input && !readable_);
    state_ = would_rest ? State::paused : state_;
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
  } else if (state_ == State::need_input && !is_listening() &&
             (held_bytes() > 0 || (tls_ && !tls_->pipe.established()))) {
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
  const bool waits_for_us = wait == Wait::idle && (!quiet() || is_listening());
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
  if (wait == Wait::progress) {
    return end("deadline_progress");
  }
  waits_ = false;
  expired_ = wait;
  stop_executing();  // earlier answers may still be on their way
}

// --- questions -----------------------------------------------------------------------------------

bool Connection::backlogged() const {
  return unsent_.size() + (tls_ ? tls_->answers.size() : 0) + parked_bytes() >= output_bytes_max();
}

void Connection::publish_held() {
  const std::size_t before = held_.load(std::memory_order_relaxed);
  const std::size_t now = unsent_.size() + (tls_ ? tls_->answers.size() : 0) + parked_bytes();
  if (now != before) [[unlikely]] {
    held_ = now;
    on_held(now);
    context_.counters.answer_bytes_held.add(now);
    context_.counters.answer_bytes_held.subtract(before);
  }
}

std::string_view Connection::ending() const {
  if (refused_) {
    return "refused";
  }
  if (expired_) {
    return expired_ == Wait::idle ? "deadline_idle" : "deadline_request";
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
