// Measures how long syncs take, so that timeouts allow for slow disks and still notice a hung one.
//
// A disk's *delay* is the length of its running sync, or of a recent slow one. It is 0 for a fast
// disk, and for one that hangs. The host reports it to the peers from feature level 3 on. It gives
// the Replica the longest delay of all disks, as wire::LinkSignal::slow_disks().
//
// The class does no I/O, and is told the time. Use it from one thread.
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
  /// A sync hangs after this time, and twice the usual one.
  static constexpr Duration sync_hangs_after = std::chrono::milliseconds{1500};
  /// With longer syncs, requests time out anyway.
  static constexpr Duration delay_max = std::chrono::milliseconds{2500};

  /// Call it in each turn. `progress` changes with each sync.
  void look(Instant now, std::uint64_t progress, bool records_wait);
  void on_report(Instant now, NodeId from, Duration delay);
  /// Returns when the next look is due.
  Instant due() const;

  // Call these after look(). They return a delay if it has changed, or must be repeated.
  std::optional<Duration> take_news_for_peers() { return peers_.take(looked_at_, own_delay()); }
  std::optional<Duration> take_news_for_replica() { return replica_.take(looked_at_, delay()); }

  /// The longest delay of all disks.
  Duration delay() const;
  /// The median of this disk's last three syncs; 0 if that is fast.
  Duration usual_sync() const { return usual_sync_; }

 private:
  struct Sample {
    Duration length{};
    Instant valid_until{};
  };
  struct Told {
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
  Duration waited_{};                     // for the running sync
  std::array<Duration, 3> last_syncs_{};  // 0 stands for a fast one
  Duration usual_sync_{};
  Sample recent_;
  std::map<NodeId, Sample> reported_;
  Told peers_;
  Told replica_;
};

}  // namespace kv::host
