// Tells the peers how many clients subscribe to each pub/sub channel at this replica (its
// *counts*), and receives the peers' counts. The counts are not in the log or on the disk, and the
// protocol never sees these messages. The exchange runs from feature level 2 on.
//
// 1. Each peer gets a *stream* of updates, one at a time. An update has the counts that changed
//    after the version that the peer has acknowledged. A stream begins at version 0.
// 2. A peer that has lost that version gets a new stream. A newer stream replaces all its counts.
// 3. An update without counts is a *probe*. Probes serve as the heartbeat while this replica has
//    subscribers. They also follow an unanswered update. Otherwise nothing is sent.
// 4. An unanswered probe is also repeated through every other peer. The next update takes the path
//    of the first answer. Two replicas that both serve always reach a common peer.
// 5. A SubscriberCounts::Wait ends when all peers have acknowledged its version. Peers that have
//    not answered for answer_timeout are left out, so a dead peer delays only the first Wait.
// 6. A peer's counts expire when the peer has been silent for silence_timeout. They are dropped at
//    once if the peer leaves the cluster, or if it answers from a newer process. A busy peer
//    (busy_time.h) does not count as silent.
//
// Use it from one thread at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/replica/loop/subscriber_message.h"
#include "common/replica/members/members.h"
#include "common/store/changes/subscriber_counts.h"

namespace kv::host {

class SubscriberExchange {
 public:
  static constexpr Duration retry_interval = std::chrono::milliseconds{100};
  static constexpr Duration heartbeat_interval = std::chrono::milliseconds{500};
  static constexpr Duration answer_timeout = std::chrono::seconds{1};
  static constexpr Duration silence_timeout = std::chrono::seconds{3};
  /// An update takes no further counts once it has update_bytes_enough. At most peer_bytes_max are
  /// stored for one peer, and further channel names of that peer are ignored. Both limits measure
  /// bytes as SubscriberCounts::own_bytes_max does.
  static constexpr std::size_t update_bytes_enough = 256 * 1024;
  static constexpr std::size_t peer_bytes_max = 2 * SubscriberCounts::own_bytes_max;

  /// `counts` must outlive the exchange. `first_stream` should be higher than all stream numbers of
  /// this node's earlier processes. Otherwise the peers ignore this replica's updates for up to
  /// silence_timeout.
  SubscriberExchange(SubscriberCounts& counts, NodeId self, std::uint64_t first_stream)
      : counts_(counts), self_(self), first_stream_(first_stream), last_stream_(first_stream) {}

  void meet(const MemberList& members);
  /// Call it for each message from a peer. Returns true if the Replica must not get the message.
  bool receive(Instant now, NodeId from, ByteView bytes, std::vector<Send>& sends);
  /// Call it in each turn, after the other calls. Without subscribers it costs two comparisons.
  void tick(Instant now, std::vector<Send>& sends) {
    if (counts_.has_changed() || now >= due_) {
      work(now, sends);
    }
  }
  Instant due() const { return due_; }

 private:
  /// The state of the updates that this replica sends to one peer.
  struct Outgoing {
    std::uint64_t stream = 0;
    std::uint64_t acknowledged = 0;  // the newest version that the peer has acknowledged
    bool has_counts = false;         // true once subscriber counts were sent in this stream
    /// The number of the update that awaits its answer, or 0. No further subscriber counts are sent
    /// until that answer arrives.
    std::uint64_t awaited = 0;
    std::uint64_t answered = 0;  // the highest update number that was answered
    NodeId path;  // where updates are sent: to the peer itself, or to another peer that relays them
    Instant asked_at = never;  // since when the peer has owed an answer
    Instant probes_at{};
  };
  /// The subscriber counts that this replica has received from one peer.
  struct Incoming {
    std::uint64_t stream = 0;
    std::uint64_t version = 0;
    Instant heard_at{};
    /// The number of subscribers for each channel name. The bool in the key is true if the name is
    /// a pattern.
    std::map<std::pair<bool, Bytes>, std::uint32_t> counts{};
    std::size_t bytes = 0;
  };
  struct Peer {
    Outgoing out;
    Incoming in;
  };

  void advance_clock(Instant now);
  void on_protocol_message(Instant now, NodeId from, ByteView bytes);
  void on_update(const wire::SubscriberMessage& update, NodeId path, std::vector<Send>& sends);
  void on_answer(const wire::SubscriberMessage& answer, NodeId path);
  void set_count(Incoming& in, const SubscriberCount& count);
  void forget(Incoming& in);
  void begin_stream(Outgoing& out);

  void work(Instant now, std::vector<Send>& sends);
  Instant serve(NodeId node, Outgoing& out, std::uint64_t version, std::vector<Send>& sends);
  wire::SubscriberMessage next_probe(NodeId node, const Outgoing& out);
  bool has_owed(const Outgoing& out, Duration time) const {
    return out.asked_at != never && clock_ - out.asked_at >= time;
  }

  SubscriberCounts& counts_;
  const NodeId self_;
  const std::uint64_t first_stream_;
  std::uint64_t last_stream_;
  std::uint64_t last_number_ = 0;
  bool may_send_ = false;  // the feature level allows the exchange
  std::map<NodeId, Peer> peers_;
  /// The clock of all timers here; it leaves out the time in which this replica was paused or busy.
  Instant clock_{};
  Instant seen_at_{};
  Instant due_ = never;
};

}  // namespace kv::host
