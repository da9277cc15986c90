#include "phase2_rpc/client/call_inbox.h"

#include <utility>

#include "common/core/check.h"

namespace kv::rpc {
namespace {

/// The inbox of the client whose callbacks this thread is running, or null.
thread_local const CallInbox* inbox_in_callbacks = nullptr;

}  // namespace

// --- calls from other threads --------------------------------------------------------------------

CallNumber CallInbox::submit(std::unique_ptr<PendingCall> call) {
  MutexLock lock{mutex_};
  if (calls_.size() >= calls_max_ || waiting_.would_overflow(*call, bytes_)) {
    lock.unlock();  // the callback may submit another call
    deliver_result(call->done, too_many_waiting());
    return 0;
  }
  if (call->number == 0) {
    call->number = std::exchange(next_number_, next_number_ + number_step);
  }
  const CallNumber number = call->number;
  bytes_ += call->bytes();
  calls_.push_back(std::move(call));
  const bool needs_wakeup = !std::exchange(drain_is_due_, true);
  lock.unlock();
  if (needs_wakeup) {
    wake_loop_();
  }
  return number;
}

void CallInbox::cancel(CallNumber number) {
  MutexLock lock{mutex_};
  cancelled_.push_back(number);
  const bool needs_wakeup = !std::exchange(drain_is_due_, true);
  lock.unlock();
  if (needs_wakeup) {
    wake_loop_();
  }
}

void CallInbox::suppress_wakeup() {
  const MutexLock lock{mutex_};
  drain_is_due_ = true;
}

void CallInbox::take(Calls& calls, std::vector<CallNumber>& cancelled) {
  const MutexLock lock{mutex_};
  calls.swap(calls_);
  cancelled.swap(cancelled_);
  bytes_ = 0;
  drain_is_due_ = false;
}

// --- calls from callbacks ------------------------------------------------------------------------

void CallInbox::begin_callbacks() const {
  inbox_in_callbacks = this;
}

void CallInbox::end_callbacks() {
  inbox_in_callbacks = nullptr;
}

Request* CallInbox::request_in_callback(ClientStub& stub) {
  if (inbox_in_callbacks != this) {
    return nullptr;
  }
  if (recycled_.empty()) {
    recycled_.push_back(std::make_unique<PendingCall>(stub, Request{}));
  }
  Request& request = recycled_.back()->request;
  request.metadata.clear();
  request.body.clear();
  return &request;
}

std::unique_ptr<PendingCall> CallInbox::take_filled() {
  check(!recycled_.empty());  // request_in_callback() has left the call there
  std::unique_ptr<PendingCall> call = std::move(recycled_.back());
  recycled_.pop_back();
  call->number = std::exchange(next_direct_number_, next_direct_number_ + number_step);
  return call;
}

void CallInbox::recycle(std::unique_ptr<PendingCall> call) {
  call->done = nullptr;
  if (recycled_.size() < recycled_max && call->request.body.capacity() <= recycled_body_bytes_max) {
    recycled_.push_back(std::move(call));
  }
}

}  // namespace kv::rpc
