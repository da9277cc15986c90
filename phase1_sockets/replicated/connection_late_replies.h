// Brings a connection the replies that come outside of its turns.
//
// The store of phase 1 answers inside the turn. A replicated service answers later, on another
// thread.
#pragma once

#include "phase1_sockets/tcp/connection_protocol.h"

namespace kv::sockets {

class LateReplies {
 public:
  explicit LateReplies(Connection& connection) : connection_(connection) {}

  /// Call it on the service's thread. That thread delivers and sends the reply itself if the reply
  /// is short, no other is missing, and the loop sleeps. Otherwise the loop's inbox gets the reply.
  void hand_over(std::uint64_t number, const Reply& reply, ReplySpace space);
  /// Asks for a turn that sends the output. Call it after each answer outside of feed().
  void schedule_send();
  /// Asks for a call of feed() as soon as the output budget allows it, even without input.
  void schedule_feed();

 private:
  void send_from_service_thread();

  Connection& connection_;
};

}  // namespace kv::sockets
