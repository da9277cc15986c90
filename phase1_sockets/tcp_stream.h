// The bytes of one TCP connection: it receives them with recv(), and sends them with send().
//
// The socket never blocks. So a recv() may bring nothing, and a send() may take only a part. The
// stream keeps the rest for a later turn.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "common/os/sockets/tls_pipe.h"
#include "phase1_sockets/loop/loop_context.h"
#include "phase1_sockets/tcp/read_ahead.h"
#include "phase1_sockets/tcp/socket_readiness.h"

namespace kv::sockets {

/// An accepted client.
struct ClientSocket {
  host::Descriptor socket;
  std::string peer;
  std::uint64_t id = 0;
  boost::asio::ssl::context* tls = nullptr;  // null without TLS
};

/// Use it from the loop's thread.
class TcpStream {
 public:
  TcpStream(LoopContext& context, ClientSocket client);

  LoopContext& context() const { return context_; }
  int descriptor() const { return socket_.number(); }
  LoggedClient logged_client() const { return {peer_, "tcp", id_}; }
  SocketReadiness& readiness() { return readiness_; }
  const SocketReadiness& readiness() const { return readiness_; }

  /// Resets has_progress(). Input counts as progress only if it comes from a trusted client.
  void begin_turn(bool is_trusted) {
    has_progress_ = false;
    is_trusted_ = is_trusted;
  }
  /// Returns true if this turn has sent or received bytes.
  bool has_progress() const { return has_progress_; }

  // --- input ---

  /// Returns the next bytes: none, half a request, or many. They are valid until the turn ends.
  ByteView receive();
  /// Receives once, and drops the bytes. Returns false if there were none.
  bool discard_input();
  /// Returns true if receive() may bring something without a new event.
  bool has_input() const { return readiness_.may_read() || read_ahead_; }
  /// Marks the end of the input that has arrived by now.
  void mark_input();
  /// Returns true if receive() has passed on all input up to the mark.
  bool has_reached_mark() const { return bytes_to_mark_ == 0; }

  // --- output ---

  /// Returns the buffer for this turn's answers. They go behind the unsent output. If no output
  /// waits, the stream borrows the loop's buffer.
  Bytes& output() { return tls_ ? tls_->answers : has_unsent() ? unsent_ : context_.output; }
  /// Returns the buffer for answers that come between turns.
  Bytes& late_output() { return tls_ ? tls_->answers : unsent_; }
  /// Sends as much of one of these buffers as the kernel takes, and keeps the rest. Returns false
  /// if the stream has failed, now or earlier.
  bool send(Bytes& out);
  /// Sends only the rest that send() has kept. Returns false if the socket refuses it.
  bool send_unsent() { return send_to_socket(unsent_); }
  bool has_unsent() const { return !unsent_.empty(); }
  std::size_t unsent_bytes() const { return unsent_.size(); }
  /// Also counts the answers that are not encrypted yet.
  std::size_t waiting_bytes() const { return unsent_.size() + (tls_ ? tls_->answers.size() : 0); }

  // --- the end ---

  enum class Failure : std::uint8_t { none, reset, tls };
  Failure failure() const { return failure_; }
  /// Closes the socket, and frees the buffers.
  void close();

  // --- TLS ---

  bool has_tls() const { return tls_ != nullptr; }
  bool is_in_handshake() const { return tls_ && !tls_->pipe.established(); }
  /// Sends TLS's close_notify, if there is TLS. Returns false if the socket refuses it.
  bool end_tls();

  // --- clients that read late ---

  /// Receives once, and keeps the bytes for receive(). The loop calls `turn` when a wait for the
  /// budget has ended.
  void receive_ahead(ReadAheadBudget& budget, host::Again& turn);
  /// Returns null unless the stream keeps such bytes, or waits for space for them.
  ReadAhead* read_ahead() const { return read_ahead_.get(); }
  /// Drops the bytes that it keeps.
  void end_read_ahead();

 private:
  struct Tls {
    explicit Tls(boost::asio::ssl::context& context) : pipe(context, host::TlsSide::server) {}

    host::TlsPipe pipe;
    Bytes answers;  // the plain answers collect here until the turn ends
  };

  ByteView receive_from_socket();
  bool send_to_socket(Bytes& out);
  void keep_unsent(Bytes& out, std::size_t sent);
  ByteView decrypt(ByteView received);
  bool encrypt();
  ByteView take_read_ahead();
  void approach_mark(std::size_t bytes) {
    bytes_to_mark_ -= std::min(bytes_to_mark_, static_cast<std::uint32_t>(bytes));
  }

  LoopContext& context_;
  host::Descriptor socket_;
  SocketReadiness readiness_;
  Failure failure_ = Failure::none;
  bool has_progress_ = false;
  bool is_trusted_ = false;
  std::uint32_t bytes_to_mark_ = 0;
  Bytes unsent_;  // the output that the kernel has not taken yet
  const std::string peer_;
  const std::uint64_t id_;
  std::unique_ptr<Tls> tls_;               // null without TLS
  std::unique_ptr<ReadAhead> read_ahead_;  // mostly null
};

}  // namespace kv::sockets
