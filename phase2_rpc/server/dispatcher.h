// The dispatcher takes a call from its connection to its handler. It finds the method, refuses late
// and invalid calls, and gives a retry the first answer. Then it runs the handler on the right
// thread, counts the call, and returns the result.
//
// Any thread may call any function at any time, so methods and interceptors may be added while
// calls run.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/wire/fields.h"
#include "phase2_rpc/code.h"
#include "phase2_rpc/method.h"
#include "phase2_rpc/rpc_frame.h"
#include "phase2_rpc/server/answer_table.h"
#include "phase2_rpc/server/server_core.h"

namespace kv::rpc {

/// The connection that a call came from.
struct Caller {
  std::string address;           // 127.0.0.1:4711
  std::uint64_t connection = 0;  // its number at this server
};

/// What a handler knows about its call. Valid until the handler returns. A handler that answers
/// later must copy what it needs.
struct CallContext {
  Instant arrived;
  Instant deadline;  // nested calls get the same one
  const Metadata& metadata;
  const Caller& caller;
  std::string_view method;
  CallId id;
  ByteView request;  // empty once the call has left the thread that read it, except in the pool
  bool trusted;
};

/// A connection, as late answers see it. Any thread may call it, even after the connection has
/// closed.
class ReturnPath {
 public:
  ReturnPath() = default;
  ReturnPath(const ReturnPath&) = delete;
  ReturnPath& operator=(const ReturnPath&) = delete;
  virtual ~ReturnPath() = default;

  virtual void answer(CallId id, const CallResult& result) = 0;

  // The pool asks these before it runs a call that has waited in its queue:

  /// Whether the caller has cancelled the call.
  virtual bool given_up(CallId) const { return false; }
  /// Whether so many answers wait for the client that no more should be computed now …
  virtual bool is_full() const { return false; }
  /// … and then the call may wait for buffer space. If this returns true, the function is called
  /// later, on any thread, whatever happens to the connection. False means that there is space now.
  virtual bool park(const std::function<void()>&) { return false; }

  // For reads whose answers come late, and may be long:

  /// Gets false if the connection has closed.
  using Repeat = std::function<void(bool is_open)>;
  /// Whether one more such answer may wait for the client.
  virtual bool has_read_space() const { return true; }
  /// If this returns true, the function is called later, with `bytes` reserved for the answer.
  /// False means that there is space now.
  virtual bool defer(std::size_t /*bytes*/, const Repeat&) { return false; }
  virtual void end_reservation(std::size_t /*bytes*/) {}
};

/// Where a handler runs.
enum class Where : std::uint8_t {
  reading_thread,  // for short handlers that never wait: cheaper than a thread switch
  pool,            // for all others
};

/// Who may call a method.
enum class Callers : std::uint8_t {
  all,      // callers that have proved the password or the secret, if there is a password
  trusted,  // callers that have proved the cluster's secret
  anyone,   // only for answers that tell nothing about keys or members
};

/// Who prevents a second execution of a method with Safety::once: the dispatcher's table of
/// answers, or the handler, which gets the origin and may use a replica's sessions.
enum class OnceBy : std::uint8_t { dispatcher, handler };

/// The counts of one method, for /metrics. Bucket i has the calls below 2^i microseconds.
struct MethodCounts {
  static constexpr std::size_t buckets = 26;
  std::array<std::atomic<std::uint64_t>, 17> by_code{};
  std::array<std::atomic<std::uint64_t>, buckets> latency{};
  std::atomic<std::uint64_t> latency_us_sum{0};

  void count(Code code, Duration took);
  std::uint64_t calls() const;
};

class Dispatcher {
 private:
  class Core;      // see dispatcher_core.h
  struct Running;  // a call that outlives its dispatch()
  struct Entry;    // a method

 public:
  /// Takes a call's result, on any thread. The first result counts. Copies belong to the same call;
  /// if the last copy is destroyed without a result, the call ends as internal. It may outlive the
  /// server and the dispatcher: then the result is dropped.
  class Respond {
   public:
    void operator()(const CallResult& result) const;
    /// See ReturnPath.
    bool is_full() const;
    /// For a call from Asked::later_or_again(), whose answer would have this size. If too many
    /// answers wait for the client, this returns true: drop the answer. The handler then runs again
    /// when there is space.
    [[nodiscard]] bool defer_if_full(std::size_t answer_bytes) const;

    /// Returns a pointer that owns the call, for a small callback. Pass it to adopt() exactly once.
    void* release() &&;
    static Respond adopt(void* released);

    Respond(const Respond& other);
    Respond(Respond&& other) noexcept : call_(std::exchange(other.call_, nullptr)) {}
    Respond& operator=(Respond other) noexcept {
      std::swap(call_, other.call_);
      return *this;
    }
    ~Respond();

   private:
    friend class Dispatcher;
    explicit Respond(Running* call) : call_(call) {}

    Running* call_;
  };

  /// The destination of a call's result. Exactly one of the two methods is used.
  class RespondTo {
   public:
    RespondTo() = default;
    RespondTo(const RespondTo&) = delete;
    RespondTo& operator=(const RespondTo&) = delete;
    virtual ~RespondTo() = default;
    /// The result is there before dispatch() returns, on its thread.
    virtual void at_once(const CallResult& result) const = 0;
    /// The result will come later, or from another thread.
    virtual std::shared_ptr<ReturnPath> later() const = 0;
    /// Valid as long as the result of later().
    virtual const Caller& caller() const = 0;
  };

  /// A call while its DirectHandler runs. The handler uses one of the two ways to answer, once. If
  /// it uses none, the call ends as internal.
  class Asked {
   public:
    void answer(const CallResult& result);
    /// After this, the handler's context has no metadata any more.
    Respond later();
    /// The same for a read that may be deferred. It keeps a copy of the request.
    Respond later_or_again();

