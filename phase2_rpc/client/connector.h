// Keeps an RpcClient connected: it dials the servers of the list in turn, and pauses after each
// failure.
//
// At most one connection is current, and only that one gets new calls. When its server announces
// a stop, the connection drains: it waits for its open answers, while a new one takes its place.
//
//   connect() ──> current ── the server is stopping ──> draining ── the last answer ──> closed
//                    └──────────────── a failure ──────────┴──────────────────────────────┘
//
// Use it from the loop's thread. Only for files that include Asio.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/core/check.h"
#include "phase2_rpc/client/client_connection.h"
#include "phase2_rpc/client/pending_call.h"
#include "phase2_rpc/transport/dialer.h"

namespace kv::rpc {

class Connector {
 public:
  /// What RpcClient reports to its user. Any thread may read the atomics and why_unusable.
  struct Status {
    std::string why_unusable;           // set by the constructor
    std::optional<Error> last_failure;  // of a connection, since the last hello
    Bytes server_memory;                // from the last hello
    std::atomic<bool> connected{false};
    std::atomic<std::uint64_t> hellos{0};
    std::atomic<std::uint64_t> answers_unasked{0};
  };

  /// The stub that owns the connector. Each connection shares in its ownership.
  using Owner = std::enable_shared_from_this<ClientStub>;

  Connector(Owner& stub, const RpcClient::Options& options, RpcLoop& loop, Random& random,
            RpcClient::Notice notice);

  /// Dials the next server, unless there is a current connection or the pause has not passed.
  void connect();
  bool takes_calls() const { return current_ && current_->takes_calls(); }
  bool takes(const PendingCall& call) const { return current_ && current_->takes(call); }
  ClientConnection& current() const {
    check(current_ != nullptr);
    return *current_;
  }
  /// Writes the output of the current connection, unless that connection is `except`.
  void flush(const ClientConnection* except = nullptr) const;

  /// Returns when tick() or connect() is due. Only waiting calls make a new connection due.
  Instant wake_at(bool calls_wait) const;
  void tick(Instant now);
  /// With Drive::caller the loop stands still between calls, so it may have missed a hang-up.
  bool was_unwatched(Instant now) const;
  void detect_hang_up(Instant now) const;

  /// Cancels the calls in flight that have these numbers, which must be sorted.
  void cancel_calls(const std::vector<CallNumber>& numbers) const;
  /// Closes all connections, and never dials again.
  void close();
  bool is_closing() const { return closing_; }

  const Status& status() const { return status_; }
  /// The reason for a call that timed out while it waited.
  std::string why_no_answer() const;

  // The connections report these events:

  void on_input(Instant now) { last_input_at_ = now; }
  void on_hello(const ClientCore& core);
  void on_server_stopping(const ClientConnection& connection);
  void on_close(const ClientConnection& connection, bool was_ready, const Error& error);

 private:
  using Connections = std::vector<std::shared_ptr<ClientConnection>>;

  bool may_send_before_hello() const;
  Connections open_connections() const;
  void move_to_next_server();

  Owner& stub_;
  const RpcClient::Options& options_;
  const RpcClient::Notice notice_;
  const RpcLoop::Drive drive_;
  asio::io_context& loop_;
  LoopRunner& runner_;
  Random& random_;
  ClientCore::Options core_options_;         // with the proofs of the secret and the password
  std::shared_ptr<asio::ssl::context> tls_;  // null without TLS
  Dialer dialer_;
  BackOff back_off_;
  std::shared_ptr<ClientConnection> current_;
  Connections draining_;
  std::size_t server_ = 0;        // the index of the current or next server
  std::size_t failed_dials_ = 0;  // since the last hello
  Instant next_dial_at_{};
  Instant hello_deadline_{};  // of the current connection
  Instant last_input_at_{};
  bool closing_ = false;
  Status status_;
};

}  // namespace kv::rpc
