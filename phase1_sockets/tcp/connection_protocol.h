// The sides of a Connection: what it gets from its server, what it asks of its protocol, and what
// it offers to its parts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "common/os/net/tcp_peer.h"
#include "phase1_sockets/late_replies/late_replies.h"
#include "phase1_sockets/loop/loop_context.h"

namespace kv::sockets {

struct TcpLimits {
  /// While more output waits for the client, the server executes none of its requests. This
  /// includes late answers that wait for earlier ones, or are on their way from other threads. The
  /// server drops an answer that does not fit, and repeats its request later. One answer may exceed
  /// the limit (two with a late service), and so may the short answers of open requests. A
  /// replica has its own limit for the answers inside it (TurnBudget).
  std::size_t output_bytes_max = 1024 * 1024;
  /// A connection executes this many requests before the others get their turn.
  std::size_t requests_per_turn = 512;
  /// The limit for has_vanished(), and how often the server calls it.
  Duration silence_max = host::peer_silence_max;
  Duration check_interval = host::vanish_check_interval;
  /// The requests that wait meanwhile (ReadAhead): of all connections, and of one.
  std::size_t read_ahead_bytes_max = 256 * 1024 * 1024;
  static constexpr std::size_t pipeline_bytes_max = 64 * 1024 * 1024;
  /// This replaces output_bytes_max until the client has given the password.
  static constexpr std::size_t output_before_auth_bytes_max = 16 * 1024;
  /// Values up to this size always fit, because repeating the request would save nothing.
  static constexpr std::size_t short_value_bytes = 1024;
  /// At its deadline, an incomplete request gets more time if it has grown by this many bytes.
  static constexpr std::size_t request_step_bytes = 4096;
  /// While a stop still executes requests, the kernel queues no more than this for a client. So the
  /// server is never further ahead of a slow reader than the rest of the stop can deliver.
  static constexpr int draining_queue_bytes = 128 * 1024;
};

class ReadAheadBudget;

/// The connections of one loop share this.
struct SharedByConnections {
  LoopContext& context;
  const TcpLimits limits;
  /// The memory of each ReadAhead, in all loops of the server.
  ReadAheadBudget& read_ahead_budget;
  /// Destroys the connection.
  std::function<void(Connection&)> remove;
  /// Checks the password of the line and legacy protocols. If it is empty, they ask for none.
  dialects::PasswordCheck line_password;
  LateReplies late_replies{*context.loop};
};

/// A class that derives from Connection implements this. It turns bytes into requests, and replies
/// into answers.
class ConnectionProtocol {
 public:
  using State = dialects::LineConversation::State;

  virtual ~ConnectionProtocol() = default;

  /// Takes a reply that came from another thread, or outside of a turn.
  virtual void deliver(std::uint64_t number, const Reply& reply, ReplySpace space) = 0;
  /// Counts the submitted requests without a reply. The connection lives until there are none.
  virtual std::size_t unanswered() const = 0;

  /// Parses more input, submits its requests, and appends their answers to `out`.
  virtual State feed(ByteView bytes, Bytes& out) = 0;
  /// Tells the protocol that no more bytes will come.
  virtual void end_input() = 0;
  /// Works like end_input(), but an incomplete request gets no answer.
  virtual void close_input() = 0;

  /// Returns true if no request waits for its reply, and no answer waits for an earlier one.
  virtual bool quiet() const = 0;
  /// Returns true if, after the last answer, feed() has nothing to do until more bytes come.
  /// `state` is the last result of feed().
  virtual bool is_idle(State state) const = 0;
  /// Returns true if the client waits for changes, so that it need not send anything.
  virtual bool is_listening() const { return false; }
  /// Returns the size of the answers that wait for earlier ones.
  virtual std::size_t parked_bytes() const = 0;
  /// Returns the size of the input that is incomplete or not parsed yet.
  virtual std::size_t held_bytes() const = 0;
  /// Returns the size of the parsed requests that wait for EXEC or for their replies.
  virtual std::size_t queued_bytes() const = 0;
  /// Returns the last answer of a client that is closed for a lack of memory.
  virtual Bytes memory_error(std::string_view why) const = 0;
  /// Says why the protocol ended the conversation, such as `exit`. It is empty if it did not.
  virtual std::string_view close_reason() const { return {}; }

  /// Returns true if the input so far fits two dialects. If no further byte comes in time, the
  /// connection calls decide_dialect().
  virtual bool dialect_undecided() const { return false; }
  virtual void decide_dialect() {}

  /// The turn is over, and the output budget has space for `bytes` more.
  virtual void on_output_space(std::size_t /*bytes*/) {}
  /// The size of the waiting output has changed to `bytes`.
  virtual void on_output_size(std::size_t /*bytes*/) {}
};

/// What GracefulClose and ConnectionTimeouts may ask of their Connection. Each of these three calls
/// may destroy it.
class ConnectionControl : public ConnectionProtocol, public host::Again {
 public:
  /// Runs one turn: receives, executes the requests, and sends the answers.
  virtual void serve() = 0;
  virtual void on_timeout(host::Wait wait) = 0;
  /// Closes the socket now. Destroys the connection too, unless the service still owes it a reply.
  virtual void close(std::string_view why) = 0;
};

}  // namespace kv::sockets
