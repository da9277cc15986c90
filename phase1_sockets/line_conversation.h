// One client's conversation without its socket. Bytes come in, numbered Commands go out. Replies
// come in any order, and answers go out in the order of the requests.
//
// Framing: a request ends with LF. One recv() may bring half a request, or many. feed() handles
// the whole lines, and keeps the rest until more bytes come.
//
// The first bytes decide the dialect. If a reply comes during submit() and no earlier one is
// missing, it is formatted directly into the output, without a queue or a copy of the command. Only
// waiting requests are stored. An idle conversation without a partial request owns no other memory.
//
// Most requests are plain gets and puts (common/wire/dialects/line_ahead.h). If only this thread
// uses the store and the log does not want single requests, they take a shortcut: from the input
// directly to the store, and from there to the output.
//
// The length of a read's answer is not known in advance. If there is no room for an answer when it
// comes, its bytes are dropped and the read is repeated later. Only reads run beside a read, so
// repeating it changes nothing. The repetition starts with the first dropped read and keeps the
// order, so a client never sees an older state than before.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/kv/store.h"
#include "common/wire/dialects/legacy.h"
#include "common/wire/dialects/line.h"
#include "common/wire/dialects/line_ahead.h"
#include "phase1_sockets/dialects/open_batch.h"

namespace kv::sockets {

using kv::free_bytes;

/// Whether this is the password.
using PasswordCheck = std::function<bool(ByteView guess)>;

class LineConversation {
 public:
  /// Of a request before the password.
  static constexpr std::size_t stranger_request_bytes_max = 4096;
  /// How many requests may wait for answers. Then no more are read.
  static constexpr std::size_t in_flight_max = 256;
  /// If recent answers were long, fewer reads may wait, so that their answers together are not too
  /// large. But never fewer than this.
  static constexpr std::size_t in_flight_least = 2;
  /// How many reads may wait while the length of answers is not known. Each short answer allows one
  /// more, so the number doubles with each round.
  static constexpr std::size_t in_flight_first = 16;

  enum class State : std::uint8_t {
    need_input,  // all complete requests are submitted; ready for more bytes
    paused,      // the owner wanted to stop; call feed() again, with or without bytes
    full,        // too many requests wait, or the next one must wait for them; call feed() again
                 // after an answer
    finished,    // reads no more: close when quiet() and the output is sent
    hungry = need_input,  // its name in release 0.2.0
  };
  enum class Ending : std::uint8_t { none, exit, oversized, input_ended, http, no_password };

  /// Buffers for parsing. All conversations of a thread may share them.
  struct Scratch {
    wire::LineRequest request;
    wire::LinesAhead ahead;
    std::array<HashedKey, wire::LinesAhead::lines_max>
        keys;  // of `ahead`, hashed for the near store
  };

  /// How far gets and puts may use the near store directly instead of submit().
  struct Shortcut {
    bool open = false;
    std::size_t requests_more = 0;  // in addition to the one that may_go_on() accepted
    /// In `out`: beyond it, the next request waits until some output has left.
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

  /// Before the first feed(): refuses every request until `AUTH password`. A wrong one finishes the
  /// conversation. `check` outlives this.
  void ask_for_password(const PasswordCheck& check) { password_ = &check; }
  bool is_stranger() const { return password_ != nullptr; }

  /// Adds `bytes` to the conversation. For each request in order it calls
  ///   owner.may_go_on() -> bool              before the request is read; false pauses
  ///   owner.submit(number, Command&)         answer(number, …) must follow, at once or later
  ///   owner.malformed(bytes)                 an invalid line; it already got its ERROR
  /// and before that, for requests that arrived together,
  ///   owner.near_store() -> Store*           to load their entries into the caches; may be null
  ///   owner.shortcut() -> Shortcut           open only if there is a near store
  ///   owner.served(Served)                   so many took the shortcut and are answered
  /// Answers are appended to `out`.
  template <typename Owner>
  State feed(ByteView bytes, Instant now, Scratch& scratch, Bytes& out, Owner& owner);

  /// No more bytes will come. The next feed() still handles complete requests; an incomplete one is
  /// malformed. Then the conversation is finished.
  void end_input() { input_ended_ = true; }
  /// The same, but an incomplete request gets no answer.
  void close_input();

  /// Answers request `number`, once. Appends all answers whose turn has come to `out`.
  void answer(std::uint64_t number, const ReplyView& reply, Bytes& out) {
    if (submitting_ != nullptr && number == next_number_ && quiet()) [[likely]] {
      const Command& command = *submitting_;
      submitting_ = nullptr;
      ++next_number_;
      return append_answer(out, command, reply);
    }
    answer_in_turn(number, reply, out);
  }

