// One client's conversation in the line protocol, without its socket. Bytes come in, and become
// numbered commands. Their replies become answers, in the order of the requests.
//
// Begin with line_conversation.cc. phase1_sockets/README.md follows a request through it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <type_traits>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/dialects/line/answer_queue.h"
#include "common/dialects/line/line_buffer.h"
#include "common/dialects/line/line_owner.h"
#include "common/dialects/line/open_batch.h"
#include "common/kv/command.h"
#include "common/wire/text/legacy.h"
#include "common/wire/text/line.h"

namespace kv::dialects {

/// Returns true if `guess` is the password.
using PasswordCheck = std::function<bool(ByteView guess)>;

class LineConversation {
 public:
  /// Why feed() has returned.
  enum class State : std::uint8_t {
    need_input,  // all complete requests are submitted, and it needs more bytes
    paused,      // the owner wanted to stop; call feed() again, with or without bytes
    full,        // the next request must wait for late replies; call feed() again after an answer
    finished,    // it reads no more: close when all answers are sent
  };
  enum class Ending : std::uint8_t { none, exit, oversized, input_ended, http, no_password };

  /// Buffers for parsing. All conversations of a thread may share them.
  struct Scratch {
    wire::LineRequest request;
    std::array<PlainRequest, plain_requests_max> plain;
  };

  explicit LineConversation(std::size_t answer_bytes_wanted = 1024 * 1024)
      : queue_(answer_bytes_wanted) {}

  /// Adds `bytes` to the conversation, and submits each complete request to `owner`. It appends the
  /// answers to `out`.
  State feed(ByteView bytes, Instant now, Scratch& scratch, Bytes& out, LineOwner& owner);
  /// Answers request `number`, once. Appends all answers whose turn has come to `out`.
  void answer(std::uint64_t number, const ReplyView& reply, Bytes& out);

  using Asked = AnswerQueue::Asked;
  /// Returns a submitted request that has no answer yet.
  Asked asked(std::uint64_t number) const {
    return is_submitting(number) ? Asked{*submitting_, fed_at_} : queue_.asked(number);
  }

  /// No more bytes will come. The next feed() still handles complete requests; an incomplete one is
  /// malformed. Then the conversation is finished.
  void end_input() { input_ended_ = true; }
  /// Works like end_input(), but the requests that it has not submitted get no answer.
  void close_input();
  Ending ending() const { return ending_; }
  /// Returns the size of the input that is incomplete or not parsed yet.
  std::size_t held_bytes() const { return input_.unread().size(); }
  /// Returns the size of the requests that wait for EXEC or for their replies.
  std::size_t queued_bytes() const { return queue_.asked_bytes() + (batch_ ? batch_->bytes() : 0); }

  // --- extensions ---

  /// Returns the requests whose replies come after submit(), as a replica's do.
  AnswerQueue& queue() { return queue_; }
  const AnswerQueue& queue() const { return queue_; }

  /// A request may have this size until the client has given the password.
  static constexpr std::size_t request_before_auth_bytes_max = 4096;
  /// Refuses every request until `AUTH password`. A wrong password finishes the conversation. Call
  /// it before the first feed(). `check` must outlive the conversation.
  void ask_for_password(const PasswordCheck& check) { password_ = &check; }
  bool needs_auth() const { return password_ != nullptr; }

  /// The first bytes decide between lines and the legacy dialect's frames. So far they may be an
  /// empty line, or a length. If no more come for a while, call assume_line_dialect() and feed().
  bool may_be_empty_line() const {
    return dialect_ == wire::Dialect::undecided && input_.unread().ends_with('\n');
  }
  void assume_line_dialect() { dialect_ = wire::Dialect::line; }

 private:
  /// The arguments of one feed().
  struct Turn {
    wire::LineRequest& request;
    std::span<PlainRequest> plain;
    Bytes& out;
    LineOwner& owner;
  };
  /// What follows a request: feed() returns with a State, or goes on.
  using Stop = std::optional<State>;
  static constexpr Stop keep_going = std::nullopt;

  Stop serve_line(const Turn& turn);
  Stop await_rest(const Turn& turn);
  Stop serve_parsed(ByteView text, std::size_t bytes, const Turn& turn);
  void submit(const Turn& turn);
  bool is_submitting(std::uint64_t number) const {
    return submitting_ != nullptr && number == next_number_;
  }
  void refuse(ByteView text, std::string_view why, const Turn& turn);
  Stop refuse_and_finish(ByteView text, Ending ending, const Turn& turn);
  Stop finish(Ending ending);

  Stop serve_next(const Turn& turn);
  bool belongs_to_batch(const wire::LineRequest& request) const;
  Stop wait_or_serve_batch(ByteView text, std::size_t bytes, const Turn& turn);
  void append_answer(Bytes& out, const Command& command, const ReplyView& reply) const;
  void answer_at_once(Bytes&& answer, Bytes& out);
  void answer_in_order(std::uint64_t number, const ReplyView& reply, Bytes& out);

  // line_plain.cc
  bool serve_plain_lines(const Turn& turn);

  // line_legacy.cc
  bool decide_dialect();
  Stop serve_legacy_frame(const Turn& turn);

  // line_auth.cc
  bool begins_with_http();
  Stop greet(const Turn& turn);
  Stop authenticate(const Turn& turn);
  void answer_before_auth(const Origin& origin, std::optional<std::string_view> refusal,
                          Bytes& out) const;

  // line_batches.cc
  void serve_batch_line(ByteView text, const Turn& turn);
  Result<> add_to_batch(const Turn& turn);
  Result<> begin_or_end_batch(const Turn& turn);

  LineBuffer input_;
  std::uint64_t next_number_ = 1;
  const Command* submitting_ = nullptr;  // the command of next_number_, until submit() answers it
  Instant fed_at_{};
  Ending ending_ = Ending::none;
  bool input_ended_ = false;
  std::uint8_t look_ahead_ = plain_requests_max;  // plain lines to parse at once

  wire::Dialect dialect_ = wire::Dialect::undecided;
  const PasswordCheck* password_ = nullptr;  // null after the client has given it
  std::unique_ptr<OpenBatch> batch_;         // between MULTI and EXEC
  AnswerQueue queue_;
};

}  // namespace kv::dialects
