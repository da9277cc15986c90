// The thread-safe InputQueue of a ReplicaHost. It also decides which thread runs the next turn.
//
// One thread at a time is the *worker*, which runs turns. The host's own thread is woken once for
// everything that has arrived. But if there is no worker, a thread that brings requests, peers'
// messages or a finished sync may become the worker itself. That saves a thread switch, which is
// most of the cost of a small batch.
#pragma once

#include <condition_variable>
#include <optional>
#include <string_view>
#include <vector>

#include "common/core/mutex.h"
#include "common/core/time.h"
#include "common/replica/loop/input_queue.h"

namespace kv::host {

/// Only the worker calls release_budget() and end_work(). Only the host's own thread calls
/// wait_for_work(). Any thread may call the rest.
class ReplicaInbox {
 public:
  using Limits = InputQueue::Limits;
  using Batch = TurnInput;

  explicit ReplicaInbox(Limits limits) : queue_(limits) {}

  enum class Wake : bool { now, later };

  /// Returns nothing if the inbox accepts the request. Otherwise returns the reason, and leaves
  /// `request` unchanged. With Wake::later, the request waits until the caller calls
  /// try_begin_work().
  std::optional<std::string_view> add(WaitingRequest& request, Wake wake);
  /// Tries to group the command with a waiting request, like InputQueue::join(). With Wake::now, a
  /// successful join wakes the host's own thread.
  bool join(const Command& command, Requester& requester, Wake wake);
  void allow_groups(bool allows);
  /// Adds the messages under one lock, and drops those that exceed the byte limit.
  void add(std::vector<PeerMessage>& messages);
  /// Asks for a turn of the host's loop although no input has arrived, for example after a sync.
  void request_turn();
  /// Adds `messages`, or requests a turn if there are none. If it returns true, the caller has
  /// become the worker: `batch` has the input, and the caller must call end_work() after the turn.
  bool add_and_try_begin_work(std::vector<PeerMessage>& messages, Batch& batch);
  /// If input waits and there is no worker, makes the caller the worker, fills `batch` and returns
  /// true.
  bool try_begin_work(Batch& batch);
  void stop();
  bool stopping() const;

  /// Blocks until input waits or a turn is due, and there is no worker. Then the caller is the
  /// worker, and `batch` has the input.
  void wait_for_work(Batch& batch);
  /// Ends the caller's time as the worker, and sets when the next turn is due. But if `batch` is
  /// not null and more work is waiting, the caller stays the worker: the function fills `batch` and
  /// returns true.
  bool end_work(Instant due, Batch* batch);
  /// Stops counting the input that a turn has consumed against the limits.
  void release_budget(const InputUsed& used);

 private:
  void add_locked(std::vector<PeerMessage>& messages) QUINTET_REQUIRES(mutex_);
  bool has_work_locked() const QUINTET_REQUIRES(mutex_);
  void begin_work_locked(Batch& batch) QUINTET_REQUIRES(mutex_);
  void wake_host_thread(MutexLock& lock) QUINTET_REQUIRES(mutex_);

  mutable Mutex mutex_;
  std::condition_variable wakes_;
  InputQueue queue_ QUINTET_GUARDED_BY(mutex_);
  bool turn_requested_ QUINTET_GUARDED_BY(mutex_) = false;
  /// True while some thread is the worker, which runs the host's turns. The host's own thread is
  /// the first worker.
  bool working_ QUINTET_GUARDED_BY(mutex_) = true;
  /// Whether the host's own thread sleeps, and the latest time at which it wakes.
  bool asleep_ QUINTET_GUARDED_BY(mutex_) = false;
  Instant asleep_until_ QUINTET_GUARDED_BY(mutex_) = never;
  Instant due_ QUINTET_GUARDED_BY(mutex_) = never;
};

}  // namespace kv::host
