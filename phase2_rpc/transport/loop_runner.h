// Runs a loop, and keeps it awake while that is worthwhile (spin.h). Work on the loop can ask
// whether the loop was awake and waiting for it.
//
// If our side waits awake, the other side usually does too. Then it is better to send part of the
// work as soon as it is done: both sides work at the same time, and neither falls asleep. Only for
// files that include Asio.
#pragma once

#include <sys/resource.h>

#include <cstddef>
#include <utility>

#include <boost/asio/io_context.hpp>

#include "common/core/time.h"
#include "common/os/clock.h"
#include "phase2_rpc/transport/spin.h"

namespace kv::rpc {

/// While the other side waits, so many calls or answers are worth a write of their own. With fewer,
/// the write takes longer than the calls; with more, the other side waits needlessly.
inline constexpr std::size_t early_write_calls = 16;

/// Use it from the loop's thread. `Loop` has the members of Asio's io_context that run it.
template <typename Loop>
class BasicLoopRunner {
 public:
  /// `spin` is the longest time that the loop polls before it sleeps; see spin.h.
  BasicLoopRunner(Loop& loop, Duration spin) : loop_(loop), policy_(spin) {}
  BasicLoopRunner(const BasicLoopRunner&) = delete;
  BasicLoopRunner& operator=(const BasicLoopRunner&) = delete;

  /// Runs until the loop is stopped or out of work.
  void run() {
    if (policy_.longest() == Duration::zero()) {
      loop_.run();
      return;
    }
    while (run_one() > 0) {
    }
  }

  /// Waits for one event and handles it. Returns 0 if the loop was stopped.
  std::size_t run_one() {
    if (policy_.longest() == Duration::zero()) {
      return loop_.run_one();
    }
    if (const std::size_t ran = loop_.poll_one(); ran > 0 || loop_.stopped()) {
      return ran;
    }
    if (const std::size_t ran = spin_for_event(); ran > 0 || loop_.stopped()) {
      return ran;
    }
    return loop_.run_one();
  }

  /// More will probably come soon, since something came from the other side or was sent to it.
  /// After a spin that found nothing, the loop spins again only after this call. So timers alone
  /// keep no thread awake.
  void expect_more() { more_expected_ = true; }

  /// Whether the loop was idle and spinning when the current event came.
  bool waited_awake() const { return spinning_; }

 private:
  std::size_t spin_for_event() {
    const Instant begin = host::run_now();
    if (!more_expected_ || !policy_.should_spin(begin)) {
      return 0;
    }
    std::size_t ran = 0;
    Instant now = begin;
    spinning_ = true;
    do {
      ran = loop_.poll_one();
      now = host::run_now();
    } while (ran == 0 && !loop_.stopped() && now - begin < policy_.longest());
    spinning_ = false;
    if (const long lost = cores_lost(); lost != std::exchange(cores_lost_, lost)) {
      policy_.disturbed(now);
    } else if (ran > 0) {
      policy_.found();
    } else {
      policy_.missed(now);
    }
    more_expected_ = more_expected_ && ran > 0;
    return ran;
  }

  /// How often this thread lost its core.
  static long cores_lost() {
    rusage usage{};
    getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_nivcsw;
  }

  Loop& loop_;
  SpinPolicy policy_;
  bool more_expected_ = false;
  bool spinning_ = false;
  long cores_lost_ = 0;
};

class LoopRunner : public BasicLoopRunner<boost::asio::io_context> {
 public:
  using BasicLoopRunner::BasicLoopRunner;
};

}  // namespace kv::rpc
