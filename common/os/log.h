// The log: one event per line, in logfmt, through a bounded asynchronous queue.
//
//   2026-11-20T12:00:00.123456Z info phase=1 node=1 event=request op=c7.12 from=127.0.0.1:4711
//
// Each thread has its own LogWriter, which passes lines on in batches. So a line costs neither a
// lock nor a thread switch. One thread writes the batches, through spdlog's asynchronous logger. No
// thread waits for the log: if the disk is too slow or fails, lines are dropped and counted. Lines
// written and lines dropped add up to all lines. When there is buffer space again, and at the
// latest at close(), a line `event=dropped_lines count=N` reports the loss. If the file can't be
// written, each batch tries again, and standard error reports it at most once a minute.
//
// At level debug all writers share one batch, under a lock. Then the file has the lines in the
// order of their times, so an effect never stands before its cause.
#pragma once

#include <cstdint>
#include <ctime>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "common/core/level.h"
#include "common/core/result.h"
#include "common/core/time.h"

namespace kv::host {

class RequestBudget;

/// Formats UTC with microseconds: `2026-11-20T12:00:00.123456Z`. It formats the date once a second.
class TimeStamp {
 public:
  static constexpr std::size_t bytes = 27;
  /// Valid until the next call.
  std::string_view of(WallTime time);

 private:
  void renew(std::time_t second);

  WallTime time_ = WallTime::min();
  std::time_t second_ = -1;
  char text_[28] = "0000-00-00T00:00:00.000000Z";
};

/// One log file of one process. Writers of several threads may use it at once.
class Log {
 public:
  struct Options {
    std::string path;     // "-" is standard error; missing folders are created; lines are appended
    std::string context;  // fields for every line, in logfmt: "phase=1 node=2"
    Level level = Level::info;
    bool for_owner_alone = false;  // only the owner can read a new file, since it has values
    std::size_t pending_bytes_max = std::size_t{16} * 1024 * 1024;
    Duration close_timeout = std::chrono::seconds{2};
    /// At level debug, for a person who follows single operations: replicas leave idle traffic out,
    /// and under load the log takes only a sample (LogSample).
    bool steps = false;
    /// Gets each batch of whole lines after the file, on the writing thread. It must never wait.
    std::function<void(std::string_view lines)> on_lines{};
    /// Only the owner and the group may use the file, since it has keys. A file that exists already
    /// loses the access of others; if that fails, standard error has the reason.
    bool hidden_from_others = false;
    /// For servers: the file can't fill its volume (LogLimit), and a deleted file is replaced.
    bool has_size_limit = false;
    /// For a client, which has one thread that logs and never calls reopen(). That thread writes to
    /// a file itself and waits for it. A pipe, socket or terminal still gets lines by the queue.
    bool writes_at_once = false;
  };

  /// How many batches may wait, whatever their size.
  static constexpr std::size_t pending_batches_max = 2048;

  /// It fails if the file can't be opened.
  static Result<std::unique_ptr<Log>> open(const Options& options);

  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;
  ~Log();  // as close()

  /// Waits until all lines are in the file. Writers must have flushed, and must not write any more.
  /// If the path is a pipe and its reader takes nothing for `close_timeout`, the rest is dropped
  /// and standard error says how many lines.
  void close();

  /// Continues in a new file at the same path, after the old one was renamed. If that fails, it
  /// continues in the old file, and standard error has the reason too. Any thread, before close().
  Result<> reopen();

  bool wants(Level level) const { return level >= options_.level; }

  /// Whether heartbeats are worth their lines while no client waits for them.
  bool wants_idle_traffic() const { return wants(Level::debug) && !options_.steps; }

  /// The classes that log a server's requests ask it. At level debug it admits all.
  RequestBudget& request_budget() { return *request_budget_; }

  /// Lines dropped since the start.
  std::uint64_t lines_dropped() const;

  /// Bytes in the queue.
  std::size_t bytes_pending() const;

 private:
  friend class LogWriter;
  struct Sink;
  struct Queue;
  class SharedBatch;
  Log(Options options, std::shared_ptr<Sink> sink);

  /// `batch` has space for a BatchHead, which is filled in here, and then whole lines. Never waits.
  void hand_over(char* batch, std::size_t bytes, std::uint64_t lines);

  Options options_;
  std::shared_ptr<Sink> sink_;
  std::unique_ptr<Queue> queue_;         // null after close()
  std::unique_ptr<SharedBatch> shared_;  // null above level debug
  const std::unique_ptr<RequestBudget> request_budget_;
};

/// Writes the log lines of one thread. Must not outlive its Log.
class LogWriter {
 public:
  explicit LogWriter(Log& log);
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;
  ~LogWriter();  // flushes

  bool wants(Level level) const { return log_.wants(level); }
  bool wants_idle_traffic() const { return log_.wants_idle_traffic(); }

  /// Adds a line if the log wants its level. `fields` are in logfmt. A line of level error is
  /// passed on at once, others when the batch is full or at flush(). The line's time is `age` ago,
  /// except at level debug.
  void write(Level level, std::string_view fields, Duration age = {});

  /// Passes the collected lines on. Call it within flush_interval after holds_lines() became true.
  /// A busy loop uses a timer instead of every turn, since each call may wake the writing thread.
  void flush();
  bool holds_lines() const { return lines_ > 0; }

  static constexpr std::size_t batch_bytes = std::size_t{32} * 1024;
  /// Each batch costs two thread switches. So a log with a large queue takes longer batches.
  static constexpr std::size_t batch_bytes_max = 4 * batch_bytes;
  static constexpr Duration flush_interval = std::chrono::milliseconds{20};

 private:
  Log& log_;
  const std::size_t full_bytes_;  // of a batch
  TimeStamp stamp_;
  std::string after_time_[4];  // for each level: " info phase=1 node=2 "
  std::string batch_;          // a BatchHead, then lines
  std::uint64_t lines_ = 0;
};

}  // namespace kv::host
