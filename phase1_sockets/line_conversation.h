// One client's conversation without its socket. Bytes come in, numbered Commands go out. Replies
// come in any order, and answers go out in the order of the requests.
//
// Framing: a request ends with LF. One recv() may bring half a request, or many. feed() handles
// the whole lines, and keeps the rest until more bytes come.
//
// The first bytes decide the dialect. If a reply comes during submit() and no earlier one is
// missing, its answer goes directly into the output, without a queue or a copy of the command. The
// conversation stores only waiting requests and a partial one. Otherwise it allocates no memory.
//
// Most requests are plain gets and puts (common/wire/text/line_ahead.h). If only this thread
// uses the store and the log does not want single requests, they take a shortcut: from the input
// directly to the store, and from there to the output.
//
// We don't know the length of a read's answer in advance. If the answer exceeds the output budget,
// the conversation drops it, and repeats the read later. Only reads run beside a read, so repeating
// it changes nothing. The repetition starts with the first dropped read and keeps the order, so a
// client never sees an older state than before.
//
// Requests take effect in their order, as far as the service allows (Service::Order). A read that
// has overtaken another is repeated in the same way. If the service does not order writes, the
// order holds for each key: a write waits for the earlier writes of its keys.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/kv/service.h"
#include "common/store/store.h"
#include "common/wire/text/legacy.h"
#include "common/wire/text/line.h"
#include "common/wire/text/line_ahead.h"
#include "phase1_sockets/dialects/open_batch.h"

namespace kv::sockets {

using kv::free_bytes;

/// Returns true if `guess` is the password.
using PasswordCheck = std::function<bool(ByteView guess)>;

class LineConversation {
 public:
  /// A request may have this size until the client has given the password.
  static constexpr std::size_t request_before_auth_bytes_max = 4096;
  /// This many requests may wait for answers. Then the conversation reads no more.
  static constexpr std::size_t in_flight_max = 256;
  /// If recent answers were long, fewer reads may wait, so that their answers together are not too
  /// large. This many may always wait.
  static constexpr std::size_t in_flight_least = 2;
  /// This many reads may wait while the length of answers is unknown. Each short answer allows one
  /// more, so the number doubles with each round.
  static constexpr std::size_t in_flight_first = 16;

  enum class State : std::uint8_t {
    need_input,  // all complete requests are submitted, and it needs more bytes
    paused,      // the owner wanted to stop; call feed() again, with or without bytes
    full,        // too many requests wait, or the next one must wait for them; call feed() again
                 // after an answer
    finished,    // it reads no more: close when quiet() and the output is sent
    hungry = need_input,  // its name in release 0.2.0
  };
  enum class Ending : std::uint8_t { none, exit, oversized, input_ended, http, no_password };

  /// Buffers for parsing. All conversations of a thread may share them.
  struct Scratch {
    wire::LineRequest request;
    wire::LinesAhead ahead;
    /// The keys of `ahead`, hashed for the near store.
    std::array<HashedKey, wire::LinesAhead::lines_max> keys;
  };

  /// Says how many gets and puts may bypass submit(), and use the near store: the store that only
  /// this thread uses.
  struct Shortcut {
    bool open = false;
    std::size_t requests_more = 0;  // in addition to the one that may_go_on() accepted
    /// When `out` has this size, the next request waits until some output has left.
    std::size_t answer_bytes = 0;
  };
  struct Served {
    std::size_t gets = 0;
    std::size_t puts = 0;
  };

  explicit LineConversation(std::size_t answer_bytes_wanted = 1024 * 1024)
      : answer_bytes_wanted_(answer_bytes_wanted) {}
  LineConversation(const LineConversation&) = delete;
  LineConversation& operator=(const LineConversation&) = delete;

  /// Refuses every request until `AUTH password`. A wrong password finishes the conversation. Call
  /// it before the first feed(). `check` must outlive the conversation.
  void ask_for_password(const PasswordCheck& check) { password_ = &check; }
  bool needs_auth() const { return password_ != nullptr; }

  /// Call it before each feed(). A new order counts when no request waits.
  void see_order(Service::Order order) { order_ = quiet() ? order : order_; }

  /// Adds `bytes` to the conversation. For each request in order it calls
  ///   owner.may_go_on() -> bool              before the request is read; false pauses
  ///   owner.submit(number, Command&)         answer(number, …) must follow, at once or later
  ///   owner.malformed(bytes)                 an invalid line; it already got its ERROR
  /// and before that, for requests that arrived together,
  ///   owner.near_store() -> Store*           to load their entries into the caches; may be null
  ///   owner.shortcut() -> Shortcut           open only if there is a near store
  ///   owner.served(Served)                   so many took the shortcut and are answered
  /// It appends the answers to `out`.
  template <typename Owner>
  State feed(ByteView bytes, Instant now, Scratch& scratch, Bytes& out, Owner& owner);

