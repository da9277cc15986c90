#include "phase1_sockets/line_connection.h"

#include "common/os/process/this_thread.h"

namespace kv::sockets {

// An idle connection takes under 1 KiB, including libevent's data and the text of the address.
static_assert(sizeof(LineConnection) <= 640);

LineConnection::LineConnection(ConnectionHome& home, ClientSocket client)
    : Connection(home, std::move(client)), conversation_(home.limits.output_bytes_max) {
  if (home.line_password) {
    conversation_.ask_for_password(home.line_password);
    needs_auth_ = true;
  }
}

Connection::State LineConnection::feed(ByteView bytes, Bytes& out) {
  output_ = &out;
  conversation_.see_order(context_.service.order());
  const State state =
      conversation_.feed(bytes, context_.now_if_logged(), context_.lines, out, *this);
  output_ = nullptr;
  needs_auth_ = conversation_.needs_auth();
  return state;
}

std::string_view LineConnection::close_reason() const {
  switch (conversation_.ending()) {
    case LineConversation::Ending::exit:
      return "exit";
    case LineConversation::Ending::oversized:
      return "oversized";
    case LineConversation::Ending::http:
      return "http";
    case LineConversation::Ending::no_password:
      return "no_password";
    default:
      return {};
  }
}

bool LineConnection::may_go_on() {
  // The turn ends after its share of requests, or when too much output waits (back-pressure).
  const std::size_t waiting_bytes = output_->size() + conversation_.parked_bytes();
  if (requests_left_ == 0 || waiting_bytes >= output_bytes_max()) {
    return false;
  }
  --requests_left_;
  return true;
}

/// The shortcut writes no log lines, so it is closed if the log wants each request.
LineConversation::Shortcut LineConnection::shortcut() const {
  return {.open = context_.near_store != nullptr && !context_.logs_requests,
          .requests_more = requests_left_,
          .answer_bytes = home_.limits.output_bytes_max};
}

void LineConnection::served(const LineConversation::Served& served) {
  requests_left_ -= served.gets + served.puts - 1;
  requests_done_ += served.gets + served.puts;
  context_.counters.count(Verb::get, served.gets);
  context_.counters.count(Verb::put, served.puts);
}

void LineConnection::submit(std::uint64_t number, Command& command) {
  ++requests_done_;
  context_.name_for_log(command);
  context_.counters.count(command.verb);
  const host::OperationScope scope;
  if (context_.logs_requests) {
    context_.log.request(logged_client(), number, command);
  }
  // The store of phase 1 answers at once. A replicated service answers later.
  if (ReplyView reply; context_.service.try_now(command, reply)) {
    return answer(number, reply, *output_);
  }
  context_.service.gather(command, [this, number](const Reply& reply) { on_reply(number, reply); });
}

/// The first request's answer always fits, so that every connection makes progress.
void LineConnection::submit_again(std::uint64_t number, Command& command,
                                  LineConversation::Place place) {
  context_.counters.reads_put_off.add();
  if (place == LineConversation::Place::front) {
    context_.service.gather(command, [this, number](const Reply& reply) {
      on_late_reply(number, reply, ReplySpace::reserved);
    });
  } else {
    context_.service.gather(command, [this, number](const Reply& reply) {
      on_late_reply(number, reply, budget_.space_for(reply));
    });
  }
}

void LineConnection::malformed(std::size_t bytes) {
  ++requests_done_;
  context_.counters.malformed.add();
  context_.log.malformed(logged_client(), bytes);
}

/// Runs on the thread on which the service answers.
void LineConnection::on_reply(std::uint64_t number, const Reply& reply) {
  if (context_.loop->is_here() && output_ != nullptr) {
    return answer(number, reply, *output_);
  }
  on_late_reply(number, reply, budget_.space_for(reply));
}

void LineConnection::on_late_reply(std::uint64_t number, const Reply& reply, ReplySpace space) {
  if (context_.loop->is_here()) {
    if (conversation_.needs_replies_in_order()) {
      home_.late.deliver();  // another thread may have given earlier replies
    }
    return answer_late(number, space == ReplySpace::none ? Reply{} : reply, space);
  }
  if (space == ReplySpace::none) {
    return late_replies_.hand_over(number, {}, space);
  }
  budget_.begin_transit(reply.value.size());
  late_replies_.hand_over(number, reply, space);
}

void LineConnection::deliver(std::uint64_t number, const Reply& reply, ReplySpace space) {
  const std::size_t bytes = reply.value.size();
  answer_late(number, reply, space);
  budget_.end_transit(bytes);  // the budget counts them as output now
}

void LineConnection::answer_late(std::uint64_t number, const Reply& reply, ReplySpace space) {
  if (space == ReplySpace::none || conversation_.overtakes(number)) {
    conversation_.defer(number);
  } else {
    answer(number, reply, late_output());
  }
  late_replies_.schedule_send();
}

void LineConnection::answer(std::uint64_t number, const ReplyView& reply, Bytes& out) {
  if (context_.logs_requests) {
    const LineConversation::Asked asked = conversation_.asked(number);
    context_.log.answer(logged_client(), number, asked.command, reply, asked.at);
  }
  conversation_.answer(number, reply, out);
}

}  // namespace kv::sockets
