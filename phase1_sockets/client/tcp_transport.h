// The console's transport over TCP: the line protocol, one connection, one operation at a time.
//
// The connection stays open after a timeout: a late answer is recognized by its ID and ignored. A
// closed connection is replaced before the next operation, never during one: the server may have
// executed the operation, and the transport must not repeat it. Without IDs, a late answer would
// pass for the next operation's, so a timeout closes the connection.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/client/program/call_deadline.h"
#include "common/client/program/server_addresses.h"
#include "common/client/transport.h"
#include "common/core/result.h"
#include "common/os/sockets/address.h"
#include "common/wire/text/line.h"
#include "phase1_sockets/client/answer_filter.h"
#include "phase1_sockets/client/client_driver.h"

namespace kv::sockets {

class TcpTransport final : public client::Transport {
 public:
  /// Each connection begins with a look-up, and tries all `addresses` in order. `server` is their
  /// name in messages. CallDeadline describes `stop`.
  TcpTransport(client::ServerAddresses addresses, std::string server, client::EventSink& events,
               int stop = -1, client::ClientAccess access = {}, Ids ids = Ids::sent);

  client::CallResult call(const Command& command, Duration timeout) override;
  std::string server() const override { return "tcp " + server_; }

  /// A server that sends more without a line end is not a Quintet server.
  static constexpr std::size_t answer_bytes_max = wire::line_bytes_max;

  /// After this many operations in a row without a single byte, the transport reconnects. It
  /// begins at the next address.
  static constexpr int silent_calls_max = 2;

 private:
  client::CallResult exchange(const Command& command, client::CallDeadline& deadline);
  std::optional<client::CallResult> connect(client::CallDeadline& deadline);
  Result<> connect_to(const host::SocketAddress& address, client::CallDeadline& deadline,
                      Instant until);
  std::optional<client::CallResult> greet(client::CallDeadline& deadline);
  std::optional<client::CallResult> send_request(client::CallDeadline& deadline);
  client::CallResult sending_failed(const std::string& why);
  client::CallResult await_answer(client::CallDeadline& deadline);
  client::CallResult connection_lost(const std::string& why);
  client::CallResult time_out();
  client::CallResult wrong_port();

  void discard_stale_answers(const client::CallDeadline& deadline);
  Result<bool> receive();
  std::optional<Reply> take_answer();
  void disconnect(std::string_view why);
  std::optional<AnswerFilter::Mismatch> mismatch() const {
    return filter_.mismatch(driver_.unread());
  }
  std::string with_server_error(const std::string& why) const;

  client::ServerAddresses addresses_;
  std::string server_;
  client::EventSink& events_;
  int stop_;
  Ids ids_;
  AnswerFilter filter_;
  client::ClientAccess access_;

  ClientDriver driver_{client::Framing::stream};
  std::string peer_;
  bool had_input_ = false;  // a byte has come since the request
  int silent_calls_ = 0;
  bool awaits_first_byte_ = true;    // nothing has come on this connection yet
  std::string_view other_protocol_;  // its name, if the connection's first bytes showed one
};

}  // namespace kv::sockets
