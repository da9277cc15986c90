#include "phase2_rpc/server/open_watches.h"

#include <algorithm>
#include <system_error>

#include "common/os/clock.h"
#include "common/os/process/blocked_signals.h"
#include "common/os/process/thread_name.h"

namespace kv::rpc {
namespace {

constexpr const char* why_watches_stop = "the server stops";

}  // namespace

void OpenWatches::start(const WatchRequest& request, Done done, std::function<bool()> is_full) {
  MutexLock lock{mutex_};
  if (const Result<> admitted = admit(); !admitted) {
    lock.unlock();
    return done({.status = Status::unavailable, .why = admitted.error().message});
  }
  const Duration wait = std::chrono::milliseconds{std::min(request.wait_ms, wait_ms_max)};
  arrived_.emplace(++last_number_,
                   Open{request, std::move(done), std::move(is_full), host::run_now() + wait});
  woken_.push_back(last_number_);
  changed_.notify_one();
}

/// Counts a new watch, unless it is refused.
Result<> OpenWatches::admit() {
  if (is_stopped_ || count_ == watches_max) {
    return Error{is_stopped_ ? why_watches_stop : "too many watches are open"};
  }
  if (!thread_.joinable()) {
    try {
      const host::BlockedSignals blocked;
      thread_ = std::thread{[this] { run(); }};
    } catch (const std::system_error&) {
      return Error{"the system has no thread for watches"};
    }
  }
  ++count_;
  return {};
}

void OpenWatches::stop() {
  MutexLock lock{mutex_};
  is_stopped_ = true;
  changed_.notify_one();
  std::thread thread = std::move(thread_);
  lock.unlock();
  if (thread.joinable()) {
    thread.join();
  }
}

void OpenWatches::run() {
  host::name_this_thread("watches");
  for (std::vector<std::uint64_t> due; take_work(due); due.clear()) {
    const Instant now = host::run_now();
    for (; !deadlines_.empty() && deadlines_.begin()->first <= now;
         deadlines_.erase(deadlines_.begin())) {
      due.push_back(deadlines_.begin()->second);
    }
    for (const std::uint64_t number : due) {
      poll(number);
    }
  }
  for (const auto& [number, open] : std::exchange(open_, {})) {
    open.done({.status = Status::unavailable, .why = why_watches_stop});
  }
}

/// Waits until a watch is woken or a deadline may have come. Returns false after stop().
bool OpenWatches::take_work(std::vector<std::uint64_t>& due) {
  MutexLock lock{mutex_};
  if (woken_.empty() && !is_stopped_) {
    if (deadlines_.empty()) {
      changed_.wait(lock);
    } else {
      changed_.wait_until(lock, host::steady_time_of(deadlines_.begin()->first));
    }
  }
  open_.merge(arrived_);
  due.swap(woken_);
  return !is_stopped_;
}

void OpenWatches::poll(std::uint64_t number) {
  const auto entry = open_.find(number);
  if (entry == open_.end()) {
    return;
  }
  Open& open = entry->second;
  if (!open.watch) {
    open.watch = std::make_unique<Watch>(service_, std::move(open.request),
                                         [this, number] { wake(number); });
    deadlines_.emplace(open.until, number);
  }
  const auto is_full = [&open] { return open.is_full && open.is_full(); };
  std::optional<WatchReply> reply;
  bool is_refused = is_full();
  if (!is_refused) {
    reply = open.watch->poll(host::run_now() < open.until);
    is_refused = reply && is_full();  // other answers may have come meanwhile
  }
  if (is_refused) {
    reply =
        WatchReply{.status = Status::unavailable, .why = "too many answers wait for this client"};
  }
  if (reply) {
    open.done(*reply);
    deadlines_.erase({open.until, number});
    open_.erase(entry);
    const MutexLock lock{mutex_};
    --count_;
  }
}

void OpenWatches::wake(std::uint64_t number) {
  const MutexLock lock{mutex_};
  woken_.push_back(number);
  changed_.notify_one();
}

}  // namespace kv::rpc
