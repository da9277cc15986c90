// How a LineConnection waits for a reply that comes after submit(), and repeats deferred reads.
#include "common/os/process/limits/memory_limit.h"
#include "phase1_sockets/line_connection.h"

namespace kv::sockets {

void LineConnection::submit_and_wait(std::uint64_t number, const Command& command) {
  if (quiet()) {
    conversation_.queue().set_order(context_.service.order());
  }
  context_.service.gather(command, [this, number](const Reply& reply) { on_reply(number, reply); });
}

/// Runs on the thread on which the service answers.
void LineConnection::on_reply(std::uint64_t number, const Reply& reply) {
  if (context_.loop->is_here() && output_ != nullptr) {
    return answer(number, reply, *output_);
  }
  on_late_reply(number, reply, budget_.space_for(reply, shared_.limits));
}

void LineConnection::on_late_reply(std::uint64_t number, const Reply& reply, ReplySpace space) {
  if (context_.loop->is_here()) {
    if (conversation_.queue().needs_replies_in_order()) {
      shared_.late_replies.deliver();  // another thread may have given earlier replies
    }
    return answer_late(number, space == ReplySpace::none ? Reply{} : reply, space);
  }
  if (space == ReplySpace::none) {
    return shared_.late_replies.hand_over(*this, number, {}, space);
  }
  budget_.begin_transit(reply.value.size());
  shared_.late_replies.hand_over(*this, number, reply, space);
}

void LineConnection::deliver(std::uint64_t number, const Reply& reply, ReplySpace space) {
  const std::size_t bytes = reply.value.size();
  // Only a read has a long reply. Its copy in the output can take twice as much memory.
  if (bytes >= host::closable_bytes_min && !host::has_memory_for(0)) [[unlikely]] {
    answer_late(number, {.status = Status::unavailable, .why = Bytes{host::why_memory_is_short}},
                space);
  } else {
    answer_late(number, reply, space);
  }
  budget_.end_transit(bytes);  // the budget counts them as output now
}

void LineConnection::answer_late(std::uint64_t number, const Reply& reply, ReplySpace space) {
  if (space == ReplySpace::none || conversation_.queue().overtakes(number)) {
    conversation_.queue().defer(number);
  } else {
    answer(number, reply, late_output());
  }
  schedule_send();
}

void LineConnection::on_output_space(std::size_t bytes) {
  if (!quiet()) {
    conversation_.queue().resubmit_deferred(bytes, [this](auto&&... get) { submit_again(get...); });
  }
}

/// The first request's answer always fits, so that every connection makes progress.
void LineConnection::submit_again(std::uint64_t number, Command& command,
                                  dialects::AnswerQueue::Position position) {
  context_.counters.reads_put_off.add();
  if (position == dialects::AnswerQueue::Position::front) {
    context_.service.gather(command, [this, number](const Reply& reply) {
      on_late_reply(number, reply, ReplySpace::reserved);
    });
  } else {
    context_.service.gather(command, [this, number](const Reply& reply) {
      on_late_reply(number, reply, budget_.space_for(reply, shared_.limits));
    });
  }
}

}  // namespace kv::sockets
