// Where a Log's lines go: a file, a pipe, a socket or a terminal. Each line arrives whole or not at
// all, also if other processes write there too. Use it from one thread, except where noted.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/log_limit.h"
#include "common/os/process/descriptor.h"

namespace kv::host {

class LogFile {
 public:
  /// Asked before and while a pipe, socket or terminal is written: whether to stop. It is told
  /// whether there is buffer space now, and whether a line has begun.
  using GivesUp = std::function<bool(bool is_writable, bool within_line)>;

  /// How long a process that does not write may keep the others from writing, as after SIGSTOP.
  static constexpr Duration turn_timeout = std::chrono::seconds{1};

  /// For use(), from any thread. "-" is standard error, which needs no open descriptor. Creates
  /// missing folders. Log::Options describes the two switches.
  static Result<Descriptor> open(const std::string& path, bool for_owner_alone,
                                 bool hidden_from_others);
  /// Continues in the file that open() has returned for `path`.
  void use(Descriptor file, const std::string& path);

  /// Returns how many bytes of `lines` were written. If that is less than all, `why` has the
  /// reason. A line that a full disk cut is taken back.
  std::size_t write(std::string_view lines, const GivesUp& gives_up, const char*& why);

  /// Whether it is a pipe, a socket or a terminal, so that a write can wait for another program.
  bool has_reader() const { return has_reader_; }

  /// Empty unless it is a file on a disk.
  std::optional<LogLimit::Space> space() const;
  /// Both are false unless open() has opened a file on a disk.
  bool is_deleted() const;
  bool is_renamed(const std::string& path) const;

  /// When bytes were last written. Any thread.
  Instant last_progress() const { return last_progress_; }

  /// Since when the system has held a write for a reader; `never` if it holds none. Any thread.
  Instant held_since() const { return held_since_; }

 private:
  std::size_t write_to_disk(std::string_view lines, const char*& why);
  std::size_t write_in_chunks(std::string_view lines, const GivesUp& gives_up, const char*& why);
  bool take_turn(const GivesUp& gives_up, bool within_line);
  bool lock(short type) const;

  Descriptor opened_;  // closed for standard error and output
  int number_ = -1;
  bool on_disk_ = false;
  bool has_reader_ = false;    // a pipe, a socket or a terminal
  bool torn_ = false;          // the last line is incomplete
  Instant locked_out_{never};  // since then there is buffer space, but another process has the turn
  std::atomic<Instant> last_progress_{};
  std::atomic<Instant> held_since_{never};
};

}  // namespace kv::host