  /// No more bytes will come. The next feed() still handles complete requests; an incomplete one is
  /// malformed. Then the conversation is finished.
  void end_input() { input_ended_ = true; }
  /// Works like end_input(), but an incomplete request gets no answer.
  void close_input();

  /// Answers request `number`, once. Appends all answers whose turn has come to `out`.
  void answer(std::uint64_t number, const ReplyView& reply, Bytes& out) {
    if (submitting_ != nullptr && number == next_number_ && quiet()) [[likely]] {
      const Command& command = *submitting_;
      submitting_ = nullptr;
      ++next_number_;
      return append_answer(out, command, reply);
    }
    answer_in_order(number, reply, out);
  }

  /// Replaces answer() for a get whose late reply exceeds the output budget. The get then counts as
  /// not submitted. All later gets count so too, even those that have their answers.
  void defer(std::uint64_t number);
  /// Returns true if an earlier get was deferred, or may take effect after this one. Then the owner
  /// must defer this one.
  bool overtakes(std::uint64_t number) const;
  /// Returns true if overtakes() must see the replies in the order in which the service gave them.
  bool needs_replies_in_order() const {
    return order_ != Service::Order::kept && !has_writes_in_flight_ && unanswered_ > 1;
  }
  enum class Place : bool { front, behind };
  /// Submits deferred gets again, when all other answers are there: the first, and as many more as
  /// will probably have answers of at most `space_bytes` together. For each it calls
  ///   owner.submit_again(number, Command&, Place)
  /// and answer(number, …) or defer(number) must follow.
  /// The owner must accept the first answer, so that the conversation makes progress.
  template <typename Owner>
  void resubmit_deferred(std::size_t space_bytes, Owner& owner);

  struct Asked {
    const Command& command;  // complete during submit(); later only what the answer needs
    Instant at;              // the `now` of the feed() that read it
  };
  /// Returns a submitted request that has no answer yet.
  Asked asked(std::uint64_t number) const;

  /// Returns true if no request waits for its reply, and no answer waits for an earlier one.
  bool quiet() const { return waiting_begin_ == waiting_.size(); }
  /// Counts the submitted requests that still need their answer().
  std::size_t unanswered() const { return unanswered_; }
  /// Returns the size of the answers that wait for earlier ones.
  std::size_t parked_bytes() const { return parked_bytes_; }
  /// Returns true if it holds an incomplete request, or bytes that it has not parsed yet.
  bool holds_input() const { return held_begin_ < held_.size(); }
  std::size_t held_bytes() const { return held_.size() - held_begin_; }
  /// The bytes so far may be an empty line, or the length of a legacy frame. If no more come for a
  /// while, call assume_line_dialect() and then feed().
  bool may_be_empty_line() const {
    return dialect_ == wire::Dialect::undecided && held_.ends_with('\n');
  }
  void assume_line_dialect() { dialect_ = wire::Dialect::line; }
  Ending ending() const { return ending_; }

 private:
  enum class Frame : std::uint8_t { whole, partial, broken };
  enum class Access : std::uint8_t { open, answered, partial };

  struct Waiting {
    enum class State : std::uint8_t { asked, answered, deferred };

    Command command;  // origin and verb; for a get the key; in the legacy dialect key and value too
    Instant at{};
    Bytes answer;  // the formatted answer, while it waits for earlier ones
    State state = State::asked;
    bool may_be_deferred = false;  // a get that was not answered at once
  };

  template <typename Owner>
  bool read_some(Instant now, Scratch& scratch, Bytes& out, Owner& owner, State& state);
  template <typename Owner>
  bool read_one(Instant now, Scratch& scratch, Bytes& out, Owner& owner, State& state);
  bool decide_dialect();
  // dialects/line_auth.cc has these three.
  Access admit(wire::LineRequest& scratch, Bytes& out);
  Access authenticate(wire::LineRequest& scratch, Bytes& out);
  void answer_before_auth(const Origin& origin, std::string_view refusal, Bytes& out) const;

