// The middle of a request's way over TCP: find a line, parse it, execute it, and answer it.
// connection.cc has received the bytes (step 1), and will send the answers (step 6). The owner is
// the LineConnection (line_connection.cc), which has the store and the log.
//
// Lines marked "extension" leave that way. You can skip them on a first reading.
#include "phase1_sockets/line_conversation.h"

#include <utility>

namespace kv::sockets {

LineConversation::State LineConversation::feed(ByteView bytes, Instant now, Scratch& scratch,
                                               Bytes& out, LineOwner& owner) {
  if (ending_ != Ending::none) {
    return State::finished;
  }
  const Turn turn{.request = scratch.request, .ahead = scratch.ahead, .out = out, .owner = owner};
  turn.ahead.begin(owner.near_store());  // extension
  fed_at_ = now;

  input_.add(bytes);
  for (;;) {
    if (const Stop stop = serve_next(turn)) {
      input_.keep_rest();  // a partial line waits in input_ for the next recv()
      return *stop;
    }
  }
}

// --- steps 2 and 3: find a line, and parse it ----------------------------------------------------

inline LineConversation::Stop LineConversation::serve_next(const Turn& turn) {
  if (const Stop stop = must_stop(turn.owner)) {
    return stop;
  }
  if (next_number_ == 1 && (needs_auth() || begins_with_http())) {
    return greet(turn);  // extension: a password, or a browser at the wrong port
  }
  if (dialect_ == wire::Dialect::legacy) {
    return serve_legacy_frame(turn);  // extension: the clients of the original course
  }
  if (turn.ahead.has_plain_line(input_)) {
    return serve_plain_lines(turn);  // extension: a faster way for lines without an ID
  }

  const std::optional<ByteView> line = input_.find_line();
  if (!line) {
    return await_rest(turn);
  }
  const ByteView text = wire::without_line_end(*line);
  if (text.size() > wire::line_bytes_max) {
    return refuse_and_finish(text, Ending::oversized, turn);
  }
  wire::parse_line(text, turn.request);  // "PUT a 1" becomes a Command with verb, key and value
  return serve_parsed(text, line->size(), turn);
}

/// The line is partial. Without a limit, a client that never sends LF would fill our memory.
LineConversation::Stop LineConversation::await_rest(const Turn& turn) {
  const ByteView text = input_.unread();
  if (text.size() - (text.ends_with('\r') ? 1 : 0) > wire::line_bytes_max) {
    return refuse_and_finish(text, Ending::oversized, turn);
  }
  return input_ended_ ? refuse_and_finish(text, Ending::input_ended, turn) : State::need_input;
}

// --- step 4: execute -----------------------------------------------------------------------------

/// `turn.request` was parsed from `text`, which takes `bytes` of the input with its line end.
LineConversation::Stop LineConversation::serve_parsed(ByteView text, std::size_t bytes,
                                                      const Turn& turn) {
  using Kind = wire::LineRequest::Kind;
  if (queue_.must_wait(turn.request)) {  // extension: replicas answer later
    return State::full;
  }
  input_.consume(bytes);
  const Kind kind = turn.request.kind;
  if (kind == Kind::command && batch_ == nullptr) [[likely]] {
    submit(turn);
  } else if (kind == Kind::malformed && batch_ == nullptr) {
    refuse(text, turn);
  } else if (kind == Kind::exit) {
    return finish(Ending::exit);
  } else {
    serve_batch_line(text, turn);  // extension: MULTI, EXEC and the lines between them
  }
  return go_on;
}

void LineConversation::submit(const Turn& turn) {
  Command& command = turn.request.command;
  submitting_ = &command;
  turn.owner.submit(next_number_, command);  // line_connection.cc calls the store, then answer()
  if (submitting_ != nullptr) {              // extension: replicas answer later
    submitting_ = nullptr;
    queue_.add_request(next_number_++, command, fed_at_, dialect_);
  }
}

// --- step 5: answer ------------------------------------------------------------------------------

void LineConversation::answer(std::uint64_t number, const ReplyView& reply, Bytes& out) {
  if (!is_submitting(number) || !queue_.empty()) [[unlikely]] {
    return answer_in_order(number, reply, out);  // extension: replicas answer later
  }
  ++next_number_;
  append_answer(out, *std::exchange(submitting_, nullptr), reply);
}

void LineConversation::append_answer(Bytes& out, const Command& command,
                                     const ReplyView& reply) const {
  if (dialect_ == wire::Dialect::legacy) [[unlikely]] {
    return wire::append_legacy_frame_answer(out, command, reply);  // extension
  }
  wire::append_line_answer(out, command.origin, command.verb, reply);  // such as "OK\n"
}

// --- malformed requests --------------------------------------------------------------------------

/// Answers with ERROR and the reason. The next line is a new request.
void LineConversation::refuse(ByteView text, const Turn& turn) {
  Bytes error;
  if (dialect_ == wire::Dialect::legacy) {
    wire::append_legacy_frame(error, wire::legacy_malformed_answer);  // extension
  } else {
    wire::append_line_answer(error, turn.request.command.origin, Verb::get,
                             {.status = Status::bad_request, .why = turn.request.why});
  }
  answer_at_once(std::move(error), turn.out);
  turn.owner.malformed(text.size());  // logs event=malformed
}

LineConversation::Stop LineConversation::refuse_and_finish(ByteView text, Ending ending,
                                                           const Turn& turn) {
  wire::clear(turn.request);
  turn.request.why = ending == Ending::oversized ? "the line is too long" : "the line has no end";
  refuse(text, turn);
  return finish(ending);
}

// --- when feed() returns -------------------------------------------------------------------------

inline LineConversation::Stop LineConversation::must_stop(LineOwner& owner) {
  if (input_.unread().empty()) {
    return input_ended_ ? finish(Ending::input_ended) : State::need_input;
  }
  if (dialect_ == wire::Dialect::undecided && !decide_dialect()) {  // extension
    return State::need_input;
  }
  if (queue_.is_full()) {  // extension
    return State::full;
  }
  return owner.may_go_on() ? go_on : State::paused;
}

LineConversation::Stop LineConversation::finish(Ending ending) {
  ending_ = ending_ == Ending::none ? ending : ending_;
  input_.clear();
  return State::finished;
}

void LineConversation::close_input() {
  end_input();
  finish(Ending::input_ended);
}

// --- extensions: the calls into fast/ and replicated/ --------------------------------------------

inline LineConversation::Stop LineConversation::serve_plain_lines(const Turn& turn) {
  if (turn.ahead.may_take_shortcut() && queue_.empty() && batch_ == nullptr) {
    const LookAhead::Served served = turn.ahead.serve(turn.owner.shortcut(), input_, turn.out);
    if (const std::size_t count = served.gets + served.puts; count > 0) {
      next_number_ += count;
      turn.owner.served(served);
      return go_on;
    }
  }
  const ByteView line{input_.unread().data(), turn.ahead.parse_next(turn.request)};
  return serve_parsed(wire::without_line_end(line), line.size(), turn);
}

/// Answers the request next_number_. The answer still waits for earlier ones.
void LineConversation::answer_at_once(Bytes&& answer, Bytes& out) {
  queue_.add_answer(std::move(answer), out);
  ++next_number_;
}

/// Handles a reply that came late, or whose answer must wait for an earlier one.
void LineConversation::answer_in_order(std::uint64_t number, const ReplyView& reply, Bytes& out) {
  Bytes parked;
  if (is_submitting(number)) {
    append_answer(parked, *std::exchange(submitting_, nullptr), reply);
    return answer_at_once(std::move(parked), out);
  }
  append_answer(queue_.is_first(number) ? out : parked, queue_.asked(number).command, reply);
  queue_.complete(number, reply.value.size(), std::move(parked), out);
}

}  // namespace kv::sockets
