#include "common/replica/members/cluster_clock.h"

#include <algorithm>
#include <utility>

#include <boost/container/small_vector.hpp>

namespace kv {
namespace {

using Times = boost::container::small_vector<Duration, 8>;

}  // namespace

bool ClusterClock::Reading::take(Duration newer, Instant now) {
  const bool is_far = offset - newer > StoreTime::ahead_min;
  // Slightly early reports are usual. So the wait begins anew with the first one that is far off.
  if (is_far != std::exchange(was_far, is_far) || earlier_since == never) {
    earlier_since = now;
  }
  if (newer >= offset || now - earlier_since > best_for) {
    *this = {newer};
  }
  return !is_far;
}

void ClusterClock::hear(NodeId node, const ClockReport& report, Instant now) {
  if (report.utc <= Duration{}) {
    return;
  }
  const Reading utc{report.utc - now.time_since_epoch()};
  Clock& clock = clocks_.try_emplace(node, Clock{.utc = utc, .kept = {}}).first->second;
  const bool is_timely = clock.utc.take(utc.offset, now);
  if (is_timely) {
    clock.heard_at = now;
  }
  if (report.kept > Duration{}) {
    const Reading kept{report.kept - slowed(now)};
    if (!clock.kept || (!clock.kept->take(kept.offset, now) && is_timely)) {
      clock.kept = kept;
    }
    clock.kept_ahead = report.kept - report.utc;
  } else {
    clock.kept.reset();
  }
  clock.is_short = report.memory_max == ClockReport::limit_in_shortage;
  clock.memory_max = clock.is_short ? clock.memory_max : report.memory_max;
}

ClockReport ClusterClock::report(NodeId self, ClockReport own, Instant now) {
  const auto hear_own = [&] {
    own.kept = kept_offset_ ? *kept_offset_ + slowed(now) : Duration{};
    clocks_.erase(self);  // so the report counts even if it shows an earlier time
    hear(self, own, now);
  };
  hear_own();
  keep_time(now);
  hear_own();
  return own;
}

/// A silent member still counts with its last report, so that it can break a tie between the other
/// clocks. But an old report may be wrong, and too late a time would expire items early. So the
/// result is never later than what a majority of the members have reported recently.
std::optional<Duration> ClusterClock::median(Instant now, auto value_of) const {
  Times all;
  Times fresh;
  for (const NodeId member : members_) {
    if (const auto found = clocks_.find(member); found != clocks_.end()) {
      all.push_back(value_of(found->second));
      if (found->second.is_fresh(now)) {
        fresh.push_back(all.back());
      }
    }
  }
  const std::size_t majority = members_.size() / 2 + 1;
  if (fresh.size() < majority) {
    return std::nullopt;
  }
  std::sort(all.begin(), all.end());
  std::sort(fresh.begin(), fresh.end());
  return std::min(all[all.size() - majority], fresh[majority - 1]);
}

std::optional<Duration> ClusterClock::utc(Instant now) const {
  return median(now,
                [now](const Clock& clock) { return now.time_since_epoch() + clock.utc.offset; });
}

const ClusterClock::Clock* ClusterClock::fresh_clock(NodeId member, Instant now) const {
  const auto found = clocks_.find(member);
  return found != clocks_.end() && found->second.is_fresh(now) ? &found->second : nullptr;
}

/// Returns the median of the kept times that members have reported recently, if there is any.
std::optional<Duration> ClusterClock::shared_time(Instant now) const {
  Times offsets;
  for (const NodeId member : members_) {
    if (const Clock* const clock = fresh_clock(member, now); clock != nullptr && clock->kept) {
      offsets.push_back(clock->kept->offset);
    }
  }
  if (offsets.empty()) {
    return std::nullopt;
  }
  std::sort(offsets.begin(), offsets.end());
  return offsets[(offsets.size() - 1) / 2] + slowed(now);
}

/// No member that this replica hears has a kept time, so it would begin one at its store's time. If
/// that is ahead, a silent member may have kept a later one. So wait until that member has either
/// reported it, or dropped it for lack of a majority.
bool ClusterClock::may_begin_keeping(Duration utc, Instant now) const {
  const auto is_heard = [this, now](NodeId member) { return fresh_clock(member, now) != nullptr; };
  return may_keep_time_ && (store_time_ <= utc + delay_max || now - utc_known_since_ > fresh_for ||
                            std::ranges::all_of(members_, is_heard));
}

void ClusterClock::keep_time(Instant now) {
  const std::optional<Duration> utc = this->utc(now);
  if (!utc) {
    kept_offset_.reset();
    utc_known_since_ = never;
    return;
  }
  utc_known_since_ = std::min(utc_known_since_, now);
  const std::optional<Duration> shared = shared_time(now);
  if (!kept_offset_ && !shared && !may_begin_keeping(*utc, now)) {
    return;
  }
  const Duration least =
      std::max({*utc, shared.value_or(*utc), store_time_.value_or(*utc)}) - slowed(now);
  // The others outvote a kept time that is too late. It must also go, or it would count again when
  // one of them is silent.
  if (kept_offset_ && std::chrono::abs(*kept_offset_ - least) <= StoreTime::ahead_min) {
    kept_offset_ = std::max(*kept_offset_, least);
    return;
  }
  kept_offset_ = least;
  if (least + slowed(now) == store_time_ && members_.size() > 1) {
    settles_at_ = now + best_for;
  }
}

std::optional<StoreTime> ClusterClock::time(Instant now) const {
  const std::optional<Duration> utc = this->utc(now);
  if (!utc) {
    return std::nullopt;
  }
  const Duration time = std::max(*utc, shared_time(now).value_or(*utc));
  if (store_time_ > time + delay_max || (time > *utc + delay_max && now < settles_at_)) {
    return std::nullopt;
  }
  // Late reports can make `time` look ahead of `utc`, so only the lead within the reports proves
  // that. They also show a correction at once, while `utc` still keeps the best earlier reports.
  const auto clocks_lead = [time, now](const Clock& clock) {
    return clock.kept ? -clock.kept_ahead : now.time_since_epoch() + clock.utc.offset - time;
  };
  const Duration reported = -median(now, clocks_lead).value_or(Duration{});
  const bool is_exact = reported >= StoreTime::ahead_min && reported <= time - *utc + delay_max;
  return StoreTime{time, is_exact ? time - *utc : reported};
}

std::uint64_t ClusterClock::ahead_ms(Instant now) const {
  if (const std::optional<StoreTime> time = this->time(now)) {
    return time->ahead_ms();
  }
  const Duration store = store_time_.value_or(Duration{});
  return StoreTime{store, store - utc(now).value_or(store)}.ahead_ms();
}

Stamp ClusterClock::stamp(Instant now, FeatureLevel level) const {
  const StoreTime time = has(level, Feature::kept_time)
                             ? this->time(now).value_or(0)
                             : StoreTime{utc(now).value_or(Duration{}), Duration{}};
  Stamp stamp{.now_ms = std::max(time.now_ms(), Stamp::time_unknown),
              .feature_level = level,
              .ahead_ms = time.ahead_ms()};
  for (const NodeId member : members_) {
    const auto found = clocks_.find(member);
    const std::uint64_t limit = found == clocks_.end() ? 0 : found->second.memory_max;
    if (const Clock* const fresh = fresh_clock(member, now); fresh != nullptr && fresh->is_short) {
      stamp.memory_max = ClockReport::limit_in_shortage;
    } else if (limit != 0 && (stamp.memory_max == 0 || limit < stamp.memory_max)) {
      stamp.memory_max = limit;
    }
  }
  return stamp;
}

}  // namespace kv