  /// Instead of answer(), for a get whose reply did not come during submit(): there is no room. It
  /// counts as not submitted yet, and so do all later gets, answered or not.
  void defer(std::uint64_t number);
  void put_off(std::uint64_t number) { defer(number); }  // its name in release 0.2.0
  /// Whether an earlier get was deferred. Then this one must be deferred too.
  bool overtakes(std::uint64_t number) const;
  enum class Place : bool { front, behind };
  /// Submits deferred gets again, when all other answers are there: the first, and as many more as
  /// will probably have answers of at most `room` bytes together. For each it calls
  ///   owner.submit_again(number, Command&, Place)
  /// and answer(number, …) or defer(number) must follow.
  /// The first one must always be accepted, so that the conversation makes progress.
  template <typename Owner>
  void ask_again(std::size_t room, Owner& owner);

  struct Asked {
    const Command& command;  // complete during submit(); later only what the answer needs
    Instant at;              // the `now` of the feed() that read it
  };
  /// A submitted request without an answer so far.
  Asked asked(std::uint64_t number) const;

  /// No request waits for its answer, and no answer for its turn.
  bool quiet() const { return waiting_begin_ == waiting_.size(); }
  /// Submitted requests whose answer() has not been called.
  std::size_t unanswered() const { return unanswered_; }
  /// The size of answers that wait for their turn.
  std::size_t parked_bytes() const { return parked_bytes_; }
  /// Whether it holds input: an incomplete request, or bytes that were not read yet.
  bool holds_input() const { return held_begin_ < held_.size(); }
  std::size_t held_bytes() const { return held_.size() - held_begin_; }
  /// The bytes so far may be an empty line, or the length of a legacy frame. If no more come for a
  /// while, call take_for_line() and then feed().
  bool may_be_empty_line() const {
    return dialect_ == wire::Dialect::undecided && held_.ends_with('\n');
  }
  void take_for_line() { dialect_ = wire::Dialect::line; }
  Ending ending() const { return ending_; }

 private:
  enum class Cut : std::uint8_t { whole, partial, broken };
  enum class Entry : std::uint8_t { open, answered, partial };

  struct Waiting {
    enum class State : std::uint8_t { asked, answered, deferred };

    Command command;  // origin and verb; for a get the key; in the legacy dialect key and value too
    Instant at{};
    Bytes answer;  // formatted, waiting for its turn
    State state = State::asked;
    bool may_be_deferred = false;  // a get that was not answered at once
  };

  template <typename Owner>
  bool read_some(Instant now, Scratch& scratch, Bytes& out, Owner& owner, State& state);
  template <typename Owner>
  bool read_one(Instant now, Scratch& scratch, Bytes& out, Owner& owner, State& state);
  bool decide_dialect();
  Entry check_entry(wire::LineRequest& scratch, Bytes& out);
  Entry hear_stranger(wire::LineRequest& scratch, Bytes& out);
  void answer_entry(const Origin& origin, std::string_view refusal, Bytes& out) const;
  void look_ahead(Scratch& scratch, Store* near);
  bool plain_is_next(const wire::LinesAhead& ahead) const {
    return !ahead.empty() && ahead.front().kind != wire::LineAhead::Kind::other && quiet() &&
           batch_ == nullptr;
  }
  Served serve_plain(Store& store, const Shortcut& shortcut, Scratch& scratch, Bytes& out);
  void take(ByteView bytes);
  void keep_rest();
  Cut read_line_ahead(wire::LinesAhead& ahead, ByteView& text, wire::LineRequest& scratch);
  Cut read_other(ByteView& text, wire::LineRequest& scratch);
  Cut cut_short_line(ByteView& text);
  void refuse_cut(wire::LineRequest& scratch) const;
  void refuse(const wire::LineRequest& request, Bytes& out);
  void answer_at_once(Bytes&& answer, Bytes& out);
  /// A client that pipelines must read its own writes. So a read waits for the answers to earlier
  /// changes of this conversation, and a change waits for earlier reads. Reads don't wait for
  /// reads, nor changes for changes.
  bool must_wait(const wire::LineRequest& request) const {
    using Kind = wire::LineRequest::Kind;
    if (unanswered_ + deferred_ == 0 ||
        (request.kind != Kind::command && request.kind != Kind::exec)) {
      return false;
    }
    const Verb verb = request.kind == Kind::exec ? Verb::batch : request.command.verb;
    return verb != Verb::ping && changes_something(verb) != changing_;
  }
  void put_back(ByteView unread) {
    unread_ = unread;
    scanned_ = 0;
  }
  enum class Turn : std::uint8_t { submit, answered, refused };
  /// Handles a line of a batch, or a line while a batch is open: answers it here, or returns that
  /// `request` must be submitted.
  Turn take_part(wire::LineRequest& request, Bytes& out);
  Turn begin_or_end_batch(wire::LineRequest& request, Bytes& out);
  void finish(Ending ending) {
    ending_ = ending;
    unread_ = {};
  }
  void park(const Command& command, Instant now);
  void answer_in_turn(std::uint64_t number, const ReplyView& reply, Bytes& out);
  void release_answered(Bytes& out);
  void note_length(std::size_t answer_bytes);
  void drop_answers_from(std::size_t place);
  void append_answer(Bytes& out, const Command& command, const ReplyView& reply) const {
    if (dialect_ == wire::Dialect::line) [[likely]] {
      return wire::append_line_answer(out, command.origin, command.verb, reply);
    }
    wire::append_legacy_frame_answer(out, command, reply);
  }
  std::size_t waiting() const { return waiting_.size() - waiting_begin_; }
  std::size_t place_of(std::uint64_t number) const;

