#include "phase1_sockets/line_connection.h"

#include "common/host/process/this_thread.h"

namespace kv::sockets {

// So an idle one takes under 1 KiB, with libevent's data for its descriptor and the peer's text.
static_assert(sizeof(LineConnection) <= 640);

LineConnection::LineConnection(ConnectionHome& home, ClientSocket client)
    : Connection(home, std::move(client)), conversation_(home.limits.output_bytes_max) {
  if (home.line_password) {
    conversation_.ask_for_password(home.line_password);
    is_stranger_ = true;
  }
}

Connection::State LineConnection::feed(ByteView bytes, Bytes& out) {
  output_ = &out;
  const State state =
      conversation_.feed(bytes, context_.now_if_logged(), context_.lines, out, *this);
  output_ = nullptr;
  is_stranger_ = conversation_.is_stranger();
  return state;
}

std::string_view LineConnection::why_over() const {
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
  const std::size_t held = output_->size() + conversation_.parked_bytes();
  if (requests_left_ == 0 || held >= output_bytes_max()) {
    return false;
  }
  --requests_left_;
  return true;
}

/// Not open if the log has a line for each request.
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
  context_.name(command);
  context_.counters.count(command.verb);
  const host::OperationScope scope;
  if (context_.logs_requests) {
    context_.log.request(speaker(), number, command);
  }
  if (ReplyView reply; context_.service.try_now(command, reply)) {
    return answer(number, reply, *output_);
  }
  context_.service.gather(command, [this, number](const Reply& reply) { on_reply(number, reply); });
}

/// The first request's answer always has room, so that every connection makes progress.
void LineConnection::submit_again(std::uint64_t number, Command& command,
                                  LineConversation::Place place) {
  context_.counters.reads_put_off.add();
  if (place == LineConversation::Place::front) {
    context_.service.gather(command, [this, number](const Reply& reply) {
      on_late_reply(number, reply, Room::reserved);
    });
  } else {
    context_.service.gather(command, [this, number](const Reply& reply) {
      on_late_reply(number, reply, room_for(reply));
    });
  }
}

void LineConnection::malformed(std::size_t bytes) {
  ++requests_done_;
  context_.counters.malformed.add();
  context_.log.malformed(speaker(), bytes);
}

/// On any thread: the one on which the service answers.
void LineConnection::on_reply(std::uint64_t number, const Reply& reply) {
  if (context_.loop->is_here() && output_ != nullptr) {
    return answer(number, reply, *output_);
  }
  on_late_reply(number, reply, room_for(reply));
}

void LineConnection::on_late_reply(std::uint64_t number, const Reply& reply, Room room) {
  if (context_.loop->is_here()) {
    return answer_late(number, room == Room::none ? Reply{} : reply, room);
  }
  if (room == Room::none) {
    return pass_on(number, {}, room);
  }
  coming_.fetch_add(reply.value.size());
  pass_on(number, reply, room);
}

/// On any thread. It may count bytes on their way twice, but misses none.
Connection::Room LineConnection::room_for(const Reply& reply) const {
  return reply.value.size() <= TcpLimits::short_value_bytes ||
                 coming_ + held() < home_.limits.output_bytes_max
             ? Room::some
             : Room::none;
}

void LineConnection::deliver(std::uint64_t number, const Reply& reply, Room room) {
  const std::size_t bytes = reply.value.size();
  answer_late(number, reply, room);
  coming_.fetch_sub(bytes);  // they are held now
}

void LineConnection::answer_late(std::uint64_t number, const Reply& reply, Room room) {
  if (room == Room::none || conversation_.overtakes(number)) {
    conversation_.defer(number);
  } else {
    answer(number, reply, unsent());
  }
  go_on_later();
}

void LineConnection::answer(std::uint64_t number, const ReplyView& reply, Bytes& out) {
  if (context_.logs_requests) {
    const LineConversation::Asked asked = conversation_.asked(number);
    context_.log.answer(speaker(), number, asked.command, reply, asked.at);
  }
  conversation_.answer(number, reply, out);
}

}  // namespace kv::sockets
