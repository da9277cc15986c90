// The command that `quintet lock` runs. It dies when this process dies.
//
// Without a terminal it gets a process group of its own, so that signals reach its children too.
// With one it stays in this group: otherwise it could not read from the terminal.
#pragma once

#include <sys/types.h>

#include <csignal>
#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/core/time.h"

namespace kv::tools {

/// Only for a process with one thread. That blocks SIGINT, SIGTERM and SIGHUP from start() on, and
/// wait() passes them on.
class ChildCommand {
 public:
  /// If the program can't be executed, the child says so and ends with 127 or 126, as in a shell.
  Result<> start(std::vector<std::string> words);
  /// Its exit status, or 128 + the signal that ended it. Nothing if it still runs at `until`.
  std::optional<int> wait(Instant until);
  /// Also after its end, for the rest of its group.
  void send(int signal) const;

 private:
  [[noreturn]] void become(std::vector<std::string>& words, pid_t parent) const;

  sigset_t signals_{};
  pid_t pid_ = 0;
  bool has_group_ = false;
  std::optional<int> status_;
};

}  // namespace kv::tools
