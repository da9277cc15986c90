// How a client ends on a signal. All its waits watch a descriptor, `stop`, which then becomes
// readable and stays so. -1 stands for a client that never ends this way.
#pragma once

#include <poll.h>

#include "common/core/time.h"

namespace kv::client {

/// After the signal an operation gets this long, so that a working server's answer is still shown.
inline constexpr Duration signal_grace = std::chrono::milliseconds{200};

inline bool is_signalled(int stop) {
  pollfd entry{.fd = stop, .events = POLLIN, .revents = 0};
  return stop >= 0 && poll(&entry, 1, 0) > 0;
}

}  // namespace kv::client
