// Shows the requests and answers of `phase1_server 32000` and `phase2_server 32000` at a terminal.
//
//   19:49:05.876 request from 127.0.0.1:33616 over TCP: PUT colour
//   19:49:05.876 answer    to 127.0.0.1:33616 over TCP: OK
//
// The log's writing thread makes these lines from the log's lines, so a request does no further
// work. That thread never waits for the terminal. It leaves out the lines that a stopped terminal
// does not take, and those beyond the limits below. One line says that some are missing.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/core/mutex.h"
#include "common/core/time.h"
#include "common/os/process/descriptor.h"
#include "common/os/process/server_flags.h"

namespace kv::host {

/// The part that writes. Thread-safe.
class RequestScreen {
 public:
  /// The screen shows this many lines in a row, and under lasting load so many each second.
  static constexpr std::size_t burst_lines_max = 1000;
  static constexpr std::size_t lines_per_second = 10;

  /// `terminal` must be non-blocking.
  explicit RequestScreen(Descriptor terminal) : terminal_(std::move(terminal)) {}

  /// Shows the requests, answers and malformed requests among these whole lines of the log.
  void show_log_lines(Instant now, std::string_view lines);
  /// Shows whole lines as soon as the terminal takes them. It is for a few lines at the start.
  void show_text(std::string_view lines);

 private:
  void refill(Instant now) QUINTET_REQUIRES(mutex_);
  void add(std::string_view lines) QUINTET_REQUIRES(mutex_);
  bool flush() QUINTET_REQUIRES(mutex_);

  const Descriptor terminal_;
  Mutex mutex_;
  /// The rest of a line that the terminal has not taken, the notice of a gap, and the first text.
  std::string unsent_ QUINTET_GUARDED_BY(mutex_);
  std::size_t lines_left_ QUINTET_GUARDED_BY(mutex_) = burst_lines_max;
  Instant refilled_at_ QUINTET_GUARDED_BY(mutex_){};
  bool is_in_gap_ QUINTET_GUARDED_BY(mutex_) = false;
};

/// It does nothing unless the server has its port as an argument, standard output is a terminal,
/// and the log goes elsewhere.
class RequestDisplay {
 public:
  explicit RequestDisplay(const ServerFlags& flags);

  /// For Log::Options::on_lines. The function may outlive this object.
  std::function<void(std::string_view)> log_observer() const;

  /// Names the log. Call it after the `ready` line.
  void greet() const;

 private:
  std::shared_ptr<RequestScreen> screen_;  // null: it shows nothing
  std::string greeting_;
};

}  // namespace kv::host