    Asked(const Asked&) = delete;
    Asked& operator=(const Asked&) = delete;
    ~Asked();

   private:
    friend class Dispatcher;
    /// A call inside dispatch() …
    struct InlineCall {
      Core& dispatcher;
      const Entry& entry;
      std::optional<Metadata>& metadata;
      const CallContext& context;
      const RespondTo& respond_to;
    };
    explicit Asked(const InlineCall& call) : inline_call_(&call), respond_(nullptr) {}
    /// … or one that has outlived it.
    explicit Asked(Respond respond) : inline_call_(nullptr), respond_(std::move(respond)) {}
    void fail(std::string_view why);

    const InlineCall* inline_call_;  // until it is answered or taken over
    Respond respond_;
  };

  // If a handler throws, only its own call fails: it ends as internal, maybe executed, with the
  // exception's text as the reason. The same holds for a Before, but its call is not executed. If
  // the call has its result already, as in an After, the result stands and standard error gets the
  // text.

  /// A handler that returns its result …
  using Handler = std::function<CallResult(const CallContext&, ByteView request)>;
  /// … or passes it to `respond`, now or later …
  using LateHandler = std::function<void(const CallContext&, ByteView request, Respond respond)>;
  /// … or usually answers at once, and then avoids all other costs.
  using DirectHandler = std::function<void(const CallContext&, ByteView request, Asked& asked)>;
  /// Any of them.
  using AnyHandler = std::variant<Handler, LateHandler, DirectHandler>;
  /// Called before the handler. A result refuses the call.
  using Before = std::function<std::optional<CallResult>(const CallContext&)>;
  using After = std::function<void(const CallContext&, const CallResult&, Duration took)>;
  /// Gives a task to the pool. Returns false if its queue is full.
  using ToPool = std::function<bool(std::function<void()>)>;
  using Now = std::function<Instant()>;

  /// An empty `now` means the machine's clock. With an empty `to_pool`, calls for the pool fail.
  Dispatcher(Now now, ToPool to_pool);
  /// No handler or interceptor starts after this. It does not wait for those that run in the pool.
  ~Dispatcher();
  static CallResult malformed() {
    return failure(Code::invalid_argument, Executed::no, "the request is malformed");
  }
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;

  struct Placement {
    Where where = Where::reading_thread;
    Callers callers = Callers::all;
    OnceBy once_by = OnceBy::dispatcher;
    /// A connection that begins with this method is a replica's, and comes before busy clients.
    bool comes_first = false;
  };

  /// The server stub: it unmarshals the request, calls the handler, and marshals the answer. The
  /// handler has the form `handler(const CallContext&, const Request&) -> Answer`.
  template <typename Request, typename Answer, typename HandlerFunction>
  void serve(const Method<Request, Answer>& method, Placement placement, HandlerFunction handler) {
    add(method.id, method.name, method.safety, placement,
        Handler{[handler = std::move(handler)](const CallContext& context, ByteView bytes) {
          const auto request = wire::decode<Request>(bytes);
          if (!request) {
            return malformed();
          }
          return CallResult{.body = wire::encode(handler(context, *request))};
        }});
  }

  /// The server stub for a handler that answers later. The handler has the form
  /// `handler(const CallContext&, const Request&, std::function<void(const Answer&)>)`.
  template <typename Request, typename Answer, typename HandlerFunction>
  void serve_late(const Method<Request, Answer>& method, Placement placement,
                  HandlerFunction handler) {
    add(method.id, method.name, method.safety, placement,
        LateHandler{[handler = std::move(handler)](const CallContext& context, ByteView bytes,
                                                   Respond respond) {
          const auto request = wire::decode<Request>(bytes);
          if (!request) {
            respond(malformed());
            return;
          }
          handler(context, *request, [respond = std::move(respond)](const Answer& answer) {
            respond({.body = wire::encode(answer)});
          });
        }});
  }

  /// Adds a handler that takes and returns bytes. Throws std::invalid_argument, as serve() and
  /// serve_late() do, unless the method has a name and an unused ID below methods_max. With an
  /// empty handler, each call fails as `internal`.
  void add(std::uint16_t id, std::string_view name, Safety safety, Placement placement,
           AnyHandler handler);
  static constexpr std::uint16_t methods_max = 1'024;

  /// Gets the beginning of a one-way call that is still arriving, on the reading thread, from time
  /// to time.
  using OnArriving = std::function<void(const Caller& caller, ByteView body)>;
  /// Throws std::invalid_argument unless the method was added.
  void watch_arriving(std::uint16_t id, OnArriving on_arriving);
  /// Returns false if that method has no OnArriving.
  bool report_arriving(const Caller& caller, std::uint16_t method, ByteView body) const;

  /// Either may be empty. A call that runs already meets only `after`.
  void intercept(Before before, After after);

  void dispatch(const IncomingCall& call, const RespondTo& respond_to);
  bool comes_first(std::uint16_t method) const;

  struct Listed {
    std::uint16_t id;
    std::string name;
    Safety safety;
    const MethodCounts* counts;
  };
  std::vector<Listed> methods() const;

  /// Calls that were accepted and not answered yet.
  std::int64_t in_flight() const;
  /// Calls that were certainly not executed, and those of them that were too late.
  std::uint64_t refused() const;
  std::uint64_t expired() const;

 private:
  friend class RpcServer;

  /// The connection that waits for the callback which this thread runs, or null. A call that is
  /// answered inside dispatch() does not set it.
  static const ReturnPath* path_served_by_this_thread();

  const std::shared_ptr<Core> core_;
};

}  // namespace kv::rpc
