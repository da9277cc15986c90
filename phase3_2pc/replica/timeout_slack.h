// How much longer than their timeouts requests and transactions may wait.
//
// A write needs every replica. So one slow link, slow disk or busy replica delays all writes, and
// an abort would only repeat the delay. The slack is 0 while all links and disks are fast and no
// replica is busy. A replica that is dead, paused or cut off adds none. The same measurements say
// how long an answer takes, so that no message is repeated too early. Use it from one thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <map>

#include "common/core/ids.h"
#include "common/core/time.h"

namespace kv::two_phase {

class TimeoutSlack {
 public:
  /// With this slack, the longest timeout still ends before the host's.
  static constexpr Duration slack_max = std::chrono::seconds{3};
  /// The timeouts allow for shorter round trips without slack.
  static constexpr Duration slow_round_trip = std::chrono::milliseconds{100};
  /// An update may wait for this many transactions on its key.
  static constexpr int round_trips_allowed = 8;
  /// A peer that was paused answers late. A lost message must still be repeated before its
  /// transaction times out.
  static constexpr Duration answer_delay_max = std::chrono::milliseconds{500};
  /// A measurement is valid for this long.
  static constexpr Duration valid_for = std::chrono::milliseconds{1500};

  /// This replica has measured its link to `peer`. A slow sync counts as a round trip to itself.
  void on_round_trip(Instant now, NodeId peer, Duration length) {
    measured_[peer] = {now, length};
    tick(now);
  }
  /// `peer` has reported its own_round_trip().
  void on_report(Instant now, NodeId peer, Duration length) {
    reported_[peer] = {now, std::min(length, slack_max)};
    tick(now);
  }
  /// A replica has worked on one turn for `length`. Turns that follow each other add up, less the
  /// time between them.
  void on_busy(Instant now, Duration length) {
    length = std::min(length, slack_max);
    const Duration before = is_valid(now, busy_) ? busy_.length : Duration{};
    const Duration worked = std::min(length, now - busy_.at);
    const Duration rested = now - busy_.at - worked;
    busy_ = {now, std::clamp(before + worked - rested, length, slack_max)};
    tick(now);
  }
  void tick(Instant now) {
    const Duration measured = slowest(now, measured_);
    const Duration reported = slowest(now, reported_);
    answer_delay_ = std::min(std::max(measured, reported), answer_delay_max);
    own_round_trip_ = if_slow(measured);
    const Duration round_trip = if_slow(std::max(measured, reported));
    const Duration busy = is_valid(now, busy_) ? busy_.length : Duration{};
    slack_ = std::min(round_trips_allowed * round_trip + busy, slack_max);
  }

  /// The slowest round trip of this replica's own links; 0 if none is slow.
  Duration own_round_trip() const { return own_round_trip_; }
  /// The slowest known round trip, even if it is short, up to answer_delay_max. A sender waits that
  /// long for each answer before it repeats a message.
  Duration answer_delay() const { return answer_delay_; }
  /// Deadlines up to this time have passed, with their slack.
  Instant passed(Instant now) const { return now - slack_; }
  /// When `deadline` passes, with the current slack. "At once" and `never` stay.
  Instant extended(Instant deadline) const {
    return deadline == never || deadline == Instant{} ? deadline : deadline + slack_;
  }
  /// The same for a wait of one round trip, which may follow a deadline with all its slack.
  Instant extended_once(Instant deadline) const {
    return deadline == Instant{} ? deadline : deadline + slack_ / round_trips_allowed;
  }

 private:
  struct Sample {
    Instant at{};
    Duration length{};
  };

  static bool is_valid(Instant now, const Sample& sample) { return now - sample.at < valid_for; }
  static Duration if_slow(Duration round_trip) {
    return round_trip >= slow_round_trip ? round_trip : Duration{};
  }
  static Duration slowest(Instant now, const std::map<NodeId, Sample>& samples) {
    Duration longest{};
    for (const auto& [peer, sample] : samples) {
      if (is_valid(now, sample)) {
        longest = std::max(longest, sample.length);
      }
    }
    return longest;
  }

  std::map<NodeId, Sample> measured_;
  std::map<NodeId, Sample> reported_;
  Sample busy_;
  Duration own_round_trip_{};
  Duration answer_delay_{};
  Duration slack_{};
};

}  // namespace kv::two_phase
