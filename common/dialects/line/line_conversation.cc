// The middle of a request's way over TCP: find a line, parse it, execute it, and answer it.
// phase1_sockets/connection.cc has received the bytes (step 1), and will send the answers (step 6).
// The owner is its LineConnection, which has the store and the log.
#include "common/dialects/line/line_conversation.h"

#include <utility>

namespace kv::dialects {

LineConversation::State LineConversation::feed(ByteView bytes, Instant now, Scratch& scratch,
                                               Bytes& out, LineOwner& owner) {
  if (ending_ != Ending::none) {
    return State::finished;
  }
  const Turn turn{.request = scratch.request, .plain = scratch.plain, .out = out, .owner = owner};
  fed_at_ = now;

  input_.add(bytes);
  for (;;) {
    if (const Stop stop = serve_next(turn)) {  // for our request, this calls serve_line()
      input_.keep_rest();                      // a partial line waits in input_ for the next recv()
      return *stop;
    }
  }
}

// --- steps 2 and 3: find a line, and parse it ----------------------------------------------------

inline LineConversation::Stop LineConversation::serve_line(const Turn& turn) {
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
  if (queue_.must_wait(turn.request) || belongs_to_batch(turn.request)) [[unlikely]] {
    return wait_or_serve_batch(text, bytes, turn);  // extension: replicas, and MULTI
  }
  input_.consume(bytes);
  if (turn.request.kind == Kind::command) [[likely]] {
    submit(turn);
  } else if (turn.request.kind == Kind::malformed) {
    refuse(text, turn.request.why, turn);
  } else {
    return finish(Ending::exit);
  }
  return keep_going;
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
  if (!is_submitting(number) || !queue_.empty() || dialect_ == wire::Dialect::legacy) [[unlikely]] {
    return answer_in_order(number, reply, out);  // extension: replicas, and the legacy dialect
  }
  ++next_number_;
  const Command& command = *std::exchange(submitting_, nullptr);
  wire::append_line_answer(out, command.origin, command.verb, reply);  // such as "OK\n"
}

// --- malformed requests --------------------------------------------------------------------------

/// Answers with ERROR and the reason. The next line is a new request.
void LineConversation::refuse(ByteView text, std::string_view why, const Turn& turn) {
  Bytes error;
  append_answer(error, {.verb = Verb::get, .origin = turn.request.command.origin},
                {.status = Status::bad_request, .why = why});
  answer_at_once(std::move(error), turn.out);
  turn.owner.malformed(text.size());  // logs event=malformed
}

LineConversation::Stop LineConversation::refuse_and_finish(ByteView text, Ending ending,
                                                           const Turn& turn) {
  wire::clear(turn.request);
  refuse(text, ending == Ending::oversized ? "the line is too long" : "the line has no end", turn);
  return finish(ending);
}

// --- the end -------------------------------------------------------------------------------------

LineConversation::Stop LineConversation::finish(Ending ending) {
  ending_ = ending_ == Ending::none ? ending : ending_;
  input_.clear();
  return State::finished;
}

void LineConversation::close_input() {
  end_input();
  finish(Ending::input_ended);
}

// --- extensions: the other ways of a request -----------------------------------------------------

/// Decides whether another request may begin, and which way it takes.
inline LineConversation::Stop LineConversation::serve_next(const Turn& turn) {
  if (input_.unread().empty()) {
    return input_ended_ ? finish(Ending::input_ended) : State::need_input;
  }
  if (dialect_ == wire::Dialect::undecided && !decide_dialect()) {
    return State::need_input;
  }
  if (queue_.is_full()) {
    return State::full;
  }
  if (!turn.owner.may_continue()) {
    return State::paused;
  }
  if (next_number_ == 1 && (needs_auth() || begins_with_http())) {
    return greet(turn);  // a password, or a browser at the wrong port
  }
  if (dialect_ == wire::Dialect::legacy) {
    return serve_legacy_frame(turn);  // the clients of the original course
  }
  return serve_plain_lines(turn) ? keep_going : serve_line(turn);
}

inline bool LineConversation::belongs_to_batch(const wire::LineRequest& request) const {
  using enum wire::LineRequest::Kind;
  if (batch_ == nullptr && request.kind == command) [[likely]] {
    return false;
  }
  return request.kind != exit && (batch_ != nullptr || request.kind != malformed);
}

LineConversation::Stop LineConversation::wait_or_serve_batch(ByteView text, std::size_t bytes,
                                                             const Turn& turn) {
  if (queue_.must_wait(turn.request)) {
    return State::full;
  }
  input_.consume(bytes);
  serve_batch_line(text, turn);
  return keep_going;
}

void LineConversation::append_answer(Bytes& out, const Command& command,
                                     const ReplyView& reply) const {
  if (dialect_ == wire::Dialect::legacy) [[unlikely]] {
    return wire::append_legacy_frame_answer(out, command, reply);
  }
  wire::append_line_answer(out, command.origin, command.verb, reply);
}

/// Answers the request next_number_. The answer still waits for earlier ones.
void LineConversation::answer_at_once(Bytes&& answer, Bytes& out) {
  queue_.add_answer(std::move(answer), out);
  ++next_number_;
}

/// Handles any reply, in either dialect. It may be late, or its answer may wait for an earlier one.
void LineConversation::answer_in_order(std::uint64_t number, const ReplyView& reply, Bytes& out) {
  Bytes parked;
  if (is_submitting(number)) {
    append_answer(queue_.empty() ? out : parked, *std::exchange(submitting_, nullptr), reply);
    return answer_at_once(std::move(parked), out);
  }
  append_answer(queue_.is_first(number) ? out : parked, queue_.asked(number).command, reply);
  queue_.complete(number, reply.value.size(), std::move(parked), out);
}

}  // namespace kv::dialects
