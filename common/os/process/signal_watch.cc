#include "common/os/process/signal_watch.h"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <utility>

#include "common/os/clock.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/thread_name.h"

namespace kv::host {
namespace {

constexpr useconds_t last_line_timeout_us = 100'000;

std::atomic<Instant> deadline_of_process{never};

/// Even the last line may block, if another writer fills the pipe first. So a timer exits too.
[[noreturn]] void exit_unfinished(const std::string& program, const char* why) {
  std::signal(SIGALRM, [](int) { std::_Exit(EXIT_SUCCESS); });
  sigset_t timer;
  sigemptyset(&timer);
  sigaddset(&timer, SIGALRM);
  ::pthread_sigmask(SIG_UNBLOCK, &timer, nullptr);
  ::ualarm(last_line_timeout_us, 0);
  print_error({program, ": ", why}, Duration::zero());
  std::_Exit(EXIT_SUCCESS);
}

}  // namespace

Instant process_deadline() {
  return deadline_of_process;
}

SignalWatch::SignalWatch(std::string program, Duration drain_timeout)
    : program_(std::move(program)),
      stop_timeout_(drain_timeout + close_timeout - Duration{2 * last_line_timeout_us}),
      signals_(/*reloads=*/true),
      thread_([this] { watch(); }) {
  hold_warnings();
}

SignalWatch::~SignalWatch() {
  {
    // With the lock, so that the thread is still there for the signal.
    const MutexLock lock{mutex_};
    closing_ = true;
    ::pthread_kill(thread_.native_handle(), SIGINT);
  }
  thread_.join();
  deadline_of_process = never;
}

void SignalWatch::wait(const std::function<void()>& reopen_log) {
  release_warnings();
  while (take() == Request::reopen_log) {
    reopen_log();
  }
}

void SignalWatch::set_wake(std::function<void()> wake) {
  release_warnings();
  const MutexLock lock{mutex_};
  wake_ = std::move(wake);
  for (std::size_t i = 0; i < requests_.size(); ++i) {
    wake_();
  }
}

SignalWatch::Request SignalWatch::take() {
  MutexLock lock{mutex_};
  added_.wait(lock, [this]() QUINTET_REQUIRES(mutex_) { return !requests_.empty(); });
  const Request request = requests_.front();
  requests_.pop_front();
  stop_taken_ = stop_taken_ || request == Request::stop;
  return request;
}

void SignalWatch::watch() {
  name_this_thread("signals");
  signals_.wait([this] { add(Request::reopen_log); });
  const Instant signalled = run_now();
  deadline_of_process = signalled + stop_timeout_;
  if (!add(Request::stop) || !outlasts(signalled + take_timeout)) {
    return;
  }
  if (!stop_is_taken()) {
    exit_unfinished(program_, "ended by a signal while it was starting or printing");
  }
  if (outlasts(signalled + stop_timeout_)) {
    exit_unfinished(program_, "did not stop in time, and ends now");
  }
}

/// False if the watch is closing. Two waiting requests of a kind say all that more would say.
bool SignalWatch::add(Request request) {
  const MutexLock lock{mutex_};
  if (!closing_ && std::ranges::count(requests_, request) < 2) {
    requests_.push_back(request);
    added_.notify_one();
    if (wake_) {
      wake_();
    }
  }
  return !closing_;
}

/// Passes further signals on until that time. False if the watch closes before.
bool SignalWatch::outlasts(Instant until) {
  for (Instant now = run_now(); now < until; now = run_now()) {
    const timespec left = timespec_of(until - now);
    const int signal = ::sigtimedwait(&signals_.set(), nullptr, &left);
    if (signal > 0 && !add(signals_.ends(signal) ? Request::stop : Request::reopen_log)) {
      return false;
    }
  }
  return true;
}

bool SignalWatch::stop_is_taken() {
  const MutexLock lock{mutex_};
  return stop_taken_ || closing_;
}

}  // namespace kv::host
