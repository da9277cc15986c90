// A helper process that cleans up if this process dies suddenly, even by SIGKILL: it kills all
// children that it was told of with their process groups, and removes a leftover file.
//
// The kernel also kills children when their parent dies (PR_SET_PDEATHSIG), but a program may have
// cleared that, and it does not hold for the children's children.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>

#include "common/core/result.h"
#include "common/os/process/descriptor.h"

namespace kv::host {

/// A pidfd, which is readable once the process has ended. Closed if it failed.
Descriptor open_process(pid_t pid);

class ProcessGuard {
 public:
  /// Forks, so call it before any thread starts. `leftover` is the path of the file that the guard
  /// removes if this process dies first. The guard keeps the descriptors that are open now.
  static Result<std::unique_ptr<ProcessGuard>> start(const std::string& leftover = {});

  ProcessGuard(const ProcessGuard&) = delete;
  ProcessGuard& operator=(const ProcessGuard&) = delete;
  ~ProcessGuard();  // releases the guard, which then does nothing, and waits for its end

  /// From now on, the process and the process group with this number must end with this process.
  void watch(pid_t pid);
  /// That process has ended; its number may be reused.
  void forget(pid_t pid);
  /// One child may call this between fork and exec. The guard then watches the child, and also
  /// kills its descendants in other process groups, including the group of the guarded process. It
  /// spares a descendant that has begun a session, as a daemon does. Finding them needs /proc.
  void watch_own_descendants();

  /// The guard's own process, which is a child of this process.
  pid_t pid() const { return pid_; }

 private:
  struct Word {
    enum class Kind : int { watch, forget, watch_descendants, release } kind;
    pid_t pid;
  };

  ProcessGuard(pid_t pid, Descriptor words);
  void say(Word::Kind kind, pid_t pid);
  [[noreturn]] static void stand_guard(int words, const std::string& leftover);

  pid_t pid_;
  Descriptor words_;  // a socket; if it closes without a release, the guard cleans up
};

}  // namespace kv::host
