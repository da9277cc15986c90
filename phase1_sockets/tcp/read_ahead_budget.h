// Shares the memory for read-ahead among the connections of all loops.
//
// A client that sends a whole pipeline before it reads frees nothing until all of it has arrived.
// If many such clients each got a part of the budget, none could finish. So the last 64 MiB are a
// reserve for one connection at a time, the holder. A smaller budget is all reserve. Connections
// that need the reserve wait in a queue, and the holder is its first. They don't time out while
// others make progress. If waiting connections alone fill the budget, the holder times out.
//
// If an allocation fails, the budget shrinks to what fits, until no connection reads ahead.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include <boost/intrusive/list.hpp>

#include "common/core/mutex.h"
#include "common/core/time.h"

namespace kv::sockets {

/// One connection's part of the budget. Only ReadAheadBudget uses its fields, under its mutex.
struct ReadAheadClaim : boost::intrusive::list_base_hook<> {
  /// Says that the claim has become the holder. Any thread may call it, under the budget's mutex.
  std::function<void()> wake;
  std::size_t bytes = 0;
  bool is_waiting = false;  // its last request was refused

  // The budget's counters at the claim's last deadline.
  std::uint64_t executions = 0;
  std::uint64_t timeouts = 0;
  int futile_waits = 0;
};

/// Any thread may use it.
class ReadAheadBudget {
 public:
  enum class Grant : std::uint8_t { none, shared, reserve };

  /// A waiting connection outlasts this many deadlines at which others have only timed out. Without
  /// a limit, a thousand clients that never read would take a thousand timeouts to go.
  static constexpr int futile_waits_max = 8;

  /// The longest result of allowed_pause().
  static constexpr Duration pause_max = std::chrono::seconds{8};

  /// Sets --read-ahead-max. Call it before the first request.
  void set_limit(std::size_t bytes);

  /// Adds the space for one recv() to the claim, or puts the claim into the queue. Unless it
  /// returns `none`, call settle() or on_failed_allocation() next.
  Grant request(ReadAheadClaim& claim);
  /// The claim now takes `bytes`.
  void settle(ReadAheadClaim& claim, std::size_t bytes);
  /// Works like settle(), but the budget is now full, and the claim waits.
  void on_failed_allocation(ReadAheadClaim& claim, std::size_t bytes);
  /// The claim has shrunk to `bytes`, because its client reads.
  void on_executed(ReadAheadClaim& claim, std::size_t bytes);

  /// How long a client may send nothing and keep its place, after it has taken so much of the
  /// reserve.
  Duration allowed_pause(std::size_t taken_bytes) const;
  /// The claim keeps its space, but gives up its place in the queue, and so the reserve.
  void leave_queue(ReadAheadClaim& claim);
  /// Frees all space of the claim. Call it before the claim is destroyed.
  void remove(ReadAheadClaim& claim);

  /// Call it at the deadline of a connection that has made no progress. Returns true if it waits
  /// for space that others will free. `has_input`: its client has sent more than we have received.
  bool extends_timeout(ReadAheadClaim& claim, bool has_input);

 private:
  /// check_memory() asks the system again each time that the highest use has grown by this much.
  static constexpr std::size_t check_step_bytes = 1024 * 1024;

  std::size_t shared_bytes() const QUINTET_REQUIRES(mutex_);
  bool is_holder(const ReadAheadClaim& claim) const QUINTET_REQUIRES(mutex_);
  bool can_get_space(const ReadAheadClaim& claim) const QUINTET_REQUIRES(mutex_);
  std::size_t waiting_bytes() const QUINTET_REQUIRES(mutex_);
  void check_memory() QUINTET_REQUIRES(mutex_);
  void resize(ReadAheadClaim& claim, std::size_t bytes) QUINTET_REQUIRES(mutex_);
  void enqueue(ReadAheadClaim& claim) QUINTET_REQUIRES(mutex_);
  bool dequeue(ReadAheadClaim& claim) QUINTET_REQUIRES(mutex_);

  mutable Mutex mutex_;
  std::size_t limit_bytes_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::size_t usable_bytes_ QUINTET_GUARDED_BY(mutex_) = 0;  // less after a failed allocation
  std::size_t used_bytes_ QUINTET_GUARDED_BY(mutex_) = 0;
  /// So much is known to fit into the process. That stays true after the use has fallen, although
  /// the system no longer offers it: the allocator keeps the addresses.
  std::size_t checked_bytes_ QUINTET_GUARDED_BY(mutex_) = check_step_bytes;
  boost::intrusive::list<ReadAheadClaim> queue_ QUINTET_GUARDED_BY(mutex_);
  std::uint64_t executions_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::uint64_t timeouts_ QUINTET_GUARDED_BY(mutex_) = 0;
};

}  // namespace kv::sockets
