// Tells a slow link from a dead peer, and a late message from a lost one, at any bandwidth.
//
// Heartbeats and answers queue behind a long message. Two rules keep that harmless:
//  - Moving bytes are a sign of life. The transport reports them to the receiver, which tells the
//    sender.
//  - A long message is not repeated because time has passed: the copy would only delay everything
//    behind it. The sender sends a short probe instead. A connection keeps the order, so the echo
//    shows that the message has arrived or is lost.
//
// If a network changes the order, a message may be repeated in vain. Use it from one thread.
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

/// With fewer unanswered bytes, a copy costs little more than a probe.
inline constexpr std::size_t long_message_bytes = 4096;

/// Sends the answer that `signal` needs, if any. Call it once for each signal. The answer waits for
/// the disk, as the protocol's answers do. So a replica whose disk hangs stays silent.
void answer_link_signal(NodeId from, const LinkSignal& signal, std::vector<Send>& sends);

class LinkMonitor {
 public:
  /// To one peer, while a question below has the answer no.
  static constexpr Duration probe_interval = std::chrono::milliseconds{20};
  /// The time that a peer gets to answer a message, after it has arrived.
  static constexpr Duration answer_timeout = std::chrono::milliseconds{50};

  void hear(Instant now, NodeId from, const LinkSignal& signal);

  /// Whether bytes of a long message moved to or from `peer` in the last `window`.
  bool transfers(Instant now, NodeId peer, Duration window) const;
  /// Answers to the messages from before this time would be here. Only probes advance it.
  Instant overdue_before(NodeId peer) const;

  /// Adds a probe to `sends`. The next two functions probe by themselves.
  void probe(Instant now, NodeId peer, std::vector<Send>& sends);
  /// Whether everything that was sent to `peer` until `sent_at` has arrived or is lost.
  bool has_passed(Instant now, NodeId peer, Instant sent_at, std::vector<Send>& sends);
  /// The same, and an answer that left within answer_timeout would be here too.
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
    Instant passed = Instant::min();   // the newest probe with an echo
    Instant overdue = Instant::min();  // messages from before this time are overdue
    // The next value of `overdue`, and when its echo came. A probe after answer_timeout confirms
    // it.
    Instant next_overdue = Instant::min();
    Instant next_echoed_at = Instant::min();
  };

  /// Probes unless the answer is `known`, and returns `known`.
  bool probe_unless(bool known, Instant now, NodeId peer, std::vector<Send>& sends);

  std::map<NodeId, Link> links_;
};

}  // namespace kv::wire
