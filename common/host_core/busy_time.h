// Tells a busy replica from a dead one. Two rules do that, for all protocols:
//
//  - While a turn is long, another thread sends wire::LinkSignal::busy() to the peers. WorkMeter
//    tells it when. The signals stop when one command has run for hang_after.
//  - After a long turn, the replica gets that signal in the name of its peers, whose messages may
//    be unread, and in its own name. BusyExcuses chooses the names.
//
// A signal only delays timeouts. It has no term, ballot or round, so it confirms no read and renews
// no lease. The replica's clock runs on.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/host_core/input_queue.h"

namespace kv::host {

/// A turn is long from this time on. It is also the interval of the signals.
inline constexpr Duration busy_after = std::chrono::milliseconds{40};
/// A thread hangs if it begins no new command for so long.
inline constexpr Duration hang_after = std::chrono::seconds{10};

/// Shows one watching thread how long the current turn has lasted. The thread that works only
/// stores to atomics. It may be another thread in each turn.
class WorkMeter {
 public:
  /// Meters a turn on the calling thread, with the commands that it begins: see mark_progress().
  class Turn {
   public:
    Turn(WorkMeter& meter, Instant now);
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;
    ~Turn();

   private:
    WorkMeter& meter_;
  };

  /// The same in parts, for a turn in virtual time.
  void begin(Instant now) { began_.store(now, std::memory_order_relaxed); }
  void begin_command() { commands_.fetch_add(1, std::memory_order_relaxed); }
  void end() { began_.store(never, std::memory_order_relaxed); }

  enum class State : std::uint8_t { free, busy, hung };
  struct Reading {
    State state = State::free;
    Duration length{};  // of the current turn; 0 between turns
    Instant next{};     // when to read again
  };
  /// Only for the watching thread.
  Reading read(Instant now);

 private:
  std::atomic<Instant> began_{never};
  std::atomic<std::uint64_t> commands_{0};

  // Only for the watching thread.
  std::uint64_t commands_seen_ = 0;
  Instant progress_at_{};
};

/// Use it from one thread at a time.
class BusyExcuses {
 public:
  explicit BusyExcuses(NodeId self) : self_(self) {}

  /// A message has arrived.
  void hear(const PeerMessage& message);
  void end_turn(Duration length) { owed_ = length >= busy_after ? owed_ + length : owed_; }
  bool are_due() const { return owed_ > Duration{}; }
  /// The signals for the long turns since the last call. A peer gets one only if it was heard since
  /// its last one, and the own disk only if it has made progress. So a row of long turns hides
  /// neither a dead peer nor a hung disk.
  std::vector<PeerMessage> take(std::uint64_t durable_records, bool records_wait);

 private:
  const NodeId self_;
  Duration owed_{};
  std::vector<NodeId> heard_;                // since the last take(); at most all peers
  std::optional<std::uint64_t> stalled_at_;  // the durable records, if others waited then
};

}  // namespace kv::host
