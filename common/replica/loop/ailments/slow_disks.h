// Measures how long syncs take, so that timeouts allow for slow disks and still notice a hung one.
//
// A disk's *delay* is the duration of its running sync, or of a recent slow sync. The delay is 0
// for a fast disk, and also for a disk that hangs. From feature level 3 on, the host reports the
// local delay to the peers. The host passes the longest delay of all disks to the Replica, as
// wire::LinkSignal::slow_disks().
//
// The class does no I/O and reads no clock. Use it from one thread.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "common/core/ids.h"
#include "common/core/time.h"

namespace kv::host {

class SlowDisks {
 public:
  /// The default timeouts allow for syncs up to this length.
  static constexpr Duration fast_sync_max = std::chrono::milliseconds{100};
  /// A sync counts as hung after this time plus twice the disk's usual sync time.
  static constexpr Duration sync_hangs_after = std::chrono::milliseconds{1500};
  /// The longest sync delay that is reported. Reporting more would not help, because with such slow
  /// syncs the requests time out anyway.
  static constexpr Duration delay_max = std::chrono::milliseconds{2500};

  /// Updates the measurement. Call it in each turn of the host's loop. `progress` is any number
  /// that changes with each completed sync.
  void look(Instant now, std::uint64_t progress, bool records_wait);
  void on_report(Instant now, NodeId from, Duration delay);
  /// Returns the time at which look() must next be called.
  Instant due() const;

  // Call the next two functions after look(). take_news_for_peers() returns the local disk's delay.
  // take_news_for_replica() returns the longest delay of all disks. Each returns a value only if
  // the delay has changed, or must be announced again.
  std::optional<Duration> take_news_for_peers() { return peers_.take(looked_at_, own_delay()); }
  std::optional<Duration> take_news_for_replica() { return replica_.take(looked_at_, delay()); }

  /// Returns the longest sync delay among the local disk and the peers' disks.
  Duration delay() const;
  /// Returns the median duration of this disk's last three syncs, or 0 if it is at most
  /// fast_sync_max.
  Duration usual_sync() const { return usual_sync_; }

 private:
  struct Sample {
    Duration length{};
    Instant valid_until{};
  };
  struct LastAnnounced {
    Duration delay{};
    Instant at{};

    std::optional<Duration> take(Instant now, Duration current);
  };

  bool hangs() const { return waited_ > sync_hangs_after + 2 * usual_sync_; }
  Duration own_delay() const;
  void end_sync();

  Instant looked_at_{};
  std::uint64_t progress_ = 0;
  bool records_wait_ = false;
  Duration waited_{};  // how long the running sync has taken so far
  /// The durations of the last three syncs; 0 for a fast sync.
  std::array<Duration, 3> last_syncs_{};
  Duration usual_sync_{};
  Sample recent_;
  std::map<NodeId, Sample> reported_;
  LastAnnounced peers_;
  LastAnnounced replica_;
};

}  // namespace kv::host
