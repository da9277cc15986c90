#include "common/os/process/descriptor.h"

#include <sys/resource.h>

#include <algorithm>
#include <limits>

namespace kv::host {
namespace {

constexpr int reserve_min = 4;
constexpr int reserve_max = 32;
constexpr int used_from_the_start = 32;  // approximately

int reserve(int end) {
  return std::clamp((end - used_from_the_start) / 2, reserve_min, reserve_max);
}

}  // namespace

int descriptors_end() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<int>(std::min<rlim_t>(limit.rlim_cur, std::numeric_limits<int>::max()));
}

bool is_for_clients(int descriptor) {
  const int end = descriptors_end();
  return descriptor < end - reserve(end);
}

bool is_for_peers(int descriptor) {
  const int end = descriptors_end();
  return descriptor < end - reserve(end) / 2;
}

}  // namespace kv::host
