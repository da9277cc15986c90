#include "common/replica/threads/replica_host_inbox.h"

#include <utility>

#include "common/core/check.h"
#include "common/os/clock.h"

namespace kv::host {

std::optional<std::string_view> ReplicaInbox::add(WaitingRequest& request, Wake wake) {
  MutexLock lock{mutex_};
  const auto refusal = queue_.add(request);
  if (!refusal && wake == Wake::now) {
    wake_host_thread(lock);
  }
  return refusal;
}

bool ReplicaInbox::join(const Command& command, Requester& requester, Wake wake) {
  MutexLock lock{mutex_};
  const bool has_joined = queue_.join(command, requester);
  if (has_joined && wake == Wake::now) {
    wake_host_thread(lock);
  }
  return has_joined;
}

void ReplicaInbox::allow_groups(bool allows) {
  const MutexLock lock{mutex_};
  queue_.allow_groups(allows);
}

void ReplicaInbox::add(std::vector<PeerMessage>& messages) {
  MutexLock lock{mutex_};
  add_locked(messages);
  wake_host_thread(lock);
}

bool ReplicaInbox::add_and_try_begin_work(std::vector<PeerMessage>& messages, Batch& batch) {
  const MutexLock lock{mutex_};
  add_locked(messages);
  turn_requested_ = turn_requested_ || messages.empty();
  if (working_) {
    return false;  // the thread that is running a turn will take the messages next
  }
  begin_work_locked(batch);
  return true;
}

bool ReplicaInbox::try_begin_work(Batch& batch) {
  const MutexLock lock{mutex_};
  if (working_ || !has_work_locked()) {
    return false;  // a worker checks for input again in end_work()
  }
  begin_work_locked(batch);
  return true;
}

void ReplicaInbox::add_locked(std::vector<PeerMessage>& messages) {
  for (PeerMessage& message : messages) {
    queue_.add(std::move(message));
  }
}

void ReplicaInbox::request_turn() {
  MutexLock lock{mutex_};
  turn_requested_ = true;
  wake_host_thread(lock);
}

void ReplicaInbox::stop() {
  MutexLock lock{mutex_};
  queue_.stop();
  turn_requested_ = true;
  wake_host_thread(lock);
}

bool ReplicaInbox::stopping() const {
  const MutexLock lock{mutex_};
  return queue_.stopping();
}

/// Wakes the host's own thread, unless another thread is running a turn: that thread checks for
/// input in end_work() anyway. The lock is released first. Otherwise the woken thread could run at
/// once on the same processor core, only to block on the lock.
void ReplicaInbox::wake_host_thread(MutexLock& lock) QUINTET_LOCKS_UNCHECKED {
  if (asleep_ && !working_) {
    asleep_ = false;  // the next caller need not wake it again
    lock.unlock();
    wakes_.notify_one();
  }
}

bool ReplicaInbox::has_work_locked() const {
  return turn_requested_ || !queue_.empty();
}

void ReplicaInbox::begin_work_locked(Batch& batch) {
  working_ = true;
  turn_requested_ = false;
  queue_.take(batch);
}

void ReplicaInbox::wait_for_work(Batch& batch) {
  MutexLock lock{mutex_};
  for (;;) {
    const bool is_due = run_now() >= due_;
    if (!working_ && (is_due || has_work_locked())) {
      break;
    }
    asleep_ = true;
    // If a turn is already due at this point, another thread is the worker. Sleep without a
    // timeout, because that worker wakes this thread afterwards if necessary.
    asleep_until_ = is_due ? never : due_;
    if (asleep_until_ == never) {
      wakes_.wait(lock);
    } else {
      wakes_.wait_until(lock, steady_time_of(asleep_until_));
    }
    asleep_ = false;
  }
  begin_work_locked(batch);
}

bool ReplicaInbox::end_work(Instant due, Batch* batch) {
  MutexLock lock{mutex_};
  check(working_);
  if (batch != nullptr && (has_work_locked() || due <= run_now())) {
    begin_work_locked(*batch);
    return true;
  }
  working_ = false;
  due_ = due;
  if (has_work_locked() || due < asleep_until_) {
    wake_host_thread(lock);
  }
  return false;
}

void ReplicaInbox::release_budget(const InputUsed& used) {
  const MutexLock lock{mutex_};
  queue_.release_budget(used);
}

}  // namespace kv::host
