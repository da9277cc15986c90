// memcached's text protocol over UDP: each request is one datagram, its answer one or more.
//
// Each datagram begins with eight bytes: the request's number, the datagram's number in the
// message, the number of datagrams in the message, and 0; each has two bytes, big-endian. Answers
// have a limit, because a request can have a forged address, and the answer goes there.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstddef>
#include <functional>
#include <list>
#include <memory>

#include "common/dialects/memcache_conversation.h"
#include "common/os/net/datagram_source.h"
#include "server/dialects/dialect_context.h"

namespace kv::server {

/// Use it from the loop's thread.
class MemcacheUdp final : private host::Again {
 public:
  static constexpr std::size_t datagram_bytes_max = 1400;  // header included
  static constexpr std::size_t answer_bytes_max = 64 * 1024;
  /// This many requests may wait for a late service. The server drops further ones.
  static constexpr std::size_t in_flight_max = 1024;
  static constexpr int datagrams_per_turn = 64;
  /// After drain() it reads until the socket is empty, but for no more turns than this.
  static constexpr int last_turns_max = 256;

  MemcacheUdp(sockets::LoopContext& context, host::Descriptor socket, DialectContext& dialects);
  MemcacheUdp(const MemcacheUdp&) = delete;
  MemcacheUdp& operator=(const MemcacheUdp&) = delete;
  /// The service must have answered every submitted request.
  ~MemcacheUdp();

  /// Answers what has arrived, stops reading, and calls `done`.
  void drain(std::function<void()> done);

 private:
  class Exchange;
  struct Late {
    Exchange* exchange;
    Reply reply;
  };

  void again() override;
  bool receive();
  void send(const Exchange& exchange);
  void send_finished();

  sockets::LoopContext& context_;
  host::Descriptor socket_;
  host::EventPointer event_;  // null after the server has stopped reading
  DialectContext& dialects_;
  std::unique_ptr<char[]> input_;
  std::list<Exchange> exchanges_;
  host::Inbox<Late> late_;
  std::function<void()> drained_;
  int last_turns_ = 0;
};

}  // namespace kv::server
