// The log lines of one event loop: requests, answers, connections and invalid input.
//
//   event=request op=c7.12 from=127.0.0.1:4711 transport=tcp verb=put key=a bytes=64
//   event=answer op=c7.12 to=127.0.0.1:4711 transport=tcp verb=put result=ok us=3
//
// `op` is the client's ID. A request without one gets a name from the loop or a number from its
// connection. The log shows keys, quoted where needed. It never shows values or invalid bytes.
// The answer to a request that has failed ends with the reason: `why="the key is in doubt"`.
//
// Under load, host::RequestBudget leaves requests out. If such a request fails or is slow, it gets
// both lines at its end, and the first one has `late=yes`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/os/log.h"
#include "common/os/net/event_loop.h"
#include "common/os/request_budget.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {

/// A client as the log shows it.
struct LoggedClient {
  std::string_view address;    // 127.0.0.1:4711
  std::string_view transport;  // tcp or udp
  std::uint64_t connection = 0;
};

class RequestLog {
 public:
  RequestLog(host::EventLoop& loop, host::Log& log);

  /// Whether the log's level has requests at all.
  bool wants_requests() const { return writer_.wants(Level::info); }

  /// Call it when some requests have arrived together. Returns their time, for the answers.
  Instant begin_requests() { return wants_requests() ? decide(logs_requests_) : Instant{}; }
  /// Whether those requests are logged. If so, call request() for each, otherwise skip().
  bool logs_requests() const { return logs_requests_; }
  void request(const LoggedClient& client, std::uint64_t number, const Command& command);
  void skip(std::size_t requests) { budget_.skip(requests); }

  /// Whether to call answer(). Ask once for a request. One that was skipped, and has succeeded at
  /// once, need not ask.
  bool admits_answer(Status status, Instant asked_at) {
    return wants_requests() && (budget_.logs(asked_at) || admits_notable(status, asked_at));
  }
  void answer(const LoggedClient& client, std::uint64_t number, const Command& command,
              const ReplyView& reply, Instant asked_at);
  void malformed(const LoggedClient& client, std::size_t bytes);
  void opened(const LoggedClient& client);
  void closed(const LoggedClient& client, std::string_view why);

  /// Writes any other line.
  void write(Level level, std::string_view fields);

  /// Passes all lines on. After the loop's thread has ended, any thread may call it.
  void flush() { writer_.flush(); }
  /// Ends a gap in the log if the load has fallen, or if the server stops.
  void review_gap(bool is_stopping);

 private:
  Instant decide(bool& logs);
  bool admits_notable(Status status, Instant asked_at) {
    const Instant now = loop_.turn_time();
    return budget_.admits_answer(status >= Status::bad_request, now - asked_at, now);
  }
  wire::LogFields& begin(wire::Event event);
  wire::LogFields& request_line(const LoggedClient& client, std::uint64_t number,
                                const Command& command);
  std::string_view op_of(const LoggedClient& client, std::uint64_t number, const Command& command);

  host::EventLoop& loop_;
  host::RequestBudget& budget_;
  bool logs_requests_ = false;
  host::LogWriter writer_;
  wire::LogFields line_;  // these two are buffers
  std::string op_;
  host::Alarm flush_;
  host::Alarm review_;  // armed during a gap that this loop has begun
};

}  // namespace kv::sockets
