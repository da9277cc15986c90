#include "common/replica/loop/requests/write_window.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/kv/command_group.h"

namespace kv::host {
namespace {

/// The approximate size of a command in the journal, without its key and value.
/// WaitingRequest::bytes() counts the much larger sizeof(Command) instead. With that size, a few
/// short commands would fill the window.
constexpr std::size_t command_overhead_bytes = 32;
static_assert(command_overhead_bytes <= sizeof(Command));

/// Writes that succeed within this time of each other share one element of `successes_`.
constexpr Duration successes_resolution = std::chrono::milliseconds{16};

bool is_short(const WaitingRequest& write) {
  return is_group(write.command.verb) || write.bytes() <= grouped_command_bytes_max;
}

}  // namespace

void WriteWindow::advance(Instant now, Duration slow_write) {
  now_ = now;
  horizon_ = std::min(std::clamp(2 * slow_write, horizon_min, horizon_max), timeout_ / 2);
  for (; !successes_.empty() && successes_.front().since + horizon_ < now; successes_.pop_front()) {
    succeeded_bytes_ -= successes_.front().bytes;
  }
}

/// Short writes may exceed the window by `bytes_min_`. This allowance lets many pipelines of
/// short writes share one sync, and a single short write need not wait until a long write ends.
bool WriteWindow::is_full_for(const WaitingRequest& write) const {
  const std::size_t bytes_max = std::max(bytes_min_, succeeded_bytes_);
  return in_flight_bytes_ >= bytes_max + (is_short(write) ? bytes_min_ : 0);
}

WriteWindow::Entry WriteWindow::enter(const WaitingRequest& write) {
  const std::size_t bytes =
      write.bytes() - commands_in(write.command) * (sizeof(Command) - command_overhead_bytes);
  // Only the bytes of the request count. Phase 3 sends and stores the values that a request writes,
  // so short requests that move long values, such as RENAME, can still overload it.
  in_flight_bytes_ += bytes;
  return {.bytes = bytes, .since = now_};
}

void WriteWindow::leave(const Entry& entry, bool has_succeeded) {
  check(entry.bytes <= in_flight_bytes_);
  in_flight_bytes_ -= entry.bytes;
  if (!has_succeeded) {
    return;
  }
  const std::size_t bytes = weight_of_success(entry);
  if (successes_.empty() || successes_.back().since + successes_resolution < now_) {
    successes_.push_back({.since = now_});
  }
  successes_.back().bytes += bytes;
  succeeded_bytes_ += bytes;
  succeeded_at_ = now_;
}

/// Returns how many bytes a successful write adds to the window. Unless the input queue was full
/// recently, a write that took less than the horizon counts up to twice its size. So the window
/// grows to fit a sudden load within a few rounds.
std::size_t WriteWindow::weight_of_success(const Entry& entry) const {
  const Duration took = std::max(now_ - entry.since, horizon_ / 2);
  if (has_short_waits() || took >= horizon_ || took == Duration{}) {
    return entry.bytes;
  }
  return entry.bytes * static_cast<std::size_t>(horizon_.count()) /
         static_cast<std::size_t>(took.count());
}

Duration WriteWindow::wait_max() const {
  return has_short_waits() ? std::min(short_wait, timeout_) : timeout_;
}

}  // namespace kv::host
