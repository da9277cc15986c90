// The InputQueue of a ReplicaHost, for several threads. It also decides which thread does the work.
//
// One thread works at a time. Mostly it is the protocol's thread, which is woken once for
// everything that has arrived. But a thread that brings messages from peers, or news from the disk,
// may do the work itself if no other thread is working. This saves a thread switch, which is most
// of what a small batch costs.
#pragma once

#include <condition_variable>
#include <vector>

#include "common/core/mutex.h"
#include "common/core/time.h"
#include "common/host_core/input_queue.h"

namespace kv::host {

/// took() and rest() are for the thread that works, take() for the protocol's thread, the rest
/// for any.
class ReplicaInbox {
 public:
  using Limits = InputQueue::Limits;
  using Batch = TurnInput;

  explicit ReplicaInbox(Limits limits) : queue_(limits) {}

  enum class Wake : bool { now, later };

  /// Null if the request was accepted; else the reason, and `request` is unchanged. With
  /// Wake::later it waits until the caller calls work_if_something().
  const char* add(WaitingRequest& request, Wake wake);
  /// See InputQueue::join(). With Wake::now it wakes the worker.
  bool join(const Command& command, Requester& requester, Wake wake);
  void allow_groups(bool allows);
  /// Adds all messages that there is room for, under one lock.
  void add(std::vector<PeerMessage>& messages);
  /// Something else has changed: wake the worker.
  void poke();
  /// Adds `messages`; if there are none, it only wakes the worker. True: the caller must do the
  /// work itself. `batch` has what arrived, and the caller calls rest() at the end.
  bool add_and_work(std::vector<PeerMessage>& messages, Batch& batch);
  /// True if something waits and no thread was working: the caller must do the work.
  bool work_if_something(Batch& batch);
  void stop();
  bool stopping() const;

  /// Waits until there is work or `due` has come, and no other thread is working. Then the caller
  /// is the worker, and `batch` has what arrived.
  void take(Batch& batch);
  /// The caller stops working; the next work is due at `due`. True if that time has come or
  /// something has arrived, and `batch` is not null: then the caller continues with that batch.
  bool rest(Instant due, Batch* batch);
  /// See InputQueue::make_room().
  void took(std::size_t answered, std::size_t request_bytes, std::size_t message_bytes);

 private:
  void add_locked(std::vector<PeerMessage>& messages) QUINTET_REQUIRES(mutex_);
  bool something_waits_locked() const QUINTET_REQUIRES(mutex_);
  void begin_work_locked(Batch& batch) QUINTET_REQUIRES(mutex_);
  void wake_worker(MutexLock& lock) QUINTET_REQUIRES(mutex_);

  mutable Mutex mutex_;
  std::condition_variable wakes_;
  InputQueue queue_ QUINTET_GUARDED_BY(mutex_);
  bool poked_ QUINTET_GUARDED_BY(mutex_) = false;
  bool working_ QUINTET_GUARDED_BY(mutex_) =
      true;  // a thread is working; at first the protocol's thread
  bool asleep_ QUINTET_GUARDED_BY(mutex_) = false;           // the protocol's thread …
  Instant asleep_until_ QUINTET_GUARDED_BY(mutex_) = never;  // … at most
  Instant due_ QUINTET_GUARDED_BY(mutex_) = never;
};

}  // namespace kv::host
