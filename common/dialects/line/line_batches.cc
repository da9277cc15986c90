// How a LineConversation handles MULTI, EXEC, DISCARD, and the lines between them.
#include <string>
#include <utility>

#include "common/dialects/line/line_conversation.h"

namespace kv::dialects {

void LineConversation::serve_batch_line(ByteView text, const Turn& turn) {
  using Kind = wire::LineRequest::Kind;
  const Kind kind = turn.request.kind;
  const Result<> served = kind == Kind::multi || kind == Kind::exec || kind == Kind::discard
                              ? begin_or_end_batch(turn)
                              : add_to_batch(turn);
  if (!served) {
    if (batch_ != nullptr) {
      batch_->mark_failed();
    }
    refuse(text, served.error().message, turn);
  }
}

Result<> LineConversation::add_to_batch(const Turn& turn) {
  using Kind = wire::LineRequest::Kind;
  wire::LineRequest& request = turn.request;
  if (request.kind == Kind::command && request.command.verb == Verb::ping) {
    submit(turn);
    return {};
  }
  if (batch_ == nullptr) {
    return Error{"IF and IFNOT are only allowed between MULTI and EXEC"};
  }
  if (request.kind == Kind::malformed) {
    return Error{std::string{request.why}};
  }
  if (Result<> added = batch_->add(request); !added) {
    return added;
  }
  Bytes answer;
  wire::append_line_queued(answer, request.command.origin);
  answer_at_once(std::move(answer), turn.out);
  return {};
}

Result<> LineConversation::begin_or_end_batch(const Turn& turn) {
  using Kind = wire::LineRequest::Kind;
  wire::LineRequest& request = turn.request;
  if ((request.kind == Kind::multi) == (batch_ != nullptr)) {
    return Error{batch_ != nullptr ? "a batch is open: EXEC or DISCARD ends it"
                                   : "no batch is open: MULTI begins one"};
  }
  if (request.kind == Kind::exec) {
    Result<> taken = batch_->take(request.command);
    batch_.reset();
    if (taken) {
      submit(turn);
      request.command = {};  // a batch may be large, and the scratch buffer lives on
    }
    return taken;
  }
  batch_ = request.kind == Kind::multi ? std::make_unique<OpenBatch>() : nullptr;
  Bytes answer;
  wire::append_line_answer(answer, request.command.origin, Verb::ping, {});
  answer_at_once(std::move(answer), turn.out);
  return {};
}

}  // namespace kv::dialects
