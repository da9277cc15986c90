#include "common/os/net/event_loop.h"

#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/core/check.h"
#include "common/os/clock.h"

namespace kv::host {

struct EventLoop::Tasks {
  explicit Tasks(EventLoop& loop) : inbox(loop, [](std::function<void()>& task) { task(); }) {}
  Inbox<std::function<void()>> inbox;
};

EventLoop::EventLoop() = default;
EventLoop::~EventLoop() = default;

InboxBase::InboxBase(EventLoop& loop) : loop_(loop) {
  loop_.inboxes_.push_back(this);
}

InboxBase::~InboxBase() {
  std::erase(loop_.inboxes_, this);
}

void InboxBase::wake() {
  loop_.wake();
}

void EventLoop::wake() {
  const std::uint64_t one = 1;
  // This only fails if the counter is full, and then the loop is about to wake up anyway.
  [[maybe_unused]] const auto written = ::write(wake_.number(), &one, sizeof one);
}

namespace {

thread_local EventLoop* running_loop = nullptr;

/// Opens so many descriptors and closes them again.
bool has_descriptors(std::size_t count) {
  std::vector<Descriptor> taken;
  while (taken.size() < count) {
    taken.emplace_back(::eventfd(0, EFD_CLOEXEC));
    if (!taken.back().open()) {
      return false;
    }
  }
  return true;
}

}  // namespace

Result<std::unique_ptr<EventLoop>> EventLoop::open() {
  if (!has_descriptors(descriptors_max)) {
    return Error{std::string{"no descriptors for an event loop: "} + std::strerror(errno) +
                 "; raise the limit (ulimit -n)"};
  }
  const std::unique_ptr<event_config, Release<event_config_free>> config{event_config_new()};
  event_config_set_flag(config.get(), EVENT_BASE_FLAG_NOLOCK);
  event_config_set_flag(config.get(), EVENT_BASE_FLAG_NO_CACHE_TIME);
  event_config_set_flag(config.get(), EVENT_BASE_FLAG_IGNORE_ENV);
  event_config_require_features(config.get(), EV_FEATURE_ET | EV_FEATURE_EARLY_CLOSE);
  std::unique_ptr<EventLoop> loop{new EventLoop};
  loop->wake_ = Descriptor{::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
  loop->timer_ = Descriptor{::timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC)};
  if (loop->wake_.open() && loop->timer_.open()) {
    loop->base_.reset(event_base_new_with_config(config.get()));
  }
  if (!loop->base_) {
    return Error{std::string{"no event loop: "} + std::strerror(errno)};
  }
  try {
    loop->wake_event_ = loop->watch<&EventLoop::deliver>(loop->wake_, *loop);
    loop->timer_event_ = loop->watch<&EventLoop::ring_alarms>(loop->timer_, *loop);
  } catch (const std::system_error& refusal) {
    return Error{std::string{"no event loop: "} + refusal.what(), refusal.code()};
  }
  loop->tasks_ = std::make_unique<Tasks>(*loop);
  return loop;
}

void EventLoop::run() {
  thread_ = std::this_thread::get_id();
  running_loop = this;
  begin_turn();
  stopped_ = false;
  while (!stopped_) {
    const bool sleeps = again_.empty();
    end_turn(sleeps);
    check(event_base_loop(base(), EVLOOP_ONCE | (sleeps ? 0 : EVLOOP_NONBLOCK)) >= 0);
    begin_turn();
    run_again();
    at_turn_end_();
  }
  end_turn(false);
  running_loop = nullptr;
  thread_ = std::thread::id{};
}

// --- visits --------------------------------------------------------------------------------------

// The lock is taken in one function and released in another.

void EventLoop::begin_turn() QUINTET_LOCKS_UNCHECKED {
  EventLoop* const loop = running_loop;
  if (loop != nullptr && !std::exchange(loop->has_turn_, true)) {
    loop->visits_left_.store(0, std::memory_order_relaxed);
    loop->turn_.lock();
  }
}

void EventLoop::end_turn(bool sleeps) QUINTET_LOCKS_UNCHECKED {
  has_turn_ = false;
  turn_time_ = never;
  visits_left_.store(sleeps ? visits_a_sleep_max : 0, std::memory_order_relaxed);
  turn_.unlock();
}

bool EventLoop::begin_visit() QUINTET_LOCKS_UNCHECKED {
  if (visits_left_.load(std::memory_order_relaxed) <= 0 || !turn_.try_lock()) {
    return false;
  }
  if (visits_left_.fetch_sub(1, std::memory_order_relaxed) <= 0) {
    turn_.unlock();
    return false;
  }
  return true;
}

void EventLoop::end_visit() QUINTET_LOCKS_UNCHECKED {
  if (!again_.empty()) {
    wake();
  }
  turn_time_ = never;
  turn_.unlock();
}

// --- the ways to be called -----------------------------------------------------------------------

/// Only those that are in the list now. New ones wait for the next turn.
void EventLoop::run_again() {
  AgainList now;
  now.splice(now.end(), again_);
  while (!now.empty()) {
    Again& next = now.front();
    now.pop_front();
    next.again();
  }
}

void EventLoop::deliver() {
  std::uint64_t wakes = 0;
  [[maybe_unused]] const auto got = ::read(wake_.number(), &wakes, sizeof wakes);
  for (std::size_t i = 0; i < inboxes_.size(); ++i) {  // a delivery may add or remove inboxes
    inboxes_[i]->deliver();
  }
}

void EventLoop::post(std::function<void()> task) {
  tasks_->inbox.put(std::move(task));
}

/// Only those that are due now. One that is armed again waits for the next turn.
void EventLoop::ring_alarms() {
  std::uint64_t times = 0;
  [[maybe_unused]] const auto got = ::read(timer_.number(), &times, sizeof times);
  const Instant now = run_now();
  while (!alarms_.empty() && alarms_.front().due_ < now) {
    const Alarm& due = alarms_.front();
    alarms_.pop_front();
    due.ring_();
  }
  set_timer();
}

void EventLoop::set_timer() {
  if (alarms_.empty()) {
    return;
  }
  const Duration left = alarms_.front().due_ - run_now();
  const itimerspec at{.it_interval = {},
                      .it_value = timespec_of(std::max(left, Duration{1}))};  // 0: never
  check(::timerfd_settime(timer_.number(), 0, &at, nullptr) == 0);
}

void Alarm::arm(Duration after) {
  if (armed()) {
    return;
  }
  const Instant now = run_now();
  due_ = now + std::min(after, Instant::max() - now);
  auto& alarms = loop_.alarms_;
  // Thousands of clients may wait with the same timeout, so it searches from both ends.
  auto early = alarms.begin();
  auto late = alarms.end();
  while (early != late && early->due_ <= due_ && std::prev(late)->due_ > due_) {
    ++early;
    --late;
  }
  alarms.insert(early == late || early->due_ > due_ ? early : late, *this);
  if (&alarms.front() == this) {
    loop_.set_timer();
  }
}

}  // namespace kv::host
