#include "common/replica/links/link_monitor.h"

#include <algorithm>

namespace kv::wire {

void answer_link_signal(NodeId from, const LinkSignal& signal, std::vector<Send>& sends) {
  if (signal.event == LinkEvent::arriving && signal.busy_for() == Duration{}) {
    sends.push_back({from, encode_link_signal({.event = LinkEvent::receiving})});
  } else if (signal.event == LinkEvent::probe) {
    sends.push_back({from, encode_link_signal({LinkEvent::echo, signal.probed_at})});
  }
}

void LinkMonitor::hear(Instant now, NodeId from, const LinkSignal& signal) {
  Link& link = links_[from];
  if (signal.shows_transfer()) {
    link.moved_at = now;
  }
  // Ignore the echo of a probe that an earlier process or another role sent, because its timestamp
  // may be later than this monitor's last probe.
  if (signal.event != LinkEvent::echo || signal.probed_at > link.probed_at) {
    return;
  }
  link.passed = std::max(link.passed, signal.probed_at);
  if (signal.probed_at >= link.next_echoed_at + answer_timeout) {
    link.overdue = link.next_overdue;
    link.next_overdue = signal.probed_at;
    link.next_echoed_at = now;
  }
}

bool LinkMonitor::transfers(Instant now, NodeId peer, Duration window) const {
  const auto link = links_.find(peer);
  return link != links_.end() && link->second.moved_at >= now - window;
}

Instant LinkMonitor::overdue_before(NodeId peer) const {
  const auto link = links_.find(peer);
  return link == links_.end() ? Instant::min() : link->second.overdue;
}

/// The probe leaves after the pending records are durable, so it cannot overtake the messages that
/// wait for those records.
void LinkMonitor::probe(Instant now, NodeId peer, std::vector<Send>& sends) {
  links_[peer].probed_at = now;
  sends.push_back({peer, encode_link_signal({LinkEvent::probe, now})});
}

bool LinkMonitor::has_passed(Instant now, NodeId peer, Instant sent_at, std::vector<Send>& sends) {
  return probe_unless(sent_at <= links_[peer].passed, now, peer, sends);
}

bool LinkMonitor::is_overdue(Instant now, NodeId peer, Instant sent_at, std::vector<Send>& sends) {
  return probe_unless(sent_at < overdue_before(peer), now, peer, sends);
}

bool LinkMonitor::probe_unless(bool known, Instant now, NodeId peer, std::vector<Send>& sends) {
  if (!known && links_[peer].probed_at <= now - probe_interval) {
    probe(now, peer, sends);
  }
  return known;
}

}  // namespace kv::wire
