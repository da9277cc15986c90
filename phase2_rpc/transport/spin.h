// Decides whether a thread should spin, that is, poll for the next event for a while before it
// sleeps. The policy learns from earlier spins.
//
// Where idle cores go to sleep (virtual machines, laptops), waking a thread costs more than many
// calls. A spinning thread is awake when its event comes. But spinning takes processor time, also
// from other threads on the same core. So the policy pauses after a spin that found nothing, twice
// as long each time, and longer if another thread took the core meanwhile.
#pragma once

#include <algorithm>

#include "common/core/bounded_time.h"
#include "common/core/time.h"

namespace kv::rpc {

class SpinPolicy {
 public:
  /// Longer than a sleeping core needs to wake up and answer a call. Otherwise two sides that both
  /// slept once would always sleep.
  static constexpr Duration spin_default = std::chrono::microseconds{100};
  /// The longest pause. Where spinning never helps, it takes a thousandth of the thread's time.
  static constexpr Duration pause_max = std::chrono::milliseconds{100};

  /// A spin lasts at most `longest`. With zero, the thread never spins.
  explicit SpinPolicy(Duration longest) : longest_(bounded(longest)) {}

  Duration longest() const { return longest_; }

  /// Whether to spin now, before sleeping.
  bool should_spin(Instant now) const {
    return longest_ > Duration::zero() && now >= paused_until_;
  }

  void found() {
    pause_ /= 2;
    if (pause_ < longest_) {
      pause_ = Duration::zero();
    }
  }
  void missed(Instant now) { pause_for(now, std::max(pause_ * 2, longest_)); }
  /// Another thread took the core during the spin. That counts even if the spin found an event.
  void disturbed(Instant now) { pause_for(now, std::max(pause_ * 4, longest_ * 4)); }

 private:
  void pause_for(Instant now, Duration pause) {
    pause_ = std::min(pause, pause_max);
    paused_until_ = now + pause_;
  }

  const Duration longest_;
  Duration pause_{};  // the last pause, reduced by successes since then
  Instant paused_until_{};
};

}  // namespace kv::rpc
