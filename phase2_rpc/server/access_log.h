// The log lines for RPC requests and answers, in the format of the front door.
//
//   event=request op=c7.12 from=127.0.0.1:4711 transport=rpc method=kv.put verb=put key=a bytes=67
//     thread=rpc-1
//   event=work op=c7.12 thread=worker-2 queued_us=12
//   event=answer op=c7.12 to=127.0.0.1:4711 transport=rpc method=kv.put verb=put result=ok us=31
//     thread=worker-2
//
// `op` is the client's ID; a call without one gets its connection and number. Calls between
// replicas are not logged here, since replicas log their own messages. The answer to a call that
// has failed ends with the reason, `why`.
#pragma once

#include <array>
#include <condition_variable>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "common/core/level.h"
#include "common/core/mutex.h"
#include "common/os/log.h"
#include "phase2_rpc/server/dispatcher.h"

namespace kv::rpc {

/// Thread-safe. A thread of its own passes collected lines on in time.
class AccessLog {
 public:
  /// `log` must outlive this, and this the dispatchers that it is attached to.
  explicit AccessLog(host::Log& log);
  AccessLog(const AccessLog&) = delete;
  AccessLog& operator=(const AccessLog&) = delete;
  ~AccessLog();

  /// Logs the dispatcher's calls from now on, if the log wants them.
  void attach(Dispatcher& dispatcher);

  /// At level debug, for a handler that begins to run, within a host::OperationScope: it names the
  /// scope. In the pool it logs the line `work`.
  void begin_handler(const CallContext& context, Where where);

  /// Any other line.
  void write(Level level, std::string_view fields);

 private:
  /// There are several, so threads rarely wait for the same lock.
  struct alignas(64) Pen {
    explicit Pen(host::Log& log) : writer(log) {}

    Mutex mutex;
    host::LogWriter writer QUINTET_GUARDED_BY(mutex);
    std::string line QUINTET_GUARDED_BY(mutex);
  };
  static constexpr std::size_t pen_count = 16;

  static bool is_clients(const CallContext& context);
  Pen& my_pen();
  void request(const CallContext& context);
  void answer(const CallContext& context, const CallResult& result, Duration took);
  void end_line(Pen& pen, Level level) QUINTET_REQUIRES(pen.mutex);
  void flush_in_time();

  host::Log& log_;
  std::array<std::unique_ptr<Pen>, pen_count> pens_;
  Mutex mutex_;  // for the wait in flush_in_time()
  std::condition_variable woken_;
  std::atomic<bool> lines_wait_{false};
  bool closing_ QUINTET_GUARDED_BY(mutex_) = false;
  std::thread flusher_;
};

}  // namespace kv::rpc
