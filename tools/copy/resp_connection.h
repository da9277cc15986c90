// A client's connection to a Redis port, with or without TLS. Its calls wait, up to a timeout.
#pragma once

#include <memory>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/process/descriptor.h"
#include "common/os/sockets/address.h"
#include "common/os/sockets/tls.h"
#include "common/os/sockets/tls_pipe.h"
#include "tools/copy/resp_client_codec.h"

namespace kv::copy {

/// An error continues a sentence that begins with the server: "closed the connection".
class RespConnection {
 public:
  /// `timeout` is for connecting, and for each answer.
  explicit RespConnection(Duration timeout) : timeout_(timeout) {}

  /// It speaks TLS if `tls` is wanted(). Otherwise, with `guards_password`, it connects only to
  /// loopback.
  Result<> open(const host::Endpoint& endpoint, const host::TlsFiles& tls, bool guards_password);

  /// Sends all requests, and returns an answer for each. A failure closes the connection.
  Result<RespAnswers> exchange(const Requests& requests);

 private:
  Result<> connect_to(const host::SocketAddress& address);
  Result<> pump(const Requests& requests, RespAnswerReader& reader);
  Result<> receive(RespAnswerReader& reader);
  Result<short> wait(short events, Instant deadline) const;

  const Duration timeout_;
  host::Descriptor socket_;
  std::shared_ptr<boost::asio::ssl::context> tls_context_;
  std::unique_ptr<host::TlsPipe> tls_;
};

}  // namespace kv::copy
