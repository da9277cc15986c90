// One client's connection to the RPC server, in plain or with TLS. It moves bytes between the
// socket and a ServerCore, and calls between the core and the dispatcher.
//
// A client that keeps reading gets the answer of every call that ran. After a half close, a
// protocol error or a go-away, the connection first sends its open answers, then ends its
// own side, and discards input until the client has everything. A socket that is closed earlier
// answers input with a reset, which destroys the answers that the kernel still holds.
//
// It belongs to one loop's thread. Only for files that include Asio.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "common/os/sockets/send_progress.h"
#include "phase2_rpc/server/answer_gate.h"
#include "phase2_rpc/server/client_scheduler.h"
#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/server/server_core.h"
#include "phase2_rpc/transport/loop_runner.h"
#include "phase2_rpc/transport/socket_stream.h"

namespace kv::rpc {

namespace asio = boost::asio;
using boost::asio::ip::tcp;

inline constexpr std::size_t input_bytes_min = 2 * 1024;
inline constexpr std::size_t input_bytes_max = 64 * 1024;
/// This limit replaces output_bytes_max until the client has proved the password.
inline constexpr std::size_t unauthenticated_output_bytes_max = 16 * 1024;
inline constexpr Duration shrink_interval = std::chrono::seconds{2};
/// At the end of a connection, a client hangs up after it has its answers. If nothing comes for so
/// long, the client will not hang up, and the server does not wait for it.
inline constexpr Duration linger_silence = std::chrono::milliseconds{500};
/// A client may never fall silent. The server refuses its calls for this long after its last
/// answer, and then discards its input for as long.
inline constexpr Duration linger_max = std::chrono::seconds{2};
/// A half close looks like a close until the server sends something. So a client that waits for
/// answers after its last call gets pings: the first one after this time …
inline constexpr Duration probe_delay = std::chrono::milliseconds{100};
/// … and the others so far apart.
inline constexpr Duration probe_interval = std::chrono::seconds{1};

/// What a connection gets from its server.
struct ConnectionContext {
  asio::io_context& loop;
  LoopRunner& turns;
  ClientScheduler& clients;
  std::shared_ptr<AnswerGate> gate;
  Dispatcher& dispatcher;
  asio::ssl::context* tls;  // null without TLS
  std::size_t output_bytes_max;
  Duration write_timeout;
  Duration hello_timeout;
  std::atomic<std::uint64_t>& refused;
  std::atomic<std::uint64_t>& calls_refused;
  std::atomic<std::uint64_t>& bytes_in;
  std::atomic<std::uint64_t>& bytes_out;
  bool clients_dismissed = false;  // only replicas of the cluster are still served
};

class ServerConnection final : public std::enable_shared_from_this<ServerConnection>,
                               private ServerCore::Calls,
                               private LateAnswers {
 public:
  /// Called once, when the connection is closed. Without an error, the end was orderly.
  using Closed = std::function<void(ServerConnection& self, const std::optional<Error>& error)>;

  /// With `for_peers`, only replicas of the cluster may use this connection.
  ServerConnection(tcp::socket socket, const ConnectionContext& context,
                   const ServerCore::Options& core, Caller caller, bool for_peers, Closed closed);
  ~ServerConnection() override;

  const Caller& caller() const { return path_->caller; }
  /// Whether its first call has shown that it is not a replica's.
  bool is_of_a_client() const { return has_called_ && !is_replica_; }
  bool got_malformed_bytes() const { return core_.got_malformed_bytes(); }

  void start();
  /// Call it about ten times a second.
  void tick(Instant now);
  /// Refuses new calls, and closes when the client has its answers.
  void go_away();
  /// Closes now, after sending what the socket accepts at once.
  void close(const std::optional<Error>& error);

 private:
  /// serving ─ finish() ─> finishing ─ end_output() ─> lingering. From each stage, release() leads
  /// to closed.
  enum class Stage : std::uint8_t {
    serving,
    finishing,  // input is discarded; answers are still to be sent
    lingering,  // the kernel has the last byte; the client has not hung up
    closed,
  };
  class RespondTo;

  // Calls and answers:
  void on_call(const IncomingCall& call) override;
  void on_cancel(CallId id) override;
  bool on_arriving(std::uint16_t method, ByteView body) override;
  bool may_continue() const override;
  void answer(CallId id, const CallResult& result);
  void answer_late(CallId id, const CallResult& result) override;

  // Input:
  void read();
  void on_read(boost::system::error_code error, std::size_t count);
  void on_input_end();
  template <typename Work>
  void schedule(Instant now, const Work& work);
  void take_input(Instant now, ByteView arrived);
  void feed_core(Instant now, ByteView bytes);
  void resume_input();

  // Output:
  void write();
  void write_soon();
  void write_early();
  void send();
  void on_sent(SocketStream::Sent sent);

  // Time:
  void check_output(Instant now);
  void check_client(Instant now);
  void shrink(Instant now);
  void drain(Instant now);
  void probe(Instant now);
  void linger(Instant now);

  // The end:
  void end_if_memory_lacks();
  void finish(const std::optional<Error>& error);
  void end_output();
  void on_socket_error(std::error_code error);
  void release(const std::optional<Error>& error);

  tcp::socket socket_;
  SocketStream stream_;
  const ConnectionContext& context_;
  ServerCore core_;
  const std::shared_ptr<AnswerGate::Path> path_;
  Closed closed_;
  // Grows with the input, so that an idle connection needs little memory.
  std::vector<char> input_ = std::vector<char>(input_bytes_min);
  host::SendProgress progress_;
  const Instant opened_at_;
  std::optional<Error> error_;        // why it is finishing; nothing for an orderly end
  Instant quiet_since_ = opened_at_;  // since when nothing has come from the client
  Instant progress_at_ = opened_at_;  // when output last made progress, or none waited
  Instant busy_at_ = opened_at_;      // while closing: when the client last waited for output
  Instant probe_at_ = never;
  Instant shrunk_at_ = opened_at_;
  std::size_t last_read_bytes_ = 0;  // the largest read since shrunk_at_
  std::size_t answers_unsent_ = 0;   // for the calls of one read
  Stage stage_ = Stage::serving;
  const bool replicas_only_;
  bool has_called_ = false;
  bool is_replica_ = false;   // the caller is a replica of the cluster
  bool going_away_ = false;   // after go_away()
  bool input_ended_ = false;  // the client's FIN was read
  bool undelivered_ = false;  // at the last tick: output has not reached the client's machine
  bool feeding_ = false;
  bool reading_ = false;
  bool write_blocked_ = false;  // the socket's buffer is full
  bool write_posted_ = false;
  bool resume_posted_ = false;
};

}  // namespace kv::rpc
