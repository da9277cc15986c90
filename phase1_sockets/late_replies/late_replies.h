// Brings the connections of one event loop the replies that come from other threads.
//
// The store of phase 1 answers inside the turn. A replicated service answers later, on another
// thread.
#pragma once

#include <cstdint>

#include "common/kv/command.h"
#include "common/os/net/event_loop.h"

namespace kv::sockets {

class Connection;

/// Whether the output budget has space for a late reply. A `reserved` reply was counted before.
enum class ReplySpace : std::uint8_t { none, some, reserved };

class LateReplies {
 public:
  explicit LateReplies(host::EventLoop& loop);

  /// Call it on the service's thread. That thread delivers and sends the reply itself if the reply
  /// is short, no other is missing, and the loop sleeps. Otherwise the loop delivers it later.
  void hand_over(Connection& connection, std::uint64_t number, const Reply& reply,
                 ReplySpace space);
  /// Delivers the replies that wait for the loop now. Call it on the loop's thread.
  void deliver() { inbox_.deliver(); }

 private:
  struct Late {
    Connection* connection;  // it lives until all its requests are answered
    std::uint64_t number;
    Reply reply;
    ReplySpace space;
  };

  host::EventLoop& loop_;
  host::Inbox<Late> inbox_;
};

}  // namespace kv::sockets
