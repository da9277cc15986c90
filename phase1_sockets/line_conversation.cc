#include "phase1_sockets/line_conversation.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/kv/items/item.h"
#include "common/wire/text/line_answers.h"

namespace kv::sockets {

using wire::Dialect;

void LineConversation::take(ByteView bytes) {
  if (!holds_input()) {
    unread_ = bytes;
    return;
  }
  if (!bytes.empty()) {
    held_.erase(0, held_begin_);
    held_begin_ = 0;
    held_.append(bytes);
  }
  unread_ = ByteView{held_}.substr(held_begin_);
}

/// Keeps the unparsed input, because the caller reuses its buffer. Frees ours if nothing is left.
void LineConversation::keep_rest() {
  if (unread_.empty() || ending_ != Ending::none) {
    if (!held_.empty()) {
      free_bytes(held_);
    }
    held_begin_ = 0;
    scanned_ = 0;
  } else if (holds_input()) {
    held_begin_ = held_.size() - unread_.size();
  } else {
    held_.assign(unread_);
    held_begin_ = 0;
  }
  unread_ = {};
}

void LineConversation::close_input() {
  free_bytes(held_);
  held_begin_ = 0;
  if (ending_ == Ending::none) {
    finish(Ending::input_ended);
  }
}

/// Returns false while it needs more bytes.
bool LineConversation::decide_dialect() {
  dialect_ = wire::dialect_of(unread_);
  if (dialect_ == Dialect::undecided && input_ended_) {
    dialect_ = Dialect::line;
  }
  return dialect_ != Dialect::undecided;
}

/// Tells the store which keys come next, so that it can load their entries into the caches.
void LineConversation::look_ahead(Scratch& scratch, Store* store) {
  if (dialect_ != Dialect::line) [[unlikely]] {
    return;
  }
  wire::LinesAhead& ahead = scratch.ahead;
  wire::look_ahead(unread_, scanned_, ahead);
  if (store != nullptr) {
    for (std::size_t i = 0; i < ahead.count; ++i) {
      scratch.keys[i].key = ahead.lines[i].key;
    }
    store->expect({scratch.keys.data(), ahead.count});
  }
}

/// Serves as many plain lines at the front as the shortcut allows. It stops at a value with a head
/// (item.h), which only the service can interpret.
LineConversation::Served LineConversation::serve_plain(Store& store, const Shortcut& shortcut,
                                                       Scratch& scratch, Bytes& out) {
  using Kind = wire::LineAhead::Kind;
  wire::LinesAhead& ahead = scratch.ahead;
  std::size_t next = ahead.next;
  const std::size_t last = next + std::min(ahead.count - next - 1, shortcut.requests_more);
  wire::LineAnswers answers{out};
  Served served;
  std::size_t bytes = 0;
  do {
    const wire::LineAhead& line = ahead.lines[next];
    if (line.kind == Kind::put) {
      store.put(scratch.keys[next], line.value);
      answers.add_ok();
      ++served.puts;
    } else if (const std::optional<ByteView> value = store.get(scratch.keys[next])) {
      if (has_head(*value)) [[unlikely]] {
        break;
      }
      answers.add_value(*value);
      ++served.gets;
    } else {
      answers.add_not_found();
      ++served.gets;
    }
    bytes += line.bytes;
    ++next;
  } while (next <= last && ahead.lines[next].kind != Kind::other &&
           answers.bytes() < shortcut.answer_bytes);
  ahead.next = next;
  next_number_ += served.gets + served.puts;
  unread_.remove_prefix(bytes);
  scanned_ = 0;
  return served;
}

/// Takes a line that look_ahead() found, without its LF or CRLF. If it is too long, the
/// conversation finishes.
LineConversation::Frame LineConversation::read_line_ahead(wire::LinesAhead& ahead, ByteView& text,
                                                          wire::LineRequest& scratch) {
  const wire::LineAhead& line = ahead.front();
  text = unread_.substr(0, line.bytes - 1);
  if (text.ends_with('\r')) {
    text.remove_suffix(1);
  }
  if (text.size() > wire::line_bytes_max) [[unlikely]] {
    finish(Ending::oversized);
    mark_malformed(scratch);
    return Frame::broken;
  }
  unread_.remove_prefix(line.bytes);
  scanned_ = 0;
  ++ahead.next;
  wire::parse_line_ahead(text, line, scratch);
  return Frame::whole;
}

/// Reads what look_ahead() does not find: a legacy frame, or an incomplete line.
LineConversation::Frame LineConversation::read_other(ByteView& text, wire::LineRequest& scratch) {
  Frame frame = Frame::partial;
  if (dialect_ == Dialect::line) {
    frame = read_partial_line(text);
  } else if (wire::take_legacy_frame(unread_, text)) {
    wire::parse_legacy(wire::from_frame_text(text), scratch);
    return Frame::whole;
  } else if (input_ended_) {
    text = unread_;
    finish(Ending::input_ended);
    frame = Frame::broken;
  }
  if (frame == Frame::broken) {
    mark_malformed(scratch);
  }
  return frame;
}

/// Waits for the rest of the line. At the end of the input, or if the line is too long, it takes
/// everything and finishes.
LineConversation::Frame LineConversation::read_partial_line(ByteView& text) {
  text = unread_;
  if (text.size() - (text.ends_with('\r') ? 1 : 0) > wire::line_bytes_max) {
    finish(Ending::oversized);
    return Frame::broken;
  }
  if (input_ended_) {
    finish(Ending::input_ended);
    return Frame::broken;
  }
  scanned_ = text.size();
  return Frame::partial;
}

void LineConversation::mark_malformed(wire::LineRequest& scratch) const {
  scratch.kind = wire::LineRequest::Kind::malformed;
  scratch.command.origin = {};
  scratch.why = ending_ == Ending::oversized ? "the line is too long" : "the line has no end";
}

void LineConversation::refuse(const wire::LineRequest& request, Bytes& out) {
  Bytes answer;
  if (dialect_ == Dialect::legacy) {
    wire::append_legacy_frame(answer, wire::legacy_malformed_answer);
  } else {
    wire::append_line_answer(answer, request.command.origin, Verb::get,
                             {.status = Status::bad_request, .why = request.why});
  }
  answer_at_once(std::move(answer), out);
}

/// Adds an answer that needs no service. It still waits for earlier answers.
void LineConversation::answer_at_once(Bytes&& answer, Bytes& out) {
  if (quiet()) {
    out += answer;
  } else {
    parked_bytes_ += answer.size();
    waiting_.push_back(
        {.command = {}, .at = {}, .answer = std::move(answer), .state = Waiting::State::answered});
  }
  ++next_number_;
}

LineConversation::Action LineConversation::handle_batch_line(wire::LineRequest& request,
                                                             Bytes& out) {
  using Kind = wire::LineRequest::Kind;
  const Kind kind = request.kind;
  if (kind == Kind::multi || kind == Kind::exec || kind == Kind::discard) {
    return begin_or_end_batch(request, out);
  }
  if (kind == Kind::command && request.command.verb == Verb::ping) {
    return Action::submit;
  }
  if (batch_ == nullptr) {
    if (kind != Kind::malformed) {
      request.why = "IF and IFNOT are only allowed between MULTI and EXEC";
    }
    return Action::refused;
  }
  const std::string_view why = kind == Kind::malformed ? request.why : batch_->add(request);
  if (!why.empty()) {
    request.why = why;
    batch_->mark_failed();
    return Action::refused;
  }
  Bytes answer;
  wire::append_line_queued(answer, request.command.origin);
  answer_at_once(std::move(answer), out);
  return Action::answered;
}

LineConversation::Action LineConversation::begin_or_end_batch(wire::LineRequest& request,
                                                              Bytes& out) {
  using Kind = wire::LineRequest::Kind;
  if ((request.kind == Kind::multi) == (batch_ != nullptr)) {
    request.why = batch_ != nullptr ? "a batch is open: EXEC or DISCARD ends it"
                                    : "no batch is open: MULTI begins one";
    if (batch_ != nullptr) {
      batch_->mark_failed();
    }
    return Action::refused;
  }
  if (request.kind == Kind::exec) {
    request.why = batch_->take(request.command);
    batch_.reset();
    return request.why.empty() ? Action::submit : Action::refused;
  }
  batch_ = request.kind == Kind::multi ? std::make_unique<OpenBatch>() : nullptr;
  Bytes answer;
  wire::append_line_answer(answer, request.command.origin, Verb::ping, {});
  answer_at_once(std::move(answer), out);
  return Action::answered;
}

bool LineConversation::has_write_in_flight(ByteView key) const {
  const auto last = last_writes_->find(hash_of(key));
  return last != last_writes_->end() && last->second + waiting() >= next_number_;
}

void LineConversation::remember_keys(const Command& write) {
  if (last_writes_ == nullptr) {
    last_writes_ = std::make_unique<decltype(last_writes_)::element_type>();
  }
  const auto remember = [this](ByteView key) { (*last_writes_)[hash_of(key)] = next_number_; };
  if (write.verb != Verb::batch) {
    return remember(write.key);
  }
  std::ranges::for_each(write.guards, remember, &Guard::key);
  std::ranges::for_each(write.writes, remember, &Write::key);
}

void LineConversation::park(const Command& command, Instant now) {
  if (order_ == Service::Order::none && changes_something(command.verb)) {
    remember_keys(command);
  }
  Waiting& waiting = waiting_.emplace_back();
  waiting.command.verb = command.verb;
  waiting.command.origin = command.origin;
  waiting.may_be_deferred = command.verb == Verb::get;
  if (dialect_ == Dialect::legacy || waiting.may_be_deferred) {
    waiting.command.wants_revision = command.wants_revision;
    waiting.command.key = command.key;
    waiting.command.value = command.value;
  }
  waiting.at = now;
  submitting_ = nullptr;
  has_writes_in_flight_ =
      command.verb == Verb::ping ? has_writes_in_flight_ : changes_something(command.verb);
  ++unanswered_;
  ++next_number_;
}

/// Handles a reply that came late, or whose answer must wait for an earlier one.
void LineConversation::answer_in_order(std::uint64_t number, const ReplyView& reply, Bytes& out) {
  if (submitting_ != nullptr && number == next_number_) {
    Waiting& waiting = waiting_.emplace_back();
    waiting.state = Waiting::State::answered;
    append_answer(waiting.answer, *submitting_, reply);
    parked_bytes_ += waiting.answer.size();
    submitting_ = nullptr;
    ++next_number_;
    return;
  }
  const std::size_t index = index_of(number);
  Waiting& waiting = waiting_[index];
  waiting.state = Waiting::State::answered;
  --unanswered_;
  if (waiting.may_be_deferred) {
    adapt_read_limit(reply.value.size());
  }
  if (index != waiting_begin_) {
    append_answer(waiting.answer, waiting.command, reply);
    parked_bytes_ += waiting.answer.size();
    return;
  }
  append_answer(out, waiting.command, reply);
  ++waiting_begin_;
  flush_answered(out);
}

void LineConversation::flush_answered(Bytes& out) {
  while (!quiet() && waiting_[waiting_begin_].state == Waiting::State::answered) {
    Bytes& answer = waiting_[waiting_begin_].answer;
    out += answer;
    parked_bytes_ -= answer.size();
    free_bytes(answer);
    ++waiting_begin_;
  }
  if (quiet()) {
    waiting_ = std::vector<Waiting>{};
    waiting_begin_ = 0;
    last_writes_.reset();
  } else if (waiting_begin_ >= in_flight_max) {
    waiting_.erase(waiting_.begin(),
                   waiting_.begin() + static_cast<std::ptrdiff_t>(waiting_begin_));
    waiting_begin_ = 0;
    if (last_writes_ != nullptr) {
      std::erase_if(*last_writes_,
                    [this](const auto& last) { return last.second + waiting() < next_number_; });
    }
  }
}

/// After a long answer we expect more long ones for a while, so fewer reads may wait.
void LineConversation::adapt_read_limit(std::size_t answer_bytes) {
  constexpr std::size_t decay = 32;
  longest_answer_bytes_ =
      std::max(answer_bytes, longest_answer_bytes_ - longest_answer_bytes_ / decay);
  const std::size_t fitting =
      answer_bytes_wanted_ / std::max<std::size_t>(longest_answer_bytes_, 1);
  reads_max_ = std::min(reads_max_ + 1, std::clamp(fitting, in_flight_least, in_flight_max));
}

void LineConversation::defer(std::uint64_t number) {
  const std::size_t index = index_of(number);
  check(waiting_[index].may_be_deferred);
  waiting_[index].state = Waiting::State::deferred;
  --unanswered_;
  ++deferred_;
  drop_answers_from(index);
}

void LineConversation::drop_answers_from(std::size_t index) {
  for (; index < waiting_.size(); ++index) {
    Waiting& waiting = waiting_[index];
    if (waiting.may_be_deferred && waiting.state == Waiting::State::answered) {
      parked_bytes_ -= waiting.answer.size();
      free_bytes(waiting.answer);
      waiting.state = Waiting::State::deferred;
      ++deferred_;
    }
  }
}

bool LineConversation::overtakes(std::uint64_t number) const {
  const std::size_t index = index_of(number);
  const Waiting& get = waiting_[index];
  if (!get.may_be_deferred || (deferred_ == 0 && !needs_replies_in_order())) {
    return false;
  }
  const auto is_overtaken = [&](const Waiting& before) {
    if (before.state != Waiting::State::asked || !before.may_be_deferred) {
      return before.state == Waiting::State::deferred;
    }
    return order_ == Service::Order::of_writes ||
           (order_ == Service::Order::none && before.command.key == get.command.key);
  };
  return std::any_of(waiting_.begin() + static_cast<std::ptrdiff_t>(waiting_begin_),
                     waiting_.begin() + static_cast<std::ptrdiff_t>(index), is_overtaken);
}

LineConversation::Asked LineConversation::asked(std::uint64_t number) const {
  if (submitting_ != nullptr && number == next_number_) [[likely]] {
    return {.command = *submitting_, .at = submitted_at_};
  }
  const Waiting& waiting = waiting_[index_of(number)];
  return {.command = waiting.command, .at = waiting.at};
}

std::size_t LineConversation::index_of(std::uint64_t number) const {
  check(number < next_number_ && number + waiting() >= next_number_);
  const std::size_t index = waiting_.size() - static_cast<std::size_t>(next_number_ - number);
  check(waiting_[index].state == Waiting::State::asked);
  return index;
}

}  // namespace kv::sockets
