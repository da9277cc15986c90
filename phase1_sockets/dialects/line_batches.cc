// How a LineConversation handles MULTI, EXEC, DISCARD, and the lines between them.
#include <utility>

#include "phase1_sockets/line_conversation.h"

namespace kv::sockets {

void LineConversation::serve_batch_line(ByteView text, const Turn& turn) {
  using Kind = wire::LineRequest::Kind;
  const Kind kind = turn.request.kind;
  const Action action = kind == Kind::multi || kind == Kind::exec || kind == Kind::discard
                            ? begin_or_end_batch(turn.request, turn.out)
                            : add_to_batch(turn.request, turn.out);
  if (action == Action::submit) {
    submit(turn);
    turn.request.command = {};  // a batch may be large, and the scratch buffer lives on
  } else if (action == Action::refused) {
    refuse(text, turn);
  }
}

LineConversation::Action LineConversation::add_to_batch(wire::LineRequest& request, Bytes& out) {
  using Kind = wire::LineRequest::Kind;
  const Kind kind = request.kind;
  if (kind == Kind::command && request.command.verb == Verb::ping) {
    return Action::submit;
  }
  if (batch_ == nullptr) {
    request.why = "IF and IFNOT are only allowed between MULTI and EXEC";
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

}  // namespace kv::sockets
