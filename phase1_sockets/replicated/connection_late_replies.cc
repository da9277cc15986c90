#include "phase1_sockets/replicated/connection_late_replies.h"

#include "phase1_sockets/connection.h"

namespace kv::sockets {

void LateReplies::hand_over(std::uint64_t number, const Reply& reply, ReplySpace space) {
  constexpr std::size_t short_bytes_max = 16 * 1024;  // other clients wait for the service's thread
  const bool is_short = reply.value.size() <= short_bytes_max;
  // After the visit the loop may destroy the connection, so a delivery must be our last step.
  const bool was_delivered = is_short && connection_.context_.loop->visit([&] {
    const bool is_last = connection_.unanswered() == 1;
    if (is_last) {
      connection_.deliver(number, reply, space);
      send_from_service_thread();
    }
    return is_last;
  });
  if (!was_delivered) {
    connection_.home_.late.put({&connection_, number, reply, space});
  }
}

/// Saves the turn that deliver() has asked for, if that turn would only send the answer.
void LateReplies::send_from_service_thread() {
  const SocketReadiness& readiness = connection_.readiness_;
  const bool is_closing = connection_.stage_ >= Connection::Stage::flushing ||
                          readiness.has_received_fin() || connection_.closer_.is_draining();
  if (is_closing || connection_.has_input() ||
      !connection_.is_idle(static_cast<Connection::State>(connection_.stage_))) {
    return;
  }
  if (!connection_.send_answers(connection_.unsent_)) {
    // Only the loop's thread may use libevent, so its turn closes.
    connection_.failure_ = Connection::Failure::reset;
  } else if (connection_.unsent_.empty() && !readiness.may_hide_reset()) {
    connection_.enter(Connection::Stage::reading);
    connection_.context_.loop->forget(connection_);
    connection_.budget_.publish();
    connection_.timeouts_.update();
  }
}

void LateReplies::schedule_send() {
  const bool is_closed = connection_.stage_ == Connection::Stage::closed;
  if (is_closed) {
    connection_.late_output().clear();  // no client will read it
  }
  connection_.budget_.publish();
  // A closed connection needs one last turn, which destroys it.
  if (!is_closed || connection_.unanswered() == 0) {
    connection_.context_.loop->again(connection_);
  }
}

void LateReplies::schedule_feed() {
  using Stage = Connection::Stage;
  const Stage stage = connection_.stage_;
  if (stage == Stage::waiting || (stage == Stage::reading && !connection_.has_input())) {
    connection_.enter(Stage::paused);  // this stage takes turns without an event
  }
  if (stage != Stage::closed) {
    connection_.context_.loop->again(connection_);
  }
}

}  // namespace kv::sockets