  Bytes held_;  // input kept from earlier feeds, from held_begin_ on
  std::size_t held_begin_ = 0;
  ByteView unread_;          // during a feed(): of held_ or of the bytes given
  std::size_t scanned_ = 0;  // bytes of the unread that are known to hold no line end

  std::unique_ptr<OpenBatch> batch_;  // between MULTI and EXEC

  std::vector<Waiting> waiting_;  // consecutive numbers, the last is next_number_ - 1
  std::size_t waiting_begin_ = 0;
  std::size_t unanswered_ = 0;
  std::size_t deferred_ = 0;      // of waiting_, so many are to be asked again
  std::size_t parked_bytes_ = 0;  // of waiting_[…].answer
  std::size_t longest_ = 0;       // recent answer to a get
  std::size_t reads_most_ = in_flight_first;
  const std::size_t answer_bytes_wanted_;
  bool changing_ = false;  // the unanswered requests are changes, not reads
  std::uint64_t next_number_ = 1;
  const Command* submitting_ = nullptr;  // the command of next_number_, while submit() runs
  Instant submitted_at_{};
  const PasswordCheck* password_ = nullptr;  // until the client has given it

  wire::Dialect dialect_ = wire::Dialect::undecided;
  Ending ending_ = Ending::none;
  bool input_ended_ = false;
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

/// False, with the state to end in, when there is nothing to read now.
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
  if (waiting() >= (changing_ ? in_flight_max : reads_most_) || deferred_ > 0) {
    state = State::full;
    return false;
  }
  if (!owner.may_go_on()) {
    state = State::paused;
    return false;
  }
  if (scratch.ahead.empty()) {
    if (next_number_ == 1) [[unlikely]] {
      if (const Entry entry = check_entry(scratch.request, out); entry != Entry::open) {
        state = State::need_input;
        return entry == Entry::answered;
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
bool LineConversation::read_one(Instant now, Scratch& room, Bytes& out, Owner& owner,
                                State& state) {
  wire::LineRequest& scratch = room.request;
  const ByteView unread_before = unread_;
  ByteView text;
  const Cut cut =
      room.ahead.empty() ? read_other(text, scratch) : read_line_ahead(room.ahead, text, scratch);
  if (cut == Cut::partial) {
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
  switch (plain ? Turn::submit : take_part(scratch, out)) {
    case Turn::submit:
      submitting_ = &scratch.command;
      submitted_at_ = now;
      owner.submit(next_number_, scratch.command);
      if (submitting_ != nullptr) {
        park(scratch.command, now);
      }
      if (!plain) {
        scratch.command = {};  // a batch may be large, and this is kept
      }
      break;
    case Turn::answered:
      break;
    case Turn::refused:
      refuse(scratch, out);
      owner.malformed(text.size());
      break;
  }
  return true;
}

template <typename Owner>
void LineConversation::ask_again(std::size_t room, Owner& owner) {
  if (deferred_ == 0 || unanswered_ > 0) [[likely]] {
    return;
  }
  // All answers before the first of them have left, so it is at the front.
  const std::uint64_t front = next_number_ - waiting();
  const std::size_t likely = room / std::max<std::size_t>(longest_, 1);
  const std::uint64_t end = front + std::clamp<std::size_t>(likely, 1, waiting());
  for (std::uint64_t number = front; number < end; ++number) {
    if (next_number_ - number > waiting()) {
      continue;  // it was answered, and left with an answer before it that came at once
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
