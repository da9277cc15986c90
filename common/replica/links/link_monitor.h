// Distinguishes a slow link from a dead peer, and a late message from a lost one, at any bandwidth.
//
// Heartbeats and answers queue behind a long message. Two rules keep that harmless:
//  - Any bytes that arrive show that the peer is alive. The transport reports them to the receiving
//    replica, which then signals the sender.
//  - A timeout alone never repeats a long message, because the copy would only delay everything
//    behind it. The sender sends a short probe instead. A connection keeps the order, so when the
//    probe's echo arrives, the message has either arrived or been lost.
//
// If the network reorders messages, a message may be repeated needlessly. Use a LinkMonitor from
// one thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/wire/link_signal.h"

namespace kv::wire {

/// A sender normally probes the link before it repeats a message. It skips the probe while fewer
/// bytes than this are unanswered, because such a short copy costs little more than the probe.
inline constexpr std::size_t long_message_bytes = 4096;

/// Adds the answer to `signal` to `sends`, if the signal needs one. Call it once for each signal.
/// The answer leaves after the pending records are durable, like the protocol's answers. So a
/// replica whose disk hangs sends no answers, and does not look healthy to its peers.
void answer_link_signal(NodeId from, const LinkSignal& signal, std::vector<Send>& sends);

class LinkMonitor {
 public:
  /// The pause between two probes to one peer, while has_passed() or is_overdue() returns false.
  static constexpr Duration probe_interval = std::chrono::milliseconds{20};
  /// The time that a peer gets to answer a message, counted from the message's arrival.
  static constexpr Duration answer_timeout = std::chrono::milliseconds{50};

  void hear(Instant now, NodeId from, const LinkSignal& signal);

  /// Whether bytes of a long message moved to or from `peer` in the last `window`.
  bool transfers(Instant now, NodeId peer, Duration window) const;
  /// Returns a cutoff time. If a message was sent to `peer` before the cutoff, its answer should
  /// have arrived by now. Only the echoes of probes advance this time.
  Instant overdue_before(NodeId peer) const;

  /// Adds a probe to `sends`. has_passed() and is_overdue() send probes by themselves when
  /// necessary.
  void probe(Instant now, NodeId peer, std::vector<Send>& sends);
  /// Whether every message that was sent to `peer` up to `sent_at` has either arrived or been lost.
  bool has_passed(Instant now, NodeId peer, Instant sent_at, std::vector<Send>& sends);
  /// Like has_passed(), but also requires that the peer has had answer_timeout to answer, and that
  /// such an answer would have arrived by now.
  bool is_overdue(Instant now, NodeId peer, Instant sent_at, std::vector<Send>& sends);
  /// Whether to repeat a message whose timeout is over. `unanswered_bytes` includes the message.
  bool may_repeat(Instant now, NodeId peer, Instant sent_at, std::size_t unanswered_bytes,
                  std::vector<Send>& sends) {
    return unanswered_bytes < long_message_bytes || is_overdue(now, peer, sent_at, sends);
  }

 private:
  struct Link {
    Instant moved_at = Instant::min();
    Instant probed_at = Instant::min();
    Instant passed = Instant::min();   // when the newest echoed probe was sent
    Instant overdue = Instant::min();  // messages sent before this time are overdue
    // Two probes are needed to show an overdue answer. The first probe's echo shows that the
    // earlier messages have arrived or are lost. The peer then gets answer_timeout to answer them,
    // and a second probe follows. Its echo would arrive behind those answers, so `overdue` can then
    // advance to the first probe's send time. These fields hold when the first probe was sent, and
    // when its echo arrived.
    Instant next_overdue = Instant::min();
    Instant next_echoed_at = Instant::min();
  };

  /// Returns `known`. If `known` is false, also sends a probe, at most once per probe_interval.
  bool probe_unless(bool known, Instant now, NodeId peer, std::vector<Send>& sends);

  std::map<NodeId, Link> links_;
};

}  // namespace kv::wire
