#include "phase2_rpc/server/answer_gate.h"

#include <algorithm>

#include <boost/asio/post.hpp>

namespace kv::rpc {
namespace {

/// When a connection is no longer full, this many calls run at once. Fewer will most likely fill it
/// again, so more would be moved back and forth for nothing.
constexpr std::size_t run_at_once_max = 16;
constexpr std::size_t uncounted_bytes_max = 1024;

std::size_t held_bytes_of(const CallResult& result) {
  return result.body.size() + result.why.size();
}

}  // namespace

// --- one connection ------------------------------------------------------------------------------

void AnswerGate::Path::answer(CallId id, const CallResult& result) {
  if (gate_->is_loop_thread()) {
    deliver(id, result);
  } else {
    gate_->enqueue({shared_from_this(), id, result});
  }
}

bool AnswerGate::Path::given_up(CallId id) const {
  if (!some_cancelled_.load(std::memory_order_relaxed)) {
    return false;
  }
  const MutexLock lock{gate_->mutex_};
  return cancelled_.contains(id);
}

void AnswerGate::Path::cancel(CallId id) {
  const MutexLock lock{gate_->mutex_};
  cancelled_.insert(id);
  some_cancelled_ = true;
}

void AnswerGate::Path::forget(CallId id) {
  const MutexLock lock{gate_->mutex_};
  cancelled_.erase(id);
  some_cancelled_ = !cancelled_.empty();
}

bool AnswerGate::Path::park(const std::function<void()>& again) {
  const MutexLock lock{gate_->mutex_};
  parked_.push_back(again);
  some_parked_ = true;
  if (is_full()) {
    return true;  // the thread that frees buffer space sees the parked call from now on
  }
  parked_.pop_back();
  some_parked_ = !parked_.empty();
  return false;
}

bool AnswerGate::Path::resume_parked() {
  std::vector<std::function<void()>> calls;
  bool more = false;
  {
    const MutexLock lock{gate_->mutex_};
    const std::size_t count =
        detached_ ? parked_.size() : std::min(parked_.size(), run_at_once_max);
    const auto end = parked_.begin() + static_cast<std::ptrdiff_t>(count);
    calls.assign(std::make_move_iterator(parked_.begin()), std::make_move_iterator(end));
    parked_.erase(parked_.begin(), end);
    more = !parked_.empty();
    some_parked_ = more;
  }
  for (const auto& call : calls) {
    call();
  }
  return more;
}

void AnswerGate::Path::cut() {
  connection_ = nullptr;
  detached_ = true;
  if (some_parked_) {
    resume_parked();
  }
  set_output_bytes(0);
  repeat_deferred();
}

// --- deferred reads ------------------------------------------------------------------------------

/// Short answers and short output don't count, so they cost no atomic operation.
void AnswerGate::Path::hold(std::size_t bytes) {
  if (bytes > uncounted_bytes_max) {
    held_bytes_ += bytes;
    gate_->held_bytes_ += bytes;
  }
}

void AnswerGate::Path::release(std::size_t bytes) {
  if (bytes > uncounted_bytes_max) {
    held_bytes_ -= bytes;
    gate_->held_bytes_ -= bytes;
  }
}

void AnswerGate::Path::set_output_bytes(std::size_t bytes) {
  constexpr std::size_t step_bytes = std::size_t{64} * 1024;
  const std::size_t rounded = detached_ ? 0 : bytes / step_bytes * step_bytes;
  if (rounded != output_bytes_) {
    hold(rounded);
    release(std::exchange(output_bytes_, rounded));
  }
}

/// Without space, this connection holds bytes itself. It calls repeat_deferred() when they leave.
bool AnswerGate::Path::defer(std::size_t bytes, const Repeat& repeat) {
  const MutexLock lock{gate_->mutex_};
  some_deferred_ = true;  // before the check, so that the loop's thread can't miss this read
  if (has_read_space()) {
    some_deferred_ = !deferred_.empty();
    return false;
  }
  deferred_.push_back({bytes, repeat});
  return true;
}

void AnswerGate::Path::repeat_deferred() {
  while (some_deferred_ && has_read_space()) {
    MutexLock lock{gate_->mutex_};
    if (deferred_.empty()) {
      return;
    }
    const Deferred next = std::move(deferred_.front());
    deferred_.pop_front();
    some_deferred_ = !deferred_.empty();
    lock.unlock();
    hold(next.bytes);
    next.repeat(!detached_);
  }
}

// --- the loop ------------------------------------------------------------------------------------

void AnswerGate::enqueue(QueuedAnswer queued) {
  const MutexLock lock{mutex_};
  if (loop_ == nullptr) {
    return;
  }
  queued.to->queued_bytes_ += held_bytes_of(queued.result);
  queued.to->hold(held_bytes_of(queued.result));
  queue_.push_back(std::move(queued));
  if (queue_.size() == 1) {
    asio::post(*loop_, [self = shared_from_this()] { self->deliver(); });
  }
}

void AnswerGate::deliver() {
  {
    const MutexLock lock{mutex_};
    queue_.swap(delivering_);
  }
  for (QueuedAnswer& queued : delivering_) {
    queued.to->deliver(queued.id, queued.result);
    queued.to->queued_bytes_ -= held_bytes_of(queued.result);
    queued.to->release(held_bytes_of(queued.result));
    free_bytes(queued.result.body);
  }
  delivering_.clear();
}

void AnswerGate::shut() {
  const MutexLock lock{mutex_};
  loop_ = nullptr;
  queue_.clear();
}

}  // namespace kv::rpc
