// One connection of an RpcClient. It reads the socket into a ClientCore, and writes the core's
// output to the socket. A SocketStream between them does the TLS.
//
//           open()               TLS is done or unused                      hello
//   dialing ─────> handshaking ─┬────────────────────────> awaiting_hello ─┬─────> ready
//                               └ no need for the hello ─> pipelining ─────┘
//
// Calls leave in the states pipelining and ready. close() leads from every state to closed, and no
// state is entered twice. The output has a state of its own, because reading outlasts writing:
//
//   writable ── the socket's buffer is full ──> blocked
//      │     <───── the socket is writable ───     │
//      └─ an error or a hang-up ─> stopped <───────┘
//
// The connection's operations on the loop keep it alive, and it keeps its stub alive. So a late
// handler of an old connection can't affect the next one. Use it from the loop's thread. Only for
// files that include Asio.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "common/os/sockets/send_progress.h"
#include "phase2_rpc/client/pending_call.h"
#include "phase2_rpc/transport/loop_runner.h"
#include "phase2_rpc/transport/socket_stream.h"

namespace kv::rpc {

namespace asio = boost::asio;
using boost::asio::ip::tcp;
using boost::system::error_code;

class ClientConnection : public std::enable_shared_from_this<ClientConnection> {
 public:
  ClientConnection(std::shared_ptr<ClientStub> stub, asio::io_context& loop, LoopRunner& runner);

  /// Takes the connected socket. `tls` is null without TLS. `server_name` is the name that was
  /// dialled. With `pipeline`, calls leave before the server's hello.
  void open(tcp::socket socket, asio::ssl::context* tls, std::string_view server_name,
            ClientCore::Options options, bool pipeline);
  /// Closes the socket, and ends the attempts in flight. Does nothing the second time.
  void close(const Error& error);

  /// Whether frames can flow.
  bool is_open() const { return state_ >= State::awaiting_hello && state_ != State::closed; }
  /// Whether calls wait for this connection, so that it must become ready in time.
  bool has_hello_deadline() const { return state_ <= State::awaiting_hello; }
  bool takes_calls() const {
    return (state_ == State::ready || state_ == State::pipelining) && output_ != Output::stopped &&
           !core_->server_is_leaving();
  }
  /// A call that needs the same server waits for the hello, which identifies the server.
  bool takes(const PendingCall& call) const {
    return takes_calls() && (state_ == State::ready || !call.needs_same_server());
  }
  /// The core exists from open() on.
  ClientCore& core() { return *core_; }
  std::uint64_t answers_unasked() const { return core_ ? core_->counts().answers_unasked : 0; }

  /// Sends as much of the core's output as the socket accepts, and the rest when it can.
  void write();
  /// Writes in the middle of a run of callbacks, so that the server can begin with their calls.
  void write_early();
  void count_unsent_call() { ++calls_unsent_; }
  /// Stops the output if the server has closed its side. A call that was written after that would
  /// end as maybe executed.
  void detect_hang_up();
  /// Ends overdue calls, pings a silent server, and closes if the server is dead.
  void tick(Instant now);
  void cancel_calls(const std::vector<CallNumber>& numbers);

 private:
  enum class State : std::uint8_t {
    dialing,
    handshaking,
    awaiting_hello,
    pipelining,
    ready,
    closed
  };
  enum class Output : std::uint8_t { writable, blocked, stopped };

  void finish_handshake(State next);
  void read();
  void on_read(error_code error, std::size_t count);
  void feed_core(ByteView bytes);
  Error describe(error_code error) const;
  void stop_output();
  void drain_if_server_stops();

  const std::shared_ptr<ClientStub> stub_;
  LoopRunner& runner_;
  tcp::socket socket_;
  std::optional<SocketStream> stream_;
  std::optional<ClientCore> core_;
  State state_ = State::dialing;
  Output output_ = Output::writable;
  host::SendProgress progress_;
  std::size_t calls_unsent_ = 0;  // started by callbacks since the last write
  std::array<char, 64 * 1024> input_;
};

}  // namespace kv::rpc
