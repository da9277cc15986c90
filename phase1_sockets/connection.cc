// A request's way over TCP. The steps have these numbers in all files:
//
//   1 receive ─▶ 2 find a line ─▶ 3 parse ─▶ 4 execute ─▶ 5 answer ─▶ 6 send
//   tcp_stream.cc  └─ line_connection.cc, line_conversation.cc ──┘    tcp_stream.cc
#include "phase1_sockets/connection.h"

#include <utility>

#include "common/core/check.h"
#include "common/os/process/limits/memory_limit.h"

namespace kv::sockets {

// --- a turn --------------------------------------------------------------------------------------

/// The event loop calls this when the socket has become ready.
void Connection::on_event(evutil_socket_t, short what, void* self) {
  host::EventLoop::begin_turn();
  auto* const connection = static_cast<Connection*>(self);
  connection->stream_.readiness().on_event(what);
  connection->serve();
}

void Connection::serve() {
  requests_left_ = shared_.limits.requests_per_turn;
  has_executed_ = false;
  stream_.begin_turn(/*is_trusted=*/!needs_auth_);
  if (!closer_.is_open() || is_output_full()) [[unlikely]] {
    return serve_without_executing();  // extension: we close, or the client does not read
  }
  Bytes& answers = stream_.output();
  const ByteView requests = receive();  // step 1
  state_ = feed(requests, answers);     // steps 2 to 5: parse, execute and answer
  end_turn(answers);                    // step 6
}

/// Requests that are left over from the last turn come first, so it reads only if there are none.
inline ByteView Connection::receive() {
  if (state_ != State::need_input) {
    return {};
  }
  const ByteView bytes = stream_.receive();
  if (stream_.readiness().has_received_fin()) {
    end_input();
  }
  return bytes;
}

inline void Connection::end_turn(Bytes& out) {
  if (state_ == State::finished) {
    closer_.begin_flushing();
  }
  if (!stream_.send(out)) {
    return close(stream_.failure() == TcpStream::Failure::tls ? "tls" : "reset");
  }
  if (host::is_memory_guarded() && lacks_memory()) [[unlikely]] {  // extension
    if (waiting_bytes() >= host::closable_bytes_min) {
      return close("memory");  // an error would have to wait behind these answers
    }
    closer_.on_lack_of_memory();
  }
  plan_next_turn();
}

/// A client that is blocked in send() never reads our answers. So this turn still receives.
void Connection::serve_without_executing() {
  check(!closer_.is_closed());
  if (closer_.is_lingering()) {
    return closer_.linger();
  }
  if (closer_.is_flushing()) {
    stream_.discard_input();
  } else if (may_read_ahead()) {
    stream_.receive_ahead(shared_.read_ahead_budget, *this);
  }
  end_turn(stream_.output());
}

// --- between turns -------------------------------------------------------------------------------

/// Decides what follows this turn: the close, another turn, or a wait for the next event.
void Connection::plan_next_turn() {
  if (closer_.is_draining() && is_reading()) [[unlikely]] {
    closer_.check_drain();
  }
  if (!stream_.has_unsent() && quiet()) {  // we owe the client nothing
    if (closer_.is_flushing()) {
      if (closer_.take_memory_error()) {
        late_output() += memory_error(host::why_client_is_closed);
        return context_.loop->again(*this);
      }
      publish_output_size();
      return closer_.end_output();
    }
    // A reset can arrive with the last input. With nothing to send, only a recv() can find it.
    stream_.readiness().probe_for_reset();
  }
  const ReadAhead* const ahead = stream_.read_ahead();
  if (has_work() || (may_read_ahead() && (ahead == nullptr || ahead->wants_turn()))) {
    context_.loop->again(*this);  // the other connections get their turns first
  }
  if (const std::size_t limit = shared_.limits.output_bytes_max; stream_.unsent_bytes() < limit) {
    on_output_space(limit - stream_.unsent_bytes());
  }
  publish_output_size();
  timeouts_.update(is_reading(), has_executed_);
}

/// The event loop calls this when the connection has asked for another turn.
void Connection::again() {
  if (closer_.is_closed()) {
    return shared_.remove(*this);  // its last reply has come
  }
  serve();
}

/// Returns whether another turn can make progress without a new event.
inline bool Connection::has_work() const {
  if (!closer_.is_open()) {
    return stream_.readiness().may_read();
  }
  if (state_ == State::need_input) {
    return stream_.has_input() && !is_output_full();
  }
  return (state_ == State::paused || (quiet() && !is_listening())) && !is_output_full();
}

bool Connection::lacks_memory() const {
  const std::size_t input_bytes = held_bytes();
  return !host::may_connection_hold(input_bytes + queued_bytes() + waiting_bytes(),
                                    is_reading() ? input_bytes : 0);
}

inline bool Connection::may_read_ahead() const {
  return stream_.has_unsent() && stream_.readiness().may_read() && !needs_auth_ && is_output_full();
}

inline void Connection::publish_output_size() {
  if (const std::size_t bytes = waiting_bytes(); budget_.publish(bytes, context_.counters)) {
    on_output_size(bytes);
  }
}

void Connection::on_timeout(host::Wait wait) {
  if (wait != host::Wait::dialect) {
    return closer_.time_out(wait);
  }
  decide_dialect();
  serve();
}

// --- answers that come between turns -------------------------------------------------------------

void Connection::schedule_send() {
  if (closer_.is_closed()) {
    late_output().clear();  // no client will read it
  }
  publish_output_size();
  // A closed connection needs one last turn, which destroys it.
  if (!closer_.is_closed() || unanswered() == 0) {
    context_.loop->again(*this);
  }
}

void Connection::schedule_feed() {
  if (state_ == State::full || (state_ == State::need_input && !stream_.has_input())) {
    state_ = State::paused;  // this state takes turns without an event
  }
  if (!closer_.is_closed()) {
    context_.loop->again(*this);
  }
}

void Connection::send_without_turn() {
  const SocketReadiness& readiness = stream_.readiness();
  const bool is_closing =
      !closer_.is_open() || closer_.is_draining() || readiness.has_received_fin();
  if (is_closing || stream_.has_input() || !is_idle(state_)) {
    return;
  }
  // Only the loop's thread may use libevent. So after a failure the turn remains, and closes.
  if (stream_.send(late_output()) && !stream_.has_unsent() && !readiness.may_hide_reset()) {
    state_ = State::need_input;
    context_.loop->forget(*this);
    publish_output_size();
    timeouts_.update(/*is_reading=*/true, has_executed_);
  }
}

// --- the beginning and the end -------------------------------------------------------------------

Connection::Connection(SharedByConnections& shared, ClientSocket client)
    : shared_(shared), context_(shared.context), stream_(shared.context, std::move(client)) {
  // One event reports input, free space for output, and the client's FIN. It is edge-triggered
  // (EV_ET): it reports each change once, so we register it only once.
  constexpr short all = EV_READ | EV_WRITE | EV_CLOSED | EV_ET | EV_PERSIST;
  event_base* const base = context_.loop->base();
  check(event_assign(&event_, base, stream_.descriptor(), all, on_event, this) == 0);
}

Connection::~Connection() {
  budget_.publish(0, context_.counters);
  if (!closer_.is_closed()) {
    event_del(&event_);
  }
}

void Connection::open() {
  context_.log.opened(logged_client());
  if (event_add(&event_, nullptr) != 0) {
    return close("no_event");
  }
  timeouts_.update(/*is_reading=*/true, has_executed_);
}

void Connection::refuse(std::string_view text) {
  closer_.on_refused();
  if (stream_.has_tls() || event_add(&event_, nullptr) != 0) {
    return close(stream_.has_tls() ? "refused" : "no_event");
  }
  late_output() = text;
  serve();
}

void Connection::close(std::string_view why) {
  closer_.on_closed();
  context_.log.closed(logged_client(), why);
  event_del(&event_);
  stream_.close();
  timeouts_.stop();
  context_.loop->forget(*this);
  if (unanswered() == 0) {
    shared_.remove(*this);
  }
}

}  // namespace kv::sockets
