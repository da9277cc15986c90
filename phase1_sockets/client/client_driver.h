// A client's socket with one operation at a time, over TCP or UDP: it connects, sends the request,
// and receives answer lines. The console and the load generator's recorded runs both use it.
//
// It never waits. The console waits for its one socket with CallDeadline, and a recorded run for
// thousands with epoll. The caller also decides whether to send a request again, and where.
// common/client/certainty.h has the rules for what the attempts prove.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "common/client/line_codec.h"
#include "common/client/program/client_socket.h"
#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/kv/command.h"
#include "common/os/sockets/address.h"
#include "phase1_sockets/client/client_channel.h"

namespace kv::sockets {

/// Whether requests have their operation's ID, as in "@c.7 PUT a 1". --no-ids omits it.
enum class Ids : std::uint8_t { sent, omitted };

/// An Error from a system call has its code, and the code's text as its message.
class ClientDriver {
 public:
  /// How much of the request the kernel has taken in this attempt.
  enum class Sent : std::uint8_t { nothing, part, all };

  explicit ClientDriver(client::Framing framing) : codec_(framing) {}

  /// Opens a new socket, as begin_connect() does, and drops the input from the old one. Over
  /// TCP, greet() follows. ClientChannel describes `dialed`.
  Result<> connect(const host::SocketAddress& to, const client::ClientAccess& access = {},
                   std::string_view dialed = {});
  /// Calls ClientChannel::greet(). Without TLS and a password it returns true at once.
  Result<bool> greet() { return channel_ ? channel_->greet() : true; }
  /// Returns the event to wait for after greet() has returned false.
  short awaited_events() const { return channel_->awaited_events(); }
  /// Closes the socket. The caller can still read the lines that have arrived.
  void close() { socket_.close(); }
  bool is_open() const { return socket_.open(); }
  const host::Descriptor& socket() const { return socket_; }

  /// Begins an attempt with this request, also before connect(). Fails as LineCodec::encode() does.
  Result<> start(const Command& command, Ids ids = Ids::sent);
  /// Begins another attempt with the same request.
  void rewind() { sent_bytes_ = 0; }
  /// Sends as much as the socket takes. Until sent() is `all`, call it whenever the socket is
  /// writable.
  Result<> send();
  Sent sent() const;

  /// Reads once, and returns whether anything came. If the server has closed the connection, the
  /// Error has no code.
  Result<bool> receive();
  /// Returns the next received line (LineCodec). It may be a late answer, or anything else.
  std::optional<ByteView> next_line() { return codec_.next_line(); }
  ByteView unread() const { return codec_.unread(); }
  void drop_input() { codec_.clear(); }

 private:
  bool is_stream() const { return codec_.framing() == client::Framing::stream; }

  Result<> send_through_channel();

  client::LineCodec codec_;
  host::Descriptor socket_;
  std::unique_ptr<ClientChannel> channel_;  // null: neither TLS nor a password
  Bytes request_;
  std::size_t sent_bytes_ = 0;
};

}  // namespace kv::sockets
