#include "server/store/memory_guard.h"

#include <utility>

#include "common/kv/items/budget.h"
#include "common/os/clock.h"
#include "common/replica/members/cluster_clock.h"
#include "common/store/table/value_memory.h"
#include "common/wire/logfmt.h"

namespace kv::host {

std::unique_ptr<MemoryGuard> MemoryGuard::for_process(Of kind, std::uint64_t memory_max, Log& log) {
  if (!is_memory_guarded()) {
    return nullptr;
  }
  commands::Budget::memory = {.has_space_for = has_memory_for, .is_replica = kind == Of::replica};
  if (kind != Of::cache) {  // moving values costs a cache more than evicting does
    values_lack_memory = was_memory_short;
  }
  return std::make_unique<MemoryGuard>(memory_max, [] { return spare_memory() == 0; }, log);
}

MemoryGuard::MemoryGuard(std::uint64_t memory_max, std::function<bool()> is_short, Log& log)
    : memory_max_(memory_max), is_short_(std::move(is_short)), log_(log), limit_(memory_max) {}

/// The size alone would not do: a store that stays full replaces its values by others, which may
/// need more pages. The time alone would let a cache evict too much.
std::uint64_t MemoryGuard::measure_if_due(std::uint64_t used_bytes) {
  const Instant now = run_now();
  if (used_bytes / step_bytes == measured_bytes_ / step_bytes && now < due_.load()) {
    return limit_;
  }
  const MutexLock lock{mutex_};
  const bool is_short = is_short_();
  limit_ = is_short ? ClockReport::limit_in_shortage : memory_max_;
  measured_bytes_ = used_bytes;
  due_ = now + pause;
  short_at_ = is_short ? now : short_at_;
  if (is_short && !is_in_shortage_.exchange(true)) {
    wire::LogFields line;
    line.add(wire::Event::memory_short).add("store_bytes", used_bytes);
    line.add("why", why_memory_is_short);
    LogWriter{log_}.write(Level::warn, line.text());
  } else if (now - short_at_ >= shortage_ends_after && is_in_shortage_.exchange(false)) {
    LogWriter{log_}.write(Level::warn, wire::event_field(wire::Event::memory_spare));
  }
  return limit_;
}

}  // namespace kv::host
