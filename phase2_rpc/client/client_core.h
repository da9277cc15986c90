// The client's side of one RPC connection, without the socket. It turns calls into frames, and
// frames into results. Its owner moves the bytes and tells it the time.
//
// Every call that start() accepts ends exactly once, with its Done: by the answer, the deadline, a
// cancellation or the loss of the connection, whatever comes first. A late answer is counted and
// dropped.
//
// Use it from one thread. Done may start and cancel calls, but must not destroy the core.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "phase2_rpc/call_table.h"
#include "phase2_rpc/code.h"
#include "phase2_rpc/rpc_frame.h"
#include "phase2_rpc/transport/keep_alive.h"

namespace kv::rpc {

struct OutgoingCall {
  std::uint16_t method = 0;
  ByteView metadata;
  ByteView body;
  Instant deadline = never;
  bool idempotent = false;
  std::uint64_t number = 0;  // chosen by the caller, for find()
};

class ClientCore {
 public:
  static constexpr std::size_t one_way_bytes_a_ping = 256 * 1024;
  struct Options {
    std::size_t calls_in_flight_max = 16'384;  // more than CallTable::slots_max has no effect
    std::size_t bytes_in_flight_max = 64 * 1024 * 1024;
    KeepAlive::Options keep_alive;
    /// Computes the proof that we know the cluster's secret, from the server's nonce.
    std::function<Bytes(ByteView nonce)> prove;
    /// Called once, in feed(), when the server's hello has come, before any of its calls ends.
    std::function<void()> on_greeted;
    /// As `prove`, for the server's password.
    std::function<Bytes(ByteView nonce)> prove_password = {};
  };

  ClientCore(const Options& options, Instant now);
  ClientCore(const ClientCore&) = delete;
  ClientCore& operator=(const ClientCore&) = delete;

  /// Accepts the call and returns its ID. `done` is called later, never in here. Returns nothing,
  /// with the reason in `refusal` (not executed), if the call exceeds a frame's limits, if too many
  /// calls or bytes are in flight, or if the server is stopping.
  std::optional<CallId> start(Instant now, const OutgoingCall& call, Done done,
                              CallResult& refusal);

  /// Sends a call without an answer, so the caller never learns whether it was executed. Returns
  /// false where start() would refuse. After each one_way_bytes_a_ping bytes of such calls it sends
  /// a ping, so that a server which processes them is heard.
  bool notify(Instant now, const OutgoingCall& call, CallResult& refusal);
  /// The same, and it saves a copy: `append` adds the last `more_bytes` of the body to the output.
  bool notify(Instant now, const OutgoingCall& call, std::size_t more_bytes,
              const std::function<void(Bytes&)>& append, CallResult& refusal);

  /// Ends the call as cancelled, and tells the server. Returns false if it had ended before.
  bool cancel(CallId id);

  /// Searches all open calls for those whose `number` is in `numbers`, which must be sorted.
  std::vector<CallId> find(const std::vector<std::uint64_t>& numbers) const;

  /// Processes bytes from the server. Returns false, with the reason in error(), if they are not
  /// this protocol: close the connection and call lost().
  bool feed(Instant now, ByteView bytes);

  /// Ends overdue calls, and pings a silent server. Returns false, with the reason in error(), if
  /// the server is dead.
  bool tick(Instant now);
  /// The server is alive although it sends nothing: it still acknowledges our bytes.
  void alive(Instant now) { keep_alive_.heard(now); }
  Instant wake_at() const;

  /// The connection is lost. All open calls end as unavailable. Calls that were not sent whole are
  /// marked as not executed; for the others it is unknown.
  void lost(const Error& error);

  /// The transport swaps the output for an empty buffer of its own. From then on
  /// these calls may have reached the server.
  bool has_output() const { return !output_.empty(); }
  void swap_output(Bytes& empty);
  /// So many bytes at the end of the last swap_output() were not sent, and will never be. lost()
  /// must follow.
  void output_not_taken(std::size_t bytes) { taken_bytes_ -= bytes; }
  /// No byte of the last swap_output() was sent.
  void output_not_taken() { taken_bytes_ = taken_bytes_before_; }

  std::size_t calls_in_flight() const { return calls_.size(); }
  std::size_t bytes_in_flight() const { return calls_.bytes(); }
  bool server_is_leaving() const { return leaving_; }
  /// The server's hello has come. If it asked for a proof of the secret, that is in the output.
  bool greeted() const { return greeted_; }
  /// Whether only a part of a frame has come so far.
  bool in_the_middle() const { return stream_.in_the_middle(); }
  /// The memory that the server's hello named (feature_memory). It is empty if none was named.
  const Bytes& server_memory() const { return server_memory_; }
  const ClientCounts& counts() const { return calls_.counts(); }
  const std::optional<Error>& error() const { return error_; }

 private:
  void on_frame(const Frame& frame);
  void on_hello(const Frame& frame);
  void on_answer(const Frame& frame);
  void append_proofs(ByteView nonce);
  void append_control(FrameType type, CallId id);
  void append_request(Instant now, const OutgoingCall& call, std::uint8_t flags, CallId id,
                      std::size_t more_bytes = 0);
  std::optional<CallResult> refusal_of(const OutgoingCall& call, std::size_t more_bytes = 0) const;

  Options options_;
  FrameStream stream_;
  Bytes output_;
  CallTable calls_;
  std::size_t one_way_bytes_ = 0;         // since the last ping that was sent for them
  std::uint64_t taken_bytes_ = 0;         // of all output: they may have reached the server
  std::uint64_t taken_bytes_before_ = 0;  // its value before the last swap_output()
  KeepAlive keep_alive_;
  bool leaving_ = false;
  bool greeted_ = false;
  Bytes server_memory_;
  CallResult answered_;  // the last answer; its strings keep their capacity unless Done moved them
  std::optional<Error> error_;
};

}  // namespace kv::rpc
