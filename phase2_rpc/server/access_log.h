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
//
// Under load, host::RequestBudget leaves calls out. If such a call fails or is slow, it gets both
// lines at its end, and the first one has `late=yes`.
#pragma once

#include <condition_variable>
#include <string>
#include <string_view>
#include <thread>

#include "common/core/level.h"
#include "common/core/mutex.h"
#include "common/os/log.h"
#include "phase2_rpc/server/dispatcher.h"

namespace kv::rpc {

/// Thread-safe. A thread of its own passes collected lines on in time, and ends gaps.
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
  void write(Level level, std::string_view fields) { write_aged(level, fields, {}); }

 private:
  static bool is_clients(const CallContext& context);
  bool admits(Instant arrived);
  void request(const CallContext& context);
  void answer(const CallContext& context, const CallResult& result, Duration took);
  void write_aged(Level level, std::string_view fields, Duration age);
  void flush_in_time();

  host::Log& log_;
  host::RequestBudget& budget_;
  Mutex mutex_;
  host::LogWriter writer_ QUINTET_GUARDED_BY(mutex_);
  std::condition_variable woken_;
  bool reviews_gap_ QUINTET_GUARDED_BY(mutex_) = false;  // during a gap that a call has begun
  bool closing_ QUINTET_GUARDED_BY(mutex_) = false;
  std::thread flusher_;
};

}  // namespace kv::rpc
