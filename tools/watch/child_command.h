// The command that `quintet lock` runs, with the processes that it starts in its process group.
//
// Without a terminal it gets a new group, so that one signal reaches all of them. With a terminal
// it stays in this group, as under flock: it reads from the terminal, shares that with the rest of
// a pipeline, and stops with it. Then /proc tells which members descend from the command. Further
// groups count too, such as those of timeout. Only a daemon, which begins a session, does not.
//
// The command gets the descriptors, ignored signals and signal mask that this program got. If this
// process dies, a guard kills the command and its processes.
#pragma once

#include <sys/types.h>

#include <csignal>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/process/process_guard.h"

namespace kv::tools {

/// Only for a process with one thread. Create it before the process opens a descriptor. It blocks
/// the signals that wait() passes on: SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2, except
/// those that are ignored.
class ChildCommand {
 public:
  ChildCommand();

  /// Call it before start(), and before the process opens a connection, which the guard would keep.
  Result<> start_guard();

  /// Before start(): whether one of those signals has come.
  bool has_signal() const;
  /// Lets that signal end this process. So does a Ctrl-C that has ended the command: a shell stops
  /// its script only then. Otherwise it returns.
  void end_by_signal() const;

  /// If the program can't be executed, the child says so and ends with 127 or 126, as in a shell.
  Result<> start(std::vector<std::string> words);
  /// The command's exit status, or 128 + the signal that ended it. Nothing if it or one of its
  /// processes still runs at `until`.
  std::optional<int> wait(Instant until);
  /// To the command and its processes, also after its end.
  void send(int signal) const;

 private:
  [[noreturn]] void become(std::vector<std::string>& words, pid_t parent) const;
  bool reap();
  bool has_ended();
  void forget_empty_groups();
  std::map<pid_t, pid_t> members() const;
  std::set<pid_t> targets() const;

  std::unique_ptr<host::ProcessGuard> guard_;
  sigset_t signals_{};
  std::vector<int> descriptors_;  // inherited; sorted
  std::vector<pid_t> strangers_;  // children from before this program's exec
  pid_t pid_ = 0;
  pid_t group_ = 0;
  pid_t survivor_ = 0;  // a member that has outlived the command
  bool has_group_ = false;
  bool has_seen_ctrl_c_ = false;
  bool has_ended_ = false;
  std::optional<int> status_;
};

}  // namespace kv::tools
