// Decrypts the input of one connection, and encrypts its answers.
#pragma once

#include "common/os/sockets/tls_pipe.h"

namespace kv::sockets {

class Connection;

class TlsLayer {
 public:
  TlsLayer(Connection& connection, boost::asio::ssl::context& context)
      : pipe(context, host::TlsSide::server), connection_(connection) {}

  /// Returns the plain bytes, which are valid until the turn ends. After a TLS error it returns
  /// none, and marks the connection as failed.
  ByteView decrypt(ByteView received);
  /// Moves `answers` to the connection's unsent output. Returns false if TLS has failed.
  bool encrypt();

  host::TlsPipe pipe;
  Bytes answers;  // the plain answers collect here until the turn ends

 private:
  Connection& connection_;
};

}  // namespace kv::sockets