  void look_ahead(Scratch& scratch, Store* store);
  bool plain_is_next(const wire::LinesAhead& ahead) const {
    return !ahead.empty() && ahead.front().kind != wire::LineAhead::Kind::other && quiet() &&
           batch_ == nullptr;
  }
  Served serve_plain(Store& store, const Shortcut& shortcut, Scratch& scratch, Bytes& out);
  void take(ByteView bytes);
  void keep_rest();
  Frame read_line_ahead(wire::LinesAhead& ahead, ByteView& text, wire::LineRequest& scratch);
  Frame read_other(ByteView& text, wire::LineRequest& scratch);
  Frame read_partial_line(ByteView& text);
  void mark_malformed(wire::LineRequest& scratch) const;
  void refuse(const wire::LineRequest& request, Bytes& out);
  void answer_at_once(Bytes&& answer, Bytes& out);
  /// A client that pipelines must read its own writes. So a read waits for the answers to earlier
  /// changes of this conversation, and a change waits for earlier reads. Reads don't wait for
  /// reads. Changes wait for changes only if the service could swap them.
  bool must_wait(const wire::LineRequest& request) const {
    using Kind = wire::LineRequest::Kind;
    if (last_writes_ != nullptr && has_write_in_flight(request.command.key)) {
      return true;
    }
    if (unanswered_ + deferred_ == 0 ||
        (request.kind != Kind::command && request.kind != Kind::exec)) {
      return false;
    }
    const Verb verb = request.kind == Kind::exec ? Verb::batch : request.command.verb;
    return verb != Verb::ping && changes_something(verb) != has_writes_in_flight_;
  }
  bool has_write_in_flight(ByteView key) const;
  void remember_keys(const Command& write);
  void put_back(ByteView unread) {
    unread_ = unread;
    scanned_ = 0;
  }
  enum class Action : std::uint8_t { submit, answered, refused };
  /// Handles MULTI, EXEC, DISCARD, the lines between them, and invalid lines. It answers the line
  /// itself, or tells the caller to submit or refuse it.
  Action handle_batch_line(wire::LineRequest& request, Bytes& out);
  Action begin_or_end_batch(wire::LineRequest& request, Bytes& out);
  void finish(Ending ending) {
    ending_ = ending;
    unread_ = {};
  }
  void park(const Command& command, Instant now);
  void answer_in_order(std::uint64_t number, const ReplyView& reply, Bytes& out);
  void flush_answered(Bytes& out);
  void adapt_read_limit(std::size_t answer_bytes);
  void drop_answers_from(std::size_t index);
  void append_answer(Bytes& out, const Command& command, const ReplyView& reply) const {
    if (dialect_ == wire::Dialect::line) [[likely]] {
      return wire::append_line_answer(out, command.origin, command.verb, reply);
    }
    wire::append_legacy_frame_answer(out, command, reply);
  }
  std::size_t waiting() const { return waiting_.size() - waiting_begin_; }
  std::size_t index_of(std::uint64_t number) const;

  Bytes held_;  // input kept from earlier feeds, from held_begin_ on
  std::size_t held_begin_ = 0;
  ByteView unread_;          // during feed(), it points into held_ or into the given bytes
  std::size_t scanned_ = 0;  // this many bytes of unread_ hold no line end

  std::unique_ptr<OpenBatch> batch_;  // between MULTI and EXEC

  std::vector<Waiting> waiting_;  // consecutive numbers, the last is next_number_ - 1
  std::size_t waiting_begin_ = 0;
  std::size_t unanswered_ = 0;
  std::size_t deferred_ = 0;              // this many entries of waiting_ must be submitted again
  std::size_t parked_bytes_ = 0;          // the size of all answers in waiting_
  std::size_t longest_answer_bytes_ = 0;  // the longest recent answer to a get
  std::size_t reads_max_ = in_flight_first;
  const std::size_t answer_bytes_wanted_;
  bool has_writes_in_flight_ = false;  // the unanswered requests are changes, not reads
  Service::Order order_ = Service::Order::kept;
  /// Only for Order::none: maps a key's hash to the number of the last write that named it.
  std::unique_ptr<std::unordered_map<std::uint64_t, std::uint64_t>> last_writes_;
  std::uint64_t next_number_ = 1;
  const Command* submitting_ = nullptr;  // the command of next_number_, while submit() runs
  Instant submitted_at_{};
  const PasswordCheck* password_ = nullptr;  // null after the client has given it

  wire::Dialect dialect_ = wire::Dialect::undecided;
  Ending ending_ = Ending::none;
  bool input_ended_ = false;

