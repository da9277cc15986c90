// The RPC client. It connects to the first of its servers that says hello, and calls methods over
// that connection.
//
// The client reconnects by itself, to the next server of its list, and retries a call where that is
// safe (see retry.h). Every call ends once, at its deadline at the latest.
//
// There are three ways to call: call_and_wait() blocks, call() takes a callback, and call_soon()
// returns a future. The client's loop runs on its own thread. With Drive::caller it runs on the
// thread that waits in call_and_wait(), which saves a thread switch for each call. Clients that
// share a loop share its thread.
//
// A callback, which is a `done` or the Notice, may be empty. If it throws, the client stays usable:
// drive() passes the exception on, and elsewhere standard error gets its text. A function that is
// marked Drive::caller throws std::logic_error with the other drive.
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/core/level.h"
#include "common/core/time.h"
#include "common/os/sockets/address.h"
#include "common/os/sockets/tls.h"
#include "common/wire/fields.h"
#include "phase2_rpc/client/client_core.h"
#include "phase2_rpc/client/rpc_loop.h"
#include "phase2_rpc/method.h"
#include "phase2_rpc/retry.h"

namespace kv::rpc {

class ClientStub;

/// A call with its arguments marshalled into bytes.
struct Request {
  std::uint16_t method = 0;
  Safety safety = Safety::never;
  bool has_origin = false;
  Bytes metadata;
  Bytes body;
};

template <typename Answer>
struct Answered {
  CallResult result;             // without its body
  std::optional<Answer> answer;  // set if the result is ok
};

/// Identifies a call of this client; never 0.
using CallNumber = std::uint64_t;

struct ClientCountsAll {
  std::uint64_t started = 0;
  std::uint64_t retried = 0;
  std::uint64_t connected = 0;
  std::uint64_t answers_unasked = 0;
  std::uint64_t retried_in_doubt = 0;  // of `retried`: after an attempt that may have been executed
};

class RpcClient {
 public:
  using Drive = RpcLoop::Drive;
  struct Options {
    std::vector<host::Endpoint> servers;  // in order of preference; at least one
    Drive drive = Drive::own_thread;      // for a loop of its own …
    std::shared_ptr<RpcLoop> loop;        // … or a shared loop, which has its own drive and spin
    /// With Drive::caller, no thread watches the connection between calls. After this much silence
    /// a call checks it first. Calls that follow each other at once save that system call.
    Duration silence_trusted = std::chrono::microseconds{200};
    Duration spin = SpinPolicy::spin_default;  // the longest spin before a sleep; see spin.h
    ClientCore::Options core;
    /// The timeout for each server's hello. It doubles with each failed round of the list. A single
    /// server without TLS gets calls before its hello, and may take its time.
    Duration connect_timeout = std::chrono::milliseconds{800};
    BackOff::Options back_off;
    host::TlsFiles tls;
    std::string secret;  // of the cluster, if this client belongs to a replica
    std::uint64_t seed = 1;
    /// Calls wait even for a single server's hello. Then a frozen server, or a port of another
    /// protocol, leaves them certainly not executed.
    bool waits_for_hello = false;
    /// Only servers that ask for a password check it. If it is wrong, calls end as unauthenticated.
    std::string password = {};
    /// Clients can share a context from host::open_tls(). If it is null, this client reads `tls`.
    /// If both are set, they must agree, or the client is unusable.
    std::shared_ptr<boost::asio::ssl::context> tls_context = {};
  };
  using Notice = std::function<void(Level level, std::string_view fields)>;

  static constexpr Duration timeout_default = std::chrono::seconds{2};
  /// Longer timeouts mean no timeout.
  static constexpr Duration timeout_max = std::chrono::hours{24 * 365 * 100};
  static constexpr std::size_t body_bytes_usual = 128;  // of a request; allocated in advance

  /// Throws a std::exception if the process has too few descriptors or threads for the loop.
  RpcClient(const Options& options, Notice notice);
  RpcClient(const RpcClient&) = delete;
  RpcClient& operator=(const RpcClient&) = delete;
  /// Ends all open calls as cancelled, and also those that their callbacks start. A callback
  /// may destroy its client. Then other calls may end just after that callback, and their callbacks
  /// must not use the client. With Drive::own_thread, a forked child's calls are refused.
  ~RpcClient();

  /// Returns why the client can't be used, mostly because of its TLS files, or the empty string. An
  /// unreachable server is no reason: calls wait for it until their deadline. An unusable client
  /// sends nothing, and its calls fail as not executed.
  const std::string& why_unusable() const;

