// A helper process that cleans up if this process dies suddenly, even by SIGKILL: it kills all
// children that it was told of with their process groups, and removes a leftover file.
//
// The kernel also kills children when their parent dies (PR_SET_PDEATHSIG), but a program may have
// cleared that. And only the guard can remove the control socket.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>

#include "common/core/result.h"
#include "common/os/process/descriptor.h"

namespace kv::cluster {

/// A pidfd, which is readable once the process has ended. Closed if it failed.
host::Descriptor open_process(pid_t pid);

class ProcessGuard {
 public:
  /// Forks, so call it before any thread starts. `leftover` is the path of the file that the guard
  /// removes if this process dies first.
  static Result<std::unique_ptr<ProcessGuard>> start(const std::string& leftover);

  ProcessGuard(const ProcessGuard&) = delete;
  ProcessGuard& operator=(const ProcessGuard&) = delete;
  ~ProcessGuard();  // releases the guard, which then does nothing, and waits for its end

  /// From now on, `pid` must end with this process.
  void watch(pid_t pid);
  /// That process has ended; its number may be reused.
  void forget(pid_t pid);

 private:
  struct Word {
    enum class Kind : int { watch, forget, release } kind;
    pid_t pid;
  };

  ProcessGuard(pid_t pid, host::Descriptor words);
  void say(Word::Kind kind, pid_t pid);
  [[noreturn]] static void stand_guard(int words, const std::string& leftover);

  pid_t pid_;
  host::Descriptor words_;  // a pipe; if it closes without a release, the guard cleans up
};

}  // namespace kv::cluster
