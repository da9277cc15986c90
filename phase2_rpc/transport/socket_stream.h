// The bytes of one RPC connection on their way to and from its socket, in plain or through TLS.
//
// It never waits: its owner reads from the socket, and waits until it is writable. The two
// directions end separately, so answers can follow a half close. RPC's clients and servers and the
// links between replicas all use it. Use it from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/os/sockets/tls_pipe.h"

namespace kv::rpc {

class SocketStream {
 public:
  static constexpr std::size_t sealed_bytes_default = 64 * 1024;

  enum class Sent : std::uint8_t {
    all,
    would_block,  // call send() again when the socket is writable
    failed,       // permanently; send_error() has the reason
  };

  /// `socket` is connected, and stays its owner's. `tls` is null for a plain connection. With TLS,
  /// `sealed_bytes_max` are encrypted and sent at a time. `dialed`: as for TlsPipe.
  SocketStream(int socket, boost::asio::ssl::context* tls, host::TlsSide side,
               std::size_t sealed_bytes_max = sealed_bytes_default, std::string_view dialed = {});

  /// Whether frames can be sent: the TLS handshake is done, and TLS has not failed since.
  bool established() const { return !tls_ || (!tls_failure_ && tls_->established()); }

  /// Returns the plain bytes of what was read from the socket. They are valid until the next call.
  /// Call send() afterwards, because TLS may have to reply. Don't call it after TLS has ended or
  /// failed.
  ByteView decode(ByteView arrived) { return tls_ ? decrypt(arrived) : arrived; }
  /// The other side has sent TLS's close_notify. Sending still works.
  bool input_ended() const { return tls_ && tls_->input_ended(); }
  /// Returns why TLS has failed, if it has. After a failure, send() only sends the alert.
  const std::optional<Error>& tls_failure() const { return tls_failure_; }

  /// Sends the output of a ClientCore or a ServerCore, as far as the socket accepts it now.
  template <typename Core>
  Sent send(Core& core) {
    Sent sent = send_taken();
    while (sent == Sent::all && core.has_output() && !output_ended_ && established()) {
      core.swap_output(taken_);
      sent = send_taken();
    }
    return sent;
  }
  /// Takes no more output, and sends TLS's close_notify. held_bytes() must be 0.
  Sent end_output();
  std::error_code send_error() const { return {send_errno_, std::system_category()}; }

  /// The size of the output that was last taken from the core, until all of it is sent …
  std::size_t held_bytes() const { return taken_.size(); }
  /// … and how many bytes at its end have certainly not left.
  std::size_t unsent_bytes() const;
  /// All plain bytes that were passed on so far.
  std::uint64_t sent_bytes() const { return sent_bytes_; }

  /// Frees memory after a burst. The last send() must have returned `all`.
  void release_buffers();

 private:
  ByteView decrypt(ByteView arrived);
  Sent send_taken();
  Sent send_sealed();
  Sent send_from(ByteView bytes, std::size_t& begin);

  const int socket_;
  const std::size_t sealed_bytes_max_;
  std::optional<host::TlsPipe> tls_;
  Bytes decrypted_;
  Bytes taken_;
  std::size_t taken_begin_ = 0;  // bytes before it were sent, or sealed
  Bytes sealed_;
  std::size_t sealed_begin_ = 0;        // bytes before it were sent
  std::size_t sealed_plain_bytes_ = 0;  // how much of taken_ is in sealed_
  std::uint64_t sent_bytes_ = 0;
  std::optional<Error> tls_failure_;
  int send_errno_ = 0;
  bool output_ended_ = false;
};

}  // namespace kv::rpc
