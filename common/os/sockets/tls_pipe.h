// One TLS conversation without its socket: encrypted bytes on one side, plain bytes on the other.
//
// Every connection with TLS has one. Its owner passes what it reads to decrypt(), and what it wants
// to say to encrypt(). It keeps its own buffers and decides when to send. So the same pipe serves
// libevent, Asio, and a stream that two threads write to under one lock, which Asio's TLS stream
// does not allow.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <string_view>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/os/sockets/tls.h"

namespace kv::host {

/// Use it from one thread at a time.
class TlsPipe {
 public:
  /// On the client's side, the first message is in the output at once. For `dialed` see
  /// new_tls_connection().
  TlsPipe(boost::asio::ssl::context& context, TlsSide side, std::string_view dialed = {});
  TlsPipe(const TlsPipe&) = delete;
  TlsPipe& operator=(const TlsPipe&) = delete;
  ~TlsPipe() = default;

  /// Appends the plain bytes in `arrived` to `plain`, also those before a failure. It fails if
  /// either side refuses the other, or the bytes are damaged. TLS may have to reply, or to send an
  /// alert: call encrypt() or take_output() next. Don't call it after a failure or input_ended().
  Result<> decrypt(ByteView arrived, Bytes& plain);
  /// Appends everything that must be sent to `out`: TLS's own messages, and `plain` encrypted. It
  /// fails unless `plain` is empty or the pipe is established().
  Result<> encrypt(ByteView plain, Bytes& out);
  /// As encrypt() without plain bytes.
  void take_output(Bytes& out);
  /// As take_output(), and no plain bytes will follow. The first call adds close_notify, if the
  /// pipe is established().
  void end_output(Bytes& out);

  /// The handshake is done on this side. With TLS 1.3 the other side may still refuse us; then
  /// decrypt() fails.
  bool established() const;
  /// The other side has sent close_notify. That is no failure, and encrypt() still works.
  bool input_ended() const { return input_ended_; }

  // The single steps of the calls above. They leave their output for take_output().

  /// False, with the reason in why(), after a failure or close_notify.
  bool feed(ByteView arrived, Bytes& plain);
  /// Only if established(). False, with the reason in why(), if it is no longer possible.
  bool seal(ByteView plain);
  void end_output();
  const std::string& why() const { return why_; }

 private:
  struct Free {
    void operator()(SSL* ssl) const { SSL_free(ssl); }
  };
  bool shake_hands();
  bool fail(int result);

  std::unique_ptr<SSL, Free> ssl_;  // owns the two below
  BIO* from_network_;
  BIO* to_network_;
  std::string why_;
  bool input_ended_ = false;
  bool output_ended_ = false;
};

}  // namespace kv::host
