#include "common/client/program/call_deadline.h"

#include <poll.h>

#include <algorithm>

#include "common/client/end_signal.h"
#include "common/os/clock.h"

namespace kv::client {

bool CallDeadline::has_passed() const {
  return host::run_now() >= at_;
}

bool CallDeadline::wait(int descriptor, short events, Instant until) {
  for (;;) {
    const Duration left = std::max(std::min(at_, until) - host::run_now(), Duration::zero());
    const timespec timeout = host::timespec_of(left);
    pollfd entries[] = {{.fd = descriptor, .events = events, .revents = 0},
                        {.fd = stop_, .events = POLLIN, .revents = 0}};
    ppoll(entries, 2, &timeout, nullptr);
    if (entries[1].revents != 0) {
      at_ = std::min(at_, host::run_now() + client::signal_grace);
      stop_ = -1;
    }
    if (entries[0].revents != 0 || left == Duration::zero()) {
      return entries[0].revents != 0;
    }
  }
}

}  // namespace kv::client
