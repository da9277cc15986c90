// Remembers when a replica last completed a round trip to a majority, and when its disk last made
// progress. The class does no I/O and reads no clock.
//
// A *probe* is a read that takes the same path as a client's read. In Paxos and Raft it succeeds
// only if a majority confirms the leader, and this replica has applied everything that was
// committed before.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/command.h"

namespace kv::server {

/// Use it from one thread at a time.
class HealthHistory {
 public:
  /// A gap this long between two calls of look() means that the process was paused. All earlier
  /// observations are then discarded.
  static constexpr Duration pause_min = std::chrono::milliseconds{600};
  /// The pause between two probes while they succeed. While probes fail, a probe is sent after each
  /// look().
  static constexpr Duration probe_interval = std::chrono::milliseconds{180};
  static constexpr std::size_t probes_open_max = 64;
  /// Under load, a probe may wait in a queue or find the queue full, although the replica works. So
  /// for this time after the last successful probe, an answer to a client also counts as a round
  /// trip to a majority.
  static constexpr Duration answers_count_for = std::chrono::seconds{5};

  /// The host's counters since its start.
  struct Counts {
    std::uint64_t served = 0;           // reads and writes that were served; may briefly be too low
    std::uint64_t durable_records = 0;  // also includes any other progress of the disk
    bool records_wait = false;
  };
  struct Summary {
    Instant awake_since{};  // the start, or the end of the last pause
    /// When a probe, or a client's request (see answers_count_for), last made a round trip from
    /// this replica to a majority and back. Empty if none has done so since `awake_since`.
    std::optional<Instant> round_trip_at{};
    Duration disk_stall{};                 // how long records have waited without progress
    std::optional<Error> probe_failure{};  // of the last probe
  };

  /// Records the host's counters. Call it several times within pause_min.
  void look(Instant now, const Counts& counts);
  /// If this returns true, send a probe now, and pass its reply to on_probe().
  bool begin_probe(Instant now);
  void on_probe(Instant now, Instant sent, const Reply& reply);

  Summary summary(Instant now) const;

 private:
  bool was_paused(Instant now) const { return !looked_at_ || now - *looked_at_ >= pause_min; }

  std::optional<Instant> looked_at_;
  Instant awake_since_{};
  std::optional<Instant> good_probe_at_;
  std::optional<Instant> round_trip_at_;
  Instant probe_sent_at_{};
  std::size_t probes_open_ = 0;
  std::optional<Error> probe_failure_;
  Counts counts_;
  Instant disk_progress_at_{};
};

}  // namespace kv::server
