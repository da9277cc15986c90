// The log lines of one event loop: requests, answers, connections and invalid input.
//
//   event=request op=c7.12 from=127.0.0.1:4711 transport=tcp verb=put key=a bytes=64
//   event=answer op=c7.12 to=127.0.0.1:4711 transport=tcp verb=put result=ok us=3
//
// `op` is the client's ID. A request without one gets a name from the loop or a number from its
// connection. The log shows keys, quoted where needed. It never shows values or invalid bytes.
// The answer to a request that has failed ends with the reason: `why="the key is in doubt"`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/os/log.h"
#include "common/os/net/event_loop.h"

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

  /// Check this before you build anything for request() and answer().
  bool wants_requests() const { return writer_.wants(Level::info); }

  /// Reads the clock. The next lines use this time until the next call: each answer gets its own
  /// time, a request uses the last one.
  Instant read_clock();

  void request(const LoggedClient& client, std::uint64_t number, const Command& command);
  void answer(const LoggedClient& client, std::uint64_t number, const Command& command,
              const ReplyView& reply, Instant asked_at);
  void malformed(const LoggedClient& client, std::size_t bytes);
  void opened(const LoggedClient& client);
  void closed(const LoggedClient& client, std::string_view why);

  /// Writes any other line.
  void write(Level level, std::string_view fields);

  /// Passes all lines on. After the loop's thread has ended, any thread may call it.
  void flush() { writer_.flush(); }

 private:
  class LineWriter;
  LineWriter begin(Level level, std::size_t more_bytes);
  void end(Level level, const LineWriter& line);

  host::LogWriter writer_;
  Instant now_{};
  Duration wall_offset_{};                     // the wall clock minus the run clock
  Instant compare_again_at_ = Instant::min();  // we measure the offset once a millisecond
  std::string quoted_;                         // a buffer for a key or an ID
  host::Alarm flush_;
};

}  // namespace kv::sockets
