// Ctrl-C and SIGTERM end a run and not the process, so that its results are printed.
#pragma once

#include <chrono>
#include <csignal>

#include "common/core/time.h"

namespace kv::sim {

/// Notes these signals as long as it exists. Only for runs that look for them, on one thread. A
/// signal may interrupt a call that waits, such as poll().
class Interrupts {
 public:
  Interrupts();
  Interrupts(const Interrupts&) = delete;
  Interrupts& operator=(const Interrupts&) = delete;
  ~Interrupts();

  /// Whether one has come since the last call.
  bool came() const;

 private:
  struct sigaction interrupt_before_{};
  struct sigaction terminate_before_{};
};

/// How long a program may take to print its results after a signal.
inline constexpr Duration results_timeout = std::chrono::seconds{3};

/// For main(). From now on these signals end the program at once, also if it inherited them as
/// ignored or blocked. If an Interrupts notes one, the signal ends it after results_timeout.
void end_program_at_signals();

/// Adds to results_timeout, for a run that first waits so long for its answers.
void allow_after_interrupt(Duration time);

}  // namespace kv::sim
