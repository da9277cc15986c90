#include "phase1_sockets/tcp/connection_tls.h"

#include <sys/socket.h>

#include "common/wire/logfmt.h"
#include "phase1_sockets/connection.h"

namespace kv::sockets {

ByteView TlsLayer::decrypt(ByteView received) {
  if (received.empty()) {
    return received;
  }
  LoopContext& context = connection_.context_;
  context.decrypted.clear();
  const Result<> decrypted = pipe.decrypt(received, context.decrypted);
  if (decrypted) {
    if (pipe.input_ended()) {
      connection_.readiness_.assume_readable();  // the next receive() reports the end
    }
    return context.decrypted;
  }
  wire::LogFields line;
  line.add("event", "tls_refused").add("from", connection_.peer_);
  context.log.write(Level::info, line.add("why", decrypted.error().message).text());
  // The alert tells the client why. Nothing depends on its arrival.
  Bytes alert;
  pipe.take_output(alert);
  [[maybe_unused]] const auto sent =
      ::send(connection_.socket_.number(), alert.data(), alert.size(), MSG_NOSIGNAL);
  connection_.failure_ = Connection::Failure::tls;
  return {};
}

bool TlsLayer::encrypt() {
  const Result<> encrypted = pipe.encrypt(answers, connection_.unsent_);
  free_bytes(answers);
  return encrypted.has_value();
}

}  // namespace kv::sockets
