#include "server/replica/clock_watch.h"

#include <algorithm>
#include <utility>

#include "common/core/quorum.h"
#include "common/os/clock.h"
#include "common/wire/logfmt.h"

namespace kv::server {

/// If the process is paused between its readings of the two clocks, the report would wrongly show
/// that the kept time is ahead. So this function then reads both again.
ClockReport ClockWatch::read_own_clock() {
  for (Instant before = host::run_now();;) {
    const Duration utc = host::wall_now().time_since_epoch();
    const Instant after = host::run_now();
    if (after - std::exchange(before, after) < StoreTime::ahead_min / 2) {
      return clock_.report(self_, {.utc = utc, .memory_max = memory_max_}, after);
    }
  }
}

ClockReport ClockWatch::report() {
  const MutexLock lock{mutex_};
  return read_own_clock();
}

void ClockWatch::hear(NodeId node, const ClockReport& report) {
  const Instant now = host::run_now();
  {
    const MutexLock lock{mutex_};
    clock_.hear(node, report, now);
    if (now < warn_at_) {
      return;
    }
  }
  const Duration ahead = skew();
  if (std::chrono::abs(ahead) < skew_warned) {
    return;
  }
  {
    const MutexLock lock{mutex_};
    warn_at_ = now + warn_every;
  }
  notice_(Level::warn,
          wire::LogFields{}
              .add(wire::Event::clock_skew)
              .add("ahead_us", ahead.count())
              .add("why", "this machine's clock differs from the other replicas': check its NTP")
              .text());
}

void ClockWatch::hear_answer(NodeId node, const ClockReport& report, Instant asked_at) {
  const MutexLock lock{mutex_};
  if (report.utc > Duration{}) {
    answers_[node] = {.utc = report.utc, .asked_at = asked_at};
  }
}

void ClockWatch::set_members(std::vector<NodeId> members) {
  const MutexLock lock{mutex_};
  members_ = members;
  clock_.set_members(std::move(members));
}

void ClockWatch::set_members(const MemberList& list) {
  std::vector<NodeId> voters;
  for (const Member& member : list.members) {
    if (member.state >= MemberState::voter) {
      voters.push_back(member.node);
    }
  }
  if (!voters.empty()) {
    set_members(std::move(voters));
  }
}

Stamp ClockWatch::stamp(FeatureLevel level, std::optional<std::uint64_t> store_ms) {
  const MutexLock lock{mutex_};
  if (store_ms) {
    clock_.set_store_time(*store_ms, level);
  }
  read_own_clock();
  return clock_.stamp(host::run_now(), level);
}

std::uint64_t ClockWatch::time_ahead_ms() {
  const MutexLock lock{mutex_};
  read_own_clock();
  return clock_.ahead_ms(host::run_now());
}

/// Returns an upper bound of the cluster's time. The clock of a member without a recent answer
/// could show any time, so the bound allows for the worst case.
std::optional<Duration> ClockWatch::latest_utc(Instant now) const {
  std::vector<Duration> times;
  for (const NodeId member : members_) {
    const auto found = answers_.find(member);
    if (found != answers_.end() && now - found->second.asked_at <= ClusterClock::fresh_for) {
      times.push_back(found->second.utc + (now - found->second.asked_at));
    }
  }
  if (times.size() < majority(members_.size())) {
    return std::nullopt;
  }
  std::ranges::sort(times);
  return times[members_.size() - majority(members_.size())];
}

/// The process may be paused between two clock readings, which must not look like skew. So the
/// monotonic clock is read both before and after the time of day, and each comparison uses the
/// reading that gives the smaller skew.
Duration ClockWatch::skew() {
  const MutexLock lock{mutex_};
  const Instant before = host::run_now();
  const ClockReport own = read_own_clock();
  const Instant after = host::run_now();
  answers_[self_] = {.utc = own.utc, .asked_at = before};
  if (const auto earliest = clock_.utc(before); earliest && own.utc < *earliest) {
    return own.utc - *earliest;
  }
  const std::optional<Duration> latest = latest_utc(after);
  return latest && own.utc > *latest ? own.utc - *latest : Duration{};
}

}  // namespace kv::server
