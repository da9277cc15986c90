// What a proposer knows about slow links and disks, and how much longer its timeouts must be.
//
// Timeouts double with each ballot that fails on slow links, until they are long enough. A link
// counts as slow if long messages moved, or a Promise came too late. Other failures don't count:
// ballots that fail in a partition must not delay the election after it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/links/link_monitor.h"
#include "phase4_paxos/messages/leadership.h"

namespace kv::paxos {

class SlowLinks {
 public:
  void on_signal(Instant now, NodeId from, const wire::LinkSignal& signal) {
    monitor_.hear(now, from, signal);
    are_slow_ = are_slow_ || (signal.shows_transfer() && signal.busy_for() == Duration{});
  }
  wire::LinkMonitor& monitor() { return monitor_; }
  const wire::LinkMonitor& monitor() const { return monitor_; }

  /// That acceptor has announced a long Promise.
  void on_long_promise(NodeId from) { long_promises_.insert(from); }
  void on_promise(NodeId from) { long_promises_.erase(from); }
  bool expects_promise(NodeId from) const { return long_promises_.contains(from); }

  /// A Promise came after its ballot had failed.
  void on_late_promise() { are_slow_ = true; }
  /// Returns whether on_failed_ballot() would count a failure now.
  bool are_slow() const { return are_slow_; }
  void on_failed_ballot() {
    failures_ += std::exchange(are_slow_, false) ? 1 : 0;
    is_contested_ = true;
  }
  void on_working_leader() {
    failures_ = 0;
    is_contested_ = false;
    are_slow_ = false;
  }
  /// A heartbeat of another proposer, which this one follows. A new leader that has adopted long
  /// values begins with round 0, and works only when it gets a slot chosen. Its heartbeats alone
  /// prove nothing: a greater ballot may have won while they waited behind those values.
  void on_heartbeat(const Heartbeat& heartbeat, bool is_new_leader) {
    if (is_new_leader) {
      must_choose_ = heartbeat.round == 0 ? heartbeat.chosen + 1 : Slot{};
    }
    if (heartbeat.round > 0 && heartbeat.chosen >= must_choose_) {
      on_working_leader();
    }
  }
  Duration stretched(Duration timeout) const {
    const std::uint32_t unusual = std::max(failures_, failures_usual) - failures_usual;
    return timeout * (1 << std::min(unusual, doublings_max));
  }

  /// The members' syncs take up to this time: see wire::LinkSignal::slow_disks().
  void set_disk_delay(Duration delay) { disk_delay_ = delay; }
  /// How long phase 1 may wait for disks: two syncs at the other acceptors, then two at its own.
  Duration phase1_syncs() const { return 4 * disk_delay_; }
  /// After a failed ballot, the winner gets that time too. Heartbeats need no disk, so a dead
  /// leader is noticed at the usual time.
  Duration election_timeout(Duration timeout) const {
    return stretched(timeout) + (is_contested_ ? phase1_syncs() : Duration{});
  }

 private:
  static constexpr std::uint32_t failures_usual = 1;  // two proposers may start at the same time
  static constexpr std::uint32_t doublings_max = 4;

  wire::LinkMonitor monitor_;
  std::set<NodeId> long_promises_;  // announced, and not here yet
  bool are_slow_ = false;           // seen since the last failed ballot or working leader
  std::uint32_t failures_ = 0;      // ballots that failed on slow links, since a leader worked
  bool is_contested_ = false;       // any ballot has failed since then
  Slot must_choose_;                // the leader counts as working once this slot is chosen
  Duration disk_delay_{};
};

}  // namespace kv::paxos
