#include "common/replica/loop/ailments/slow_disks.h"

#include <algorithm>
#include <utility>

namespace kv::host {
namespace {

constexpr Duration sync_look_interval = SlowDisks::fast_sync_max / 2;
/// An unchanged disk delay is announced again after this time, because messages get lost and roles
/// restart.
constexpr Duration delay_repeats_after = std::chrono::milliseconds{500};
/// After a slow sync, the disk still counts as slow for this many times the sync's duration. So the
/// timeouts stay raised long enough for an election to finish.
constexpr int slow_sync_memory_factor = 6;

}  // namespace

void SlowDisks::look(Instant now, std::uint64_t progress, bool records_wait) {
  // Count at most fast_sync_max since the last call. A longer gap between two calls means that the
  // host was busy or its process was paused, and says nothing about the disk.
  const Duration passed = std::min(now - std::exchange(looked_at_, now), fast_sync_max);
  waited_ += std::exchange(records_wait_, records_wait) ? passed : Duration{};
  if (now >= recent_.valid_until) {
    recent_ = {};
  }
  if (std::exchange(progress_, progress) != progress) {
    end_sync();
  }
  std::erase_if(reported_, [now](const auto& each) { return now >= each.second.valid_until; });
}

void SlowDisks::end_sync() {
  const Duration took = waited_ > fast_sync_max ? waited_ : Duration{};
  if (!hangs() && took > recent_.length / 2) {
    recent_ = {took, looked_at_ + slow_sync_memory_factor * took};
  }
  last_syncs_ = {took, last_syncs_[0], last_syncs_[1]};
  const auto [shorter, longer] = std::minmax(last_syncs_[1], last_syncs_[2]);
  usual_sync_ = std::clamp(took, shorter, longer);
  waited_ = {};
}

void SlowDisks::on_report(Instant now, NodeId from, Duration delay) {
  reported_[from] = {std::min(delay, delay_max), now + 3 * delay_repeats_after};
}

Instant SlowDisks::due() const {
  const bool is_calm =
      !records_wait_ && reported_.empty() && peers_.delay + replica_.delay == Duration{};
  return is_calm ? never : looked_at_ + sync_look_interval;
}

Duration SlowDisks::own_delay() const {
  const Duration running = waited_ > fast_sync_max ? waited_ : Duration{};
  return hangs() ? Duration{} : std::min(std::max(running, recent_.length), delay_max);
}

Duration SlowDisks::delay() const {
  Duration longest = own_delay();
  for (const auto& [node, report] : reported_) {
    longest = std::max(longest, report.length);
  }
  return longest;
}

std::optional<Duration> SlowDisks::LastAnnounced::take(Instant now, Duration current) {
  const Duration pause = current != delay ? sync_look_interval : delay_repeats_after;
  if (current + delay == Duration{} || now < at + pause) {
    return std::nullopt;
  }
  at = now;
  delay = current;
  return delay;
}

}  // namespace kv::host
