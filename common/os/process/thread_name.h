// Thread names, as `top -H`, `perf` and debuggers show them.
#pragma once

#include <pthread.h>

namespace kv::host {

/// Names the calling thread; at most 15 bytes.
inline void name_this_thread(const char* name) {
  ::pthread_setname_np(::pthread_self(), name);  // works without a name too
}

}  // namespace kv::host
