// Remembers when a replica last completed a round trip, and when its disk last made progress. It
// is told everything, including the time.
//
// A *probe* is a read that takes the way of a client's read. In Paxos and Raft it succeeds only if
// a majority confirms the leader, and this replica has applied all that was committed before.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "common/core/time.h"
#include "common/kv/command.h"

namespace kv::rpc {

/// Use it from one thread at a time.
class HealthHistory {
 public:
  /// A longer gap between two looks means that the process was paused. Then all that happened
  /// before is void.
  static constexpr Duration pause_least = std::chrono::milliseconds{600};
  /// While probes succeed. Otherwise one goes at each look.
  static constexpr Duration probe_interval = std::chrono::milliseconds{180};
  static constexpr std::size_t probes_open_max = 64;
  /// Under load a probe may wait in a queue, or find it full. For so long after the last good
  /// probe, answers to clients count as round trips too.
  static constexpr Duration answers_count_for = std::chrono::seconds{5};

  /// What the host has counted since its start.
  struct Counts {
    std::uint64_t served = 0;           // reads and writes; it may be too low for a moment
    std::uint64_t durable_records = 0;  // and any other progress of the disk
    bool records_wait = false;
  };
  struct Summary {
    Instant awake_since{};                   // the start, or the end of the last pause
    std::optional<Instant> round_trip_at{};  // the last one since then
    Duration disk_stall{};                   // how long records have waited without progress
    std::string probe_failure{};             // of the last probe; empty if it succeeded
  };

  /// Call it several times within pause_least.
  void look(Instant now, const Counts& counts);
  /// True: send a probe now, and pass its reply to on_probe().
  bool begin_probe(Instant now);
  void on_probe(Instant now, Instant sent, const Reply& reply);

  Summary summary(Instant now) const;

 private:
  bool was_paused(Instant now) const { return !looked_at_ || now - *looked_at_ >= pause_least; }

  std::optional<Instant> looked_at_;
  Instant awake_since_{};
  std::optional<Instant> good_probe_at_;
  std::optional<Instant> round_trip_at_;
  Instant probe_sent_at_{};
  std::size_t probes_open_ = 0;
  std::string probe_failure_;
  Counts counts_;
  Instant disk_progress_at_{};
};

}  // namespace kv::rpc
