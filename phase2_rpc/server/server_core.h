// The server's side of one RPC connection, without the socket. It turns frames into calls, and
// answers, in any order, into frames.
//
// Use it from one thread. A call is answered during on_call(), or later by its ID.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include <boost/unordered/unordered_flat_map.hpp>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "phase2_rpc/client/client_core.h"
#include "phase2_rpc/code.h"
#include "phase2_rpc/rpc_frame.h"
#include "phase2_rpc/transport/keep_alive.h"

namespace kv::rpc {

/// A request as it arrived. Its views are valid during on_call() only.
struct IncomingCall {
  CallId id = 0;  // the client's; for a one-way call, the core's own
  std::uint16_t method = 0;
  ByteView metadata;
  ByteView body;
  Instant arrived;
  Instant looked_at;  // when the core handled it: after `arrived` if it was held back
  Instant deadline = never;
  bool one_way = false;
  bool idempotent = false;
  bool trusted = false;  // the caller has proved that it knows the cluster's secret
  /// Why the caller is unauthenticated, and may only use methods for Callers::anyone; or empty.
  std::string_view stranger_why = {};
};

inline constexpr std::string_view password_missing =
    "this server needs its password (--password-file), or its cluster's secret (--cluster-secret)";
inline constexpr std::string_view password_is_wrong = "the password is wrong";

class ServerCore {
 public:
  class Calls {
   public:
    Calls() = default;
    Calls(const Calls&) = delete;
    Calls& operator=(const Calls&) = delete;
    virtual ~Calls() = default;
    /// Answer the call before returning, or keep its ID and answer later.
    virtual void on_call(const IncomingCall& call) = 0;
    /// The caller has given up on an unanswered call. It may still be answered.
    virtual void on_cancel(CallId id) = 0;
    /// A one-way call is still arriving, and `body` is its beginning. Called at most every
    /// wire::arriving_interval. If it returns true, the client gets a pong, because its ping would
    /// wait behind the call.
    virtual bool on_arriving(std::uint16_t /*method*/, ByteView /*body*/) { return false; }
    /// Called before each frame is handled. If it returns false, this frame and the following ones
    /// wait in the core until feed() is called again.
    virtual bool may_continue() const { return true; }
  };

  struct Options {
    std::size_t calls_in_flight_max = 16'384;
    std::size_t bytes_in_flight_max = 16 * 1024 * 1024;
    KeepAlive::Options keep_alive{.silence_max = std::chrono::seconds{60},
                                  .ping_timeout = std::chrono::seconds{15}};
    Bytes memory = {};  // its name, see feature_memory; empty: does not say
    Bytes nonce;        // 16 random bytes, new for each connection; empty: no caller is trusted
    /// Whether `proof` is right for our nonce. Called at most once.
    std::function<bool(ByteView proof)> verify;
    /// The same for the password. If set, a caller that proved neither is unauthenticated.
    std::function<bool(ByteView proof)> verify_password = {};
  };

  /// A longer frame of an unauthenticated caller ends the connection while it arrives.
  static constexpr std::size_t unauthenticated_payload_bytes_max = 8 * 1024;

  ServerCore(const Options& options, Calls& calls, Instant now);
  ServerCore(const ServerCore&) = delete;
  ServerCore& operator=(const ServerCore&) = delete;

  /// Processes frames that were held back, then new bytes, if any. Returns false on an error,
  /// with the reason in error(). Then feed no more, and close the connection when the open calls
  /// are answered.
  bool feed(Instant now, ByteView bytes);
  /// Whether frames wait for may_continue(). Until then, nothing needs to be read from the client.
  bool holds_back() const { return stream_.stopped(); }
  /// Pings a silent client. Returns false, with the reason in error(), if the client is dead.
  bool tick(Instant now);
  /// The client is alive, although we don't read from it at present.
  void alive(Instant now) { keep_alive_.heard(now); }
  /// Sends a ping, and expects no reply.
  void ping();
  /// Whether the client's hello has arrived completely.
  bool greeted() const { return greeted_; }
  bool needs_auth() const { return !auth_failure_.empty(); }
  Instant wake_at() const { return keep_alive_.wake_at(); }

  /// Answers a call. If the call no longer waits (on_cancel() reported that), the answer is
  /// ignored; for a one-way call it only marks the end. If the body of an ok result exceeds the
  /// frame's limit, the answer is Code::internal.
  void answer(CallId id, Code code, Executed executed, ByteView body);

  /// The size of the input that has not become calls yet.
  std::size_t held_bytes() const { return stream_.held_bytes(); }
  /// Drops that input. A call that is arriving gets this answer, so that the caller knows that it
  /// was not executed. Feed no more afterwards.
  void refuse_input(Code code, std::string_view why);

  /// Accepts no more calls. The client is told, and later requests are refused as not executed.
  void go_away();
  /// Whether every call is answered after go_away(), and all output was taken. A client that does
  /// not know yet may still send calls, which are refused.
  bool drained() const { return going_away_ && waiting_.empty() && output_.empty(); }

  bool has_output() const { return !output_.empty(); }
  std::size_t output_bytes() const { return output_.size(); }
  void swap_output(Bytes& empty);
  /// Frees memory after a burst. The output must be empty.
  void release_buffers();

  std::size_t calls_in_flight() const { return waiting_.size(); }
  std::size_t bytes_in_flight() const { return bytes_in_flight_; }
  /// Calls that were refused here, without on_call().
  std::uint64_t calls_refused() const { return calls_refused_; }
  const std::optional<Error>& error() const { return error_; }
  bool got_malformed_bytes() const { return stream_.error().has_value(); }

 private:
  /// Clients use lower IDs. From here on, the core numbers one-way calls.
  static constexpr CallId one_way_id_min = CallId{1} << 63;

  void on_frame(Instant now, const Frame& frame);
  void report_arriving(Instant now);
  void limit_unauthenticated();
  void on_hello(const Frame& frame);
  void check_password(const Hello& hello);
  void on_request(Instant now, const Frame& frame);
  bool is_within_limits(const FrameHeader& header) const;
  void append_answer(CallId id, Code code, Executed executed, ByteView body);

  Options options_;
  Calls& calls_;
  FrameStream stream_;
  Bytes output_;
  /// The IDs of the calls that are answered later, with their sizes.
  boost::unordered_flat_map<CallId, std::size_t> waiting_;
  std::size_t bytes_in_flight_ = 0;
  std::uint64_t calls_refused_ = 0;
  CallId dispatching_ = 0;  // the call of the running on_call(), until it is answered
  CallId next_one_way_ = one_way_id_min;
  KeepAlive keep_alive_;
  Instant fed_at_;       // when the held-back frames arrived
  Instant report_at_{};  // the earliest next on_arriving()
  bool greeted_ = false;
  bool proof_seen_ = false;
  bool password_seen_ = false;
  bool trusted_ = false;
  bool going_away_ = false;
  std::string_view auth_failure_ = options_.verify_password ? password_missing : "";
  std::optional<Error> error_;
};

}  // namespace kv::rpc
