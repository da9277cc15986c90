#include "common/host/replica_host_inbox.h"

#include <utility>

#include "common/core/check.h"
#include "common/host/clock.h"

namespace kv::host {

const char* ReplicaInbox::add(WaitingRequest& request, Wake wake) {
  MutexLock lock{mutex_};
  const char* const refusal = queue_.add(request);
  if (refusal == nullptr && wake == Wake::now) {
    wake_worker(lock);
  }
  return refusal;
}

bool ReplicaInbox::join(const Command& command, Requester& requester, Wake wake) {
  MutexLock lock{mutex_};
  const bool has_joined = queue_.join(command, requester);
  if (has_joined && wake == Wake::now) {
    wake_worker(lock);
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
  wake_worker(lock);
}

bool ReplicaInbox::add_and_work(std::vector<PeerMessage>& messages, Batch& batch) {
  const MutexLock lock{mutex_};
  add_locked(messages);
  poked_ = poked_ || messages.empty();
  if (working_) {
    return false;  // the worker will find it
  }
  begin_work_locked(batch);
  return true;
}

bool ReplicaInbox::work_if_something(Batch& batch) {
  const MutexLock lock{mutex_};
  if (working_ || !something_waits_locked()) {
    return false;  // the worker checks again at the end
  }
  begin_work_locked(batch);
  return true;
}

void ReplicaInbox::add_locked(std::vector<PeerMessage>& messages) {
  for (PeerMessage& message : messages) {
    queue_.add(std::move(message));
  }
}

void ReplicaInbox::poke() {
  MutexLock lock{mutex_};
  poked_ = true;
  wake_worker(lock);
}

void ReplicaInbox::stop() {
  MutexLock lock{mutex_};
  queue_.stop();
  poked_ = true;
  wake_worker(lock);
}

bool ReplicaInbox::stopping() const {
  const MutexLock lock{mutex_};
  return queue_.stopping();
}

/// Not while another thread works: it checks again at the end. It may release the lock first. A
/// thread that is woken on this core runs at once, and would only fall asleep on the lock.
void ReplicaInbox::wake_worker(MutexLock& lock) QUINTET_LOCKS_UNCHECKED {
  if (asleep_ && !working_) {
    asleep_ = false;  // the next caller need not wake it again
    lock.unlock();
    wakes_.notify_one();
  }
}

bool ReplicaInbox::something_waits_locked() const {
  return poked_ || !queue_.empty();
}

void ReplicaInbox::begin_work_locked(Batch& batch) {
  working_ = true;
  poked_ = false;
  queue_.take(batch);
}

void ReplicaInbox::take(Batch& batch) {
  MutexLock lock{mutex_};
  for (;;) {
    const bool is_due = run_now() >= due_;
    if (!working_ && (is_due || something_waits_locked())) {
      break;
    }
    asleep_ = true;
    asleep_until_ = is_due ? never : due_;  // a worker wakes this thread if necessary
    if (asleep_until_ == never) {
      wakes_.wait(lock);
    } else {
      wakes_.wait_until(lock, steady_time_of(asleep_until_));
    }
    asleep_ = false;
  }
  begin_work_locked(batch);
}

bool ReplicaInbox::rest(Instant due, Batch* batch) {
  MutexLock lock{mutex_};
  check(working_);
  if (batch != nullptr && (something_waits_locked() || due <= run_now())) {
    begin_work_locked(*batch);
    return true;
  }
  working_ = false;
  due_ = due;
  if (something_waits_locked() || due < asleep_until_) {
    wake_worker(lock);
  }
  return false;
}

void ReplicaInbox::took(std::size_t answered, std::size_t request_bytes,
                        std::size_t message_bytes) {
  const MutexLock lock{mutex_};
  queue_.make_room({answered, request_bytes, message_bytes});
}

}  // namespace kv::host
