// One replica as a child process. It can be started, stopped, killed, paused and restarted; it is
// ready when its standard output says `ready`. It always ends with this process.
//
// The processes that it starts are paused and killed with it, unless they leave its process group.
#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/os/net/event_loop.h"
#include "common/os/process/descriptor.h"
#include "common/os/process/process_guard.h"

namespace kv::cluster {

class ReplicaProcess {
 public:
  enum class State : std::uint8_t { down, starting, ready, paused, stopping };

  struct Launch {
    std::string program;
    std::vector<std::string> arguments;
    std::string error_file;                  // standard error is appended to it
    int input = -1;                          // a descriptor for standard input; -1: there is none
    std::vector<std::string> environment{};  // NAME=VALUE, before those of this process
  };

  /// How a process ended, for people: "signal 9", "exit status 1".
  struct End {
    bool was_ready = false;
    bool was_asked = false;  // by stop() or kill()
    int exit_status = -1;    // -1: a signal
    std::string how;
    std::string last_words;  // the last line on its standard error, without a stack trace
  };

  struct Events {
    std::function<void()> ready;
    std::function<void(const End&)> ended;
    /// If set, it gets all standard output, and the process counts as ready from its start.
    std::function<void(std::string_view bytes)> output{};
  };

  ReplicaProcess(host::EventLoop& loop, host::ProcessGuard& guard, Events events);
  ReplicaProcess(const ReplicaProcess&) = delete;
  ReplicaProcess& operator=(const ReplicaProcess&) = delete;
  ~ReplicaProcess();  // kills it

  /// Only while it is down.
  Result<> start(const Launch& launch);

  // These return false and do nothing if the replica is not in the right state:
  bool stop();  // SIGTERM; a paused process is continued first
  bool kill();  // SIGKILL
  bool pause();
  bool resume();
  bool reopen_log();  // SIGHUP

  State state() const { return state_; }
  bool is_ending() const { return state_ == State::down || state_ == State::stopping; }
  pid_t pid() const { return pid_; }
  /// The addresses in its ready line: {"tcp", "127.0.0.1:17001"}, ….
  const std::map<std::string, std::string, std::less<>>& addresses() const { return addresses_; }

 private:
  void on_output();
  void on_line(std::string_view line);
  void on_exit();
  void end_at_once();
  bool signal(int number);
  bool signal_group(int number);
  std::string last_words() const;

  host::EventLoop& loop_;
  host::ProcessGuard& guard_;
  Events events_;
  State state_ = State::down;
  bool was_ready_ = false;
  bool was_asked_ = false;
  pid_t pid_ = 0;
  host::Descriptor process_;  // a pidfd
  host::Descriptor output_;
  host::EventPointer process_event_;
  host::EventPointer output_event_;
  std::string line_;
  std::string error_file_;
  off_t error_begin_ = 0;  // where the errors of the current process begin
  std::map<std::string, std::string, std::less<>> addresses_;
};

std::string_view name_of(ReplicaProcess::State state);

}  // namespace kv::cluster