  // Names of release 0.3.0.
 public:
  static constexpr std::size_t stranger_request_bytes_max = request_before_auth_bytes_max;
  bool is_stranger() const { return needs_auth(); }
  void put_off(std::uint64_t number) { defer(number); }
  void ask_again(std::size_t bytes, auto& owner) { resubmit_deferred(bytes, owner); }
  void take_for_line() { assume_line_dialect(); }
};

template <typename Owner>
LineConversation::State LineConversation::feed(ByteView bytes, Instant now, Scratch& scratch,
                                               Bytes& out, Owner& owner) {
  take(bytes);
  State state = State::need_input;
  scratch.ahead.next = 0;
  scratch.ahead.count = 0;
  while (read_some(now, scratch, out, owner, state)) {
  }
  keep_rest();
  return state;
}

/// Reads the next requests. If it can't, it sets `state` and returns false.
template <typename Owner>
bool LineConversation::read_some(Instant now, Scratch& scratch, Bytes& out, Owner& owner,
                                 State& state) {
  if (ending_ == Ending::none && unread_.empty() && input_ended_) {
    finish(Ending::input_ended);
  }
  if (ending_ != Ending::none) {
    state = State::finished;
    return false;
  }
  if (unread_.empty() || (dialect_ == wire::Dialect::undecided && !decide_dialect())) {
    state = State::need_input;
    return false;
  }
  // Answers to changes are short, so more changes may wait. Reads and changes never wait together.
  if (waiting() >= (has_writes_in_flight_ ? in_flight_max : reads_max_) || deferred_ > 0) {
    state = State::full;
    return false;
  }
  if (!owner.may_go_on()) {
    state = State::paused;
    return false;
  }
  if (scratch.ahead.empty()) {
    if (next_number_ == 1) [[unlikely]] {
      if (const Access entry = admit(scratch.request, out); entry != Access::open) {
        state = State::need_input;
        return entry == Access::answered;
      }
    }
    look_ahead(scratch, owner.near_store());
  }
  if (plain_is_next(scratch.ahead)) {
    if (const Shortcut shortcut = owner.shortcut(); shortcut.open) {
      const Served served = serve_plain(*owner.near_store(), shortcut, scratch, out);
      if (served.gets + served.puts > 0) [[likely]] {
        owner.served(served);
        return true;
      }
    }
  }
  return read_one(now, scratch, out, owner, state);
}

template <typename Owner>
bool LineConversation::read_one(Instant now, Scratch& buffers, Bytes& out, Owner& owner,
                                State& state) {
  wire::LineRequest& scratch = buffers.request;
  const ByteView unread_before = unread_;
  ByteView text;
  const Frame frame = buffers.ahead.empty() ? read_other(text, scratch)
                                            : read_line_ahead(buffers.ahead, text, scratch);
  if (frame == Frame::partial) {
    state = State::need_input;
    return false;
  }
  if (scratch.kind == wire::LineRequest::Kind::exit) {
    finish(Ending::exit);
    return true;
  }
  if (must_wait(scratch)) {
    put_back(unread_before);
    state = State::full;
    return false;
  }
  const bool plain = scratch.kind == wire::LineRequest::Kind::command && batch_ == nullptr;
  switch (plain ? Action::submit : handle_batch_line(scratch, out)) {
    case Action::submit:
      submitting_ = &scratch.command;
      submitted_at_ = now;
      owner.submit(next_number_, scratch.command);
      if (submitting_ != nullptr) {
        park(scratch.command, now);
      }
      if (!plain) {
        scratch.command = {};  // a batch may be large, and the scratch buffer lives on
      }
      break;
    case Action::answered:
      break;
    case Action::refused:
      refuse(scratch, out);
      owner.malformed(text.size());
      break;
  }
  return true;
}

template <typename Owner>
void LineConversation::resubmit_deferred(std::size_t space_bytes, Owner& owner) {
  if (deferred_ == 0 || unanswered_ > 0) [[likely]] {
    return;
  }
  // All answers before the first deferred get have left, so that get is at the front.
  const std::uint64_t front = next_number_ - waiting();
  const std::size_t likely = space_bytes / std::max<std::size_t>(longest_answer_bytes_, 1);
  const std::uint64_t end = front + std::clamp<std::size_t>(likely, 1, waiting());
  for (std::uint64_t number = front; number < end; ++number) {
    if (next_number_ - number > waiting()) {
      continue;  // its answer has left already, behind an earlier one that came at once
    }
    Waiting& waiting = waiting_[waiting_.size() - static_cast<std::size_t>(next_number_ - number)];
    if (waiting.state == Waiting::State::deferred) {
      waiting.state = Waiting::State::asked;
      --deferred_;
      ++unanswered_;
      Command command = waiting.command;  // a copy: an immediate answer destroys the original
      owner.submit_again(number, command, number == front ? Place::front : Place::behind);
    }
  }
}

// Its name in release 0.2.0.
using Session = LineConversation;

}  // namespace kv::sockets
