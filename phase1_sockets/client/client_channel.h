// A client's TCP connection with TLS or a password, in the line protocol, Redis's or memcached's.
//
// After the handshake it sends a request that does nothing. The answer shows that the server has
// accepted our certificate, and whether it asks for a password. Only then does it send the
// password: a memcached without one would store it as a value. So no operation is in doubt after a
// refusal.
//
// It never waits, and the caller keeps owning the socket. Use one for each connection.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/client/program/client_access.h"
#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/os/sockets/tls_pipe.h"

namespace kv::sockets {

class ClientChannel {
 public:
  enum class Dialect : std::uint8_t { line, resp, memcache };
  static constexpr std::size_t greeting_answer_bytes_max = 4096;

  /// `dialed` is the server's host name or address, as for host::TlsPipe.
  ClientChannel(int socket, const client::ClientAccess& access, std::string_view dialed,
                Dialect dialect);

  /// Call it when the socket is connected, and after each of its events, until it returns true.
  /// Fails if either side refuses the other.
  Result<bool> greet();
  bool is_ready() const { return step_ == Step::ready; }
  /// Returns the event that greet() waits for: POLLIN or POLLOUT.
  short awaited_events() const;

  /// Returns how many bytes at the front it has sent. After 0, the socket is full: call it again
  /// with the same bytes when the socket is writable. The channel must be ready.
  Result<std::size_t> send(ByteView bytes);
  /// Reads once, appends the plain bytes, and returns whether the socket had anything. If the
  /// server has closed the connection, the Error has no code.
  Result<bool> receive(Bytes& plain);

 private:
  enum class Step : std::uint8_t { handshake, probe, password, ready };

  Result<> queue(ByteView plain);
  Result<> flush();
  Result<> handle_answer(ByteView answer);

  const int socket_;
  const Dialect dialect_;
  const Bytes password_;
  std::optional<host::TlsPipe> tls_;
  Step step_ = Step::handshake;
  Bytes unsent_;                  // these bytes are already encrypted
  std::size_t queued_bytes_ = 0;  // unsent_ stands for this many of the bytes given to send()
  Bytes answer_;                  // the received part of the answer to the greeting
};

}  // namespace kv::sockets
