// Keeps signals away from threads that are not meant to handle them.
#pragma once

#include <pthread.h>

#include <csignal>
#include <initializer_list>

namespace kv::host {

/// While it exists, the calling thread blocks signals. A thread that starts meanwhile inherits
/// that for good. The signals of a crash stay open: otherwise no handler could report it.
class BlockedSignals {
 public:
  BlockedSignals() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int crash : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS}) {
      sigdelset(&blocked, crash);
    }
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;
  ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

 private:
  sigset_t before_{};
};

}  // namespace kv::host
