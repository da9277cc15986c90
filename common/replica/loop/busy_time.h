// Keeps a busy replica from being mistaken for a dead one, and from mistaking its peers for dead.
//
// A *turn* is one iteration of the host's loop. During a turn, the replica reads and answers no
// messages, so a long turn could make timeouts expire. All protocols prevent that in two ways:
//
//  - During a long turn, a monitoring thread sends a *busy signal* (wire::LinkSignal::busy()) to
//    the peers, which then wait longer. That thread reads a WorkMeter to detect the long turn. The
//    signals stop when one command has run for hang_after.
//  - After a long turn, the host gives its own replica a busy signal in the name of each peer,
//    because the peers' messages may still be unread. One more signal makes the replica wait longer
//    for its own disk. LocalBusySignals makes these signals.
//
// A busy signal only delays timeouts. It has no term, ballot or round, so it confirms no read and
// renews no lease. The replica's clock keeps running during the turn.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/loop/input_queue.h"

namespace kv::host {

/// A turn of the host's loop counts as long after this time. The signals that tell the peers "busy,
/// not dead" repeat at the same interval.
inline constexpr Duration busy_after = std::chrono::milliseconds{40};
/// A thread counts as hung if it stays in one turn of the loop for this long without beginning a
/// new command.
inline constexpr Duration hang_after = std::chrono::seconds{10};

/// Lets a monitoring thread see how long the current turn of the host's loop has lasted. The
/// working thread only stores to atomics, and each turn may run on a different thread.
class WorkMeter {
 public:
  /// Measures one turn on the calling thread, and counts the commands that the turn begins. See
  /// mark_progress().
  class Turn {
   public:
    Turn(WorkMeter& meter, Instant now);
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;
    ~Turn();

   private:
    WorkMeter& meter_;
  };

  /// The simulator calls the next three functions instead of using a Turn, because simulated turns
  /// take virtual time.
  void begin(Instant now) { began_.store(now, std::memory_order_relaxed); }
  void begin_command() { commands_.fetch_add(1, std::memory_order_relaxed); }
  void end() { began_.store(never, std::memory_order_relaxed); }

  enum class State : std::uint8_t { free, busy, hung };
  struct Reading {
    State state = State::free;
    Duration length{};  // how long the current turn has lasted; 0 between turns
    Instant next{};     // when the monitoring thread should call read() again
  };
  /// Only the monitoring thread may call this.
  Reading read(Instant now);

 private:
  std::atomic<Instant> began_{never};
  std::atomic<std::uint64_t> commands_{0};

  // Only the monitoring thread uses these.
  std::uint64_t commands_seen_ = 0;
  Instant progress_at_{};
};

/// Makes the busy signals that a replica receives after a long turn of its own host. They keep the
/// replica from treating its peers or its disk as dead when it merely had no time to listen. The
/// class is not thread-safe.
class LocalBusySignals {
 public:
  explicit LocalBusySignals(NodeId self) : self_(self) {}

  /// Records that the sender of `message` is alive.
  void on_message(const PeerMessage& message);
  void end_turn(Duration length) { total_ = length >= busy_after ? total_ + length : total_; }
  bool are_due() const { return total_ > Duration{}; }
  /// Returns the busy signals for the long turns since the last call. Each signal makes the replica
  /// wait longer for one peer, or for its own disk. A peer's signal is made only if that peer has
  /// sent a message since the last call. The disk's signal is left out if records have waited for
  /// the disk and none has become durable. So even a series of long turns can't hide a dead peer or
  /// a hung disk.
  std::vector<PeerMessage> take(std::uint64_t durable_records, bool records_wait);

 private:
  const NodeId self_;
  Duration total_{};           // the length of the long turns since take()
  std::vector<NodeId> heard_;  // the peers that sent a message since take()
  /// The number of durable records at the last take(), if other records waited for the disk then.
  std::optional<std::uint64_t> stalled_at_;
};

}  // namespace kv::host