  /// Calls `done` once, on the client's thread. After `timeout`, which includes queueing and
  /// reconnecting, the result is deadline_exceeded.
  ///
  /// In two cases `done` runs at once, as not executed: with deadline_exceeded if
  /// `timeout` is not positive, and with resource_exhausted if too many calls or bytes wait for
  /// the loop or a connection. Returns the number for cancel(), or 0 if the call has ended already.
  CallNumber call(Request request, Duration timeout, Done done);
  /// Ends the call as cancelled, on the client's thread, and tells the server. Does nothing if the
  /// call has ended. A call that was never sent ends as not executed. Any thread may cancel, but
  /// should do so rarely, because the client searches all its calls.
  void cancel(CallNumber number);
  /// Sends a call without an answer. The call is dropped silently if there is no connection, or
  /// too much is in flight. Returns false if too many calls wait for the loop.
  bool notify(Request request);

  /// Returns a future for the result. With Drive::caller the result is failed_precondition.
  std::future<CallResult> call_soon(Request request, Duration timeout = timeout_default) {
    CallNumber number = 0;
    return call_soon(std::move(request), timeout, number);
  }
  /// Also sets `number`, for cancel().
  std::future<CallResult> call_soon(Request request, Duration timeout, CallNumber& number);
  /// Waits for the result. In a callback of this client it would wait for itself: then it returns
  /// failed_precondition at once, not executed. (call_soon().get() in a callback does wait
  /// forever.)
  CallResult call_and_wait(Request request, Duration timeout = timeout_default);

  /// The typed stub: it marshals the arguments, calls, waits, and unmarshals the answer.
  template <typename Ask, typename Answer>
  Answered<Answer> call_and_wait(const Method<Ask, Answer>& method, const Ask& ask,
                                 const Metadata& metadata = {},
                                 Duration timeout = timeout_default) {
    return read<Answer>(call_and_wait(request_of(method, ask, metadata), timeout));
  }

  /// The typed stub with a callback, which has the form `done(Answered<Answer>&&)`.
  template <typename Ask, typename Answer, typename DoneFunction>
  CallNumber call(const Method<Ask, Answer>& method, const Ask& ask, const Metadata& metadata,
                  Duration timeout, DoneFunction done) {
    Done unmarshal = [done = std::move(done)](const CallResult& result) {
      if (!is_empty(done)) {
        done(read<Answer>(result));
      }
    };
    if (Request* const blank = request_in_callback()) {
      marshal(*blank, method, ask, metadata);
      return call_in_callback(timeout, std::move(unmarshal));
    }
    return call(request_of(method, ask, metadata), timeout, std::move(unmarshal));
  }

  template <typename Ask, typename Answer>
  static Request request_of(const Method<Ask, Answer>& method, const Ask& ask,
                            const Metadata& metadata) {
    Request request;
    marshal(request, method, ask, metadata);
    return request;
  }

  /// Unmarshals the answer. The body stays in `result`, so its buffer can be reused.
  template <typename Answer>
  static Answered<Answer> read(const CallResult& result) {
    Answered<Answer> answered{
        .result = {result.code, result.executed, {}, result.why, result.reason}, .answer = {}};
    if (result.code == Code::ok) {
      wire::FieldReader reader{result.body};
      Answer::fields(answered.answer.emplace(), reader);
      if (!reader.good()) {
        answered.answer.reset();
        answered.result = failure(Code::internal, Executed::maybe, "the answer is malformed");
      }
    }
    return answered;
  }

  /// Drive::caller: runs the loop until `until()` is true, which is checked after each event. In a
  /// callback it throws std::logic_error.
  void drive(const std::function<bool()>& until);

  /// Whether a server has said hello, and the connection still stands.
  bool connected() const;
  ClientCountsAll counts() const;
  /// Drive::caller: the memory that the last hello named, see feature_memory; empty if none.
  const Bytes& server_memory() const;
  /// Drive::caller: why the last connection failed; nothing if a hello has come since.
  const std::optional<Error>& last_failure() const;

 private:
  /// Encodes the arguments and the metadata into an empty request.
  template <typename Ask, typename Answer>
  static void marshal(Request& blank, const Method<Ask, Answer>& method, const Ask& ask,
                      const Metadata& metadata) {
    blank.method = method.id;
    blank.safety = method.safety;
    blank.has_origin = !metadata.origin.client.empty();
    if (!metadata.empty()) {
      wire::encode_to(metadata, blank.metadata);
    }
    blank.body.reserve(body_bytes_usual);
    wire::encode_to(ask, blank.body);
  }

  template <typename Signature>
  static bool is_empty(const std::function<Signature>& done) {
    return !done;
  }
  template <typename Function>
  static bool is_empty(Function* done) {
    return done == nullptr;
  }
  template <typename Function>
  static bool is_empty(const Function&) {
    return false;
  }

  // Shortcuts; see client/call_shortcuts.cc.
  CallResult call_on_this_thread(Request&& request, Duration timeout);
  /// In a callback of this client, returns an empty request in recycled memory, and
  /// call_in_callback() must follow. Anywhere else, returns null.
  Request* request_in_callback();
  CallNumber call_in_callback(Duration timeout, Done done);

  std::shared_ptr<RpcLoop> loop_;
  std::shared_ptr<ClientStub> stub_;  // lives until the loop has finished its last operation
};

}  // namespace kv::rpc
