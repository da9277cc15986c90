// Adds up the `totals` lines of servers, and calculates the cost of a write. Each such line holds
// the counts since the start of its process.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "tools/logs/compare_stats.h"
#include "tools/logs/model/timeline.h"

namespace kv::logs {

/// A replica with peers logs a `totals` line once a second. If it logs none for this long, its
/// process is taken to have ended.
inline constexpr Micros totals_silence_max = 2'000'000;

/// The servers' counts since their first start, over all replicas and restarts.
struct Totals {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
  std::uint64_t records = 0;
  std::uint64_t syncs = 0;
  // The next fields count only the messages, bytes and syncs that clients' writes caused.
  std::uint64_t write_messages = 0;
  std::uint64_t write_bytes = 0;
  std::uint64_t write_syncs = 0;
  std::uint64_t write_requests = 0;  // includes the writes of clients that no log shows
};

/// The total cost of all writes of a run.
struct WriteCosts {
  double messages = 0;
  double bytes = 0;
  double syncs = 0;
};

/// Adds up the `totals` lines of one run. Call started() only once for each start of a server.
/// line() ignores duplicate lines from a copied log.
class ServerTotals {
 public:
  void started(Micros at, std::uint32_t node);
  void line(Micros at, std::uint32_t node, std::string_view fields);

  bool any() const { return any_; }
  Totals sum() const;
  /// Returns for how long at least one server process was running and counting its messages.
  Micros counted_time() const;

  /// Estimates the cost of all writes. A process that was killed, or still runs, has not logged the
  /// counts of its last second. Its writes in that time are assumed to cost as much as its earlier
  /// ones. Returns nothing if there are too few earlier writes for that.
  std::optional<WriteCosts> write_costs(const OperationStats& operations,
                                        const std::vector<Trouble>& troubles) const;

 private:
  struct Process {
    Totals totals;
    /// The time that `totals` covers: from the process's start (or its first `totals` line, if the
    /// start is not logged) to its last `totals` line.
    Interval counted;
    bool start_logged = false;
  };

  Interval uncounted_time(std::uint32_t node, std::size_t process,
                          const std::vector<Trouble>& troubles) const;

  std::map<std::uint32_t, std::vector<Process>> nodes_;
  bool any_ = false;
};

}  // namespace kv::logs
