// Decides whether and when to retry a call. A retry must be safe, follows a random pause that
// grows, and draws on a budget that grows with the calls. So retries add little load.
#pragma once

#include <algorithm>

#include "common/core/bounded_time.h"
#include "common/core/random.h"
#include "common/core/time.h"
#include "phase2_rpc/code.h"
#include "phase2_rpc/method.h"

namespace kv::rpc {

/// Whether the same call may be sent again after `result`. `is_remembered` means that the call has
/// an origin, and that the client can tell whether a server remembers it.
inline bool may_retry(const CallResult& result, Safety safety, bool is_remembered) {
  if (result.code != Code::unavailable && result.code != Code::resource_exhausted) {
    return false;
  }
  return result.executed == Executed::no || safety == Safety::idempotent ||
         (safety == Safety::once && is_remembered);
}

/// Each call adds a tenth of a retry; each retry takes one.
class RetryBudget {
 public:
  static constexpr double share = 0.1;
  static constexpr double most = 100;

  void called() { left_ = std::min(most, left_ + share); }
  bool take() {
    if (left_ < 1) {
      return false;
    }
    left_ -= 1;
    return true;
  }

 private:
  double left_ = 10;
};

/// Pauses that double. Each is drawn between half of its value and the full value.
class BackOff {
 public:
  struct Options {
    Duration first = std::chrono::milliseconds{5};
    Duration longest = std::chrono::seconds{1};
  };

  explicit BackOff(const Options& options) : options_(options), next_(options.first) {}

  Duration next(Random& random) {
    next_ = bounded(next_);
    const Duration wait = random.between(next_ / 2, next_);
    next_ = std::min(next_ * 2, options_.longest);
    return wait;
  }
  void reset() { next_ = options_.first; }

 private:
  Options options_;
  Duration next_;
};

}  // namespace kv::rpc
