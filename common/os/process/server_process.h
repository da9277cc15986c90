// What every server process needs before it serves: signals, enough descriptors, a seed. Then it
// announces its start.
#pragma once

#include <csignal>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/core/result.h"

namespace kv::host {

/// Whether the process was started with this signal ignored, as nohup does with SIGHUP.
bool is_ignored(int signal);

/// Whether the process has a terminal. Then SIGHUP means that the terminal is gone; otherwise it
/// means that the log was renamed.
bool has_terminal();

/// What `--reload` sends. Unlike SIGHUP, it never ends a process, and no terminal sends it.
inline constexpr int reload_signal = SIGURG;

/// Blocks SIGTERM, SIGINT and SIGHUP in this thread and all that it starts, so that wait() receives
/// them. SIGHUP stays ignored if it was. Create this before the first thread. SIGPIPE is off:
/// write() reports closed connections.
class EndSignals {
 public:
  EndSignals() : EndSignals(false) {}
  /// `reloads`: reload_signal and an ignored SIGHUP are received too, and never end the process. So
  /// a server at a terminal or under nohup can reload.
  explicit EndSignals(bool reloads);
  EndSignals(const EndSignals&) = delete;
  EndSignals& operator=(const EndSignals&) = delete;

  /// Waits until the process should end, and returns the signal. Calls `reopen_log` each time that
  /// a new log file is needed.
  int wait(const std::function<void()>& reopen_log) const;

  /// Whether this signal of set() asks the process to end.
  bool ends(int signal) const { return signal == SIGHUP ? hangup_ends_ : signal != reload_signal; }

  /// For a signalfd, instead of wait().
  const sigset_t& set() const { return signals_; }

 private:
  sigset_t signals_{};
  bool hangup_ends_;
};

/// Opens closed standard descriptors on /dev/null. Otherwise the first socket or the log would get
/// their numbers, and receive what is printed.
void open_standard_descriptors();

/// The same for a program whose output is its result: printing there still fails.
void reserve_standard_descriptors();

/// Call it first in a server's main(). It opens the standard descriptors, raises the limit of
/// descriptors, and makes a lack of resources end the process with 1 and one line.
void prepare_server_process(const std::string& program);

/// Raises the soft limit for descriptors to the hard limit, since every client needs one.
void raise_descriptor_limit();

/// `given`, or a random seed if there is none.
std::uint64_t seed_or_drawn(const std::optional<std::uint64_t>& given);

/// Whether a unit of `Type=notify` has started this process.
bool systemd_waits();

/// Tells systemd, if it waits, that the start has succeeded. `systemctl status` shows `status`,
/// which is one line. A failure only prints a warning.
void notify_systemd(const std::string& status);

/// Prints a server's `ready` line, and then notifies systemd. It fails as print_now() does.
Result<> announce_ready(const std::string& line);

}  // namespace kv::host
