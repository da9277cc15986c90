// Tells the peers how many subscribers this replica has, and learns theirs. The counts are not in
// the log or on the disk, and the protocol never sees these messages. The exchange runs from
// feature level 2 on.
//
// 1. Each peer gets a *stream* of updates, one at a time. An update has the counts that changed
//    after the version that the peer has acknowledged. A stream begins at version 0.
// 2. A peer that has lost that version gets a new stream. A newer stream replaces all its counts.
// 3. An update without counts is a *probe*. Probes are the heartbeat while this replica has
//    subscribers, and follow an update that has no answer. Otherwise nothing is sent.
// 4. An unanswered probe is repeated through every other peer too. The first answer shows the path
//    for the next update. Two replicas that serve always have a common neighbour.
// 5. A SubscriberCounts::Wait ends when all peers have its version, except those that have owed an
//    answer for answer_timeout. So a dead peer delays only the first one.
// 6. The counts of a peer expire with its silence. They end at once if it leaves the members, or if
//    a later process answers in its name. A peer that is busy (busy_time.h) is not silent.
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
  /// These count bytes like SubscriberCounts::own_bytes_max. A peer's further names are ignored.
  static constexpr std::size_t update_bytes_enough = 256 * 1024;
  static constexpr std::size_t peer_bytes_max = 2 * SubscriberCounts::own_bytes_max;

  /// `counts` must outlive it. `first_stream` should be above all streams of this node's earlier
  /// processes; if not, the peers count its subscribers up to silence_timeout later.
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
  /// What a peer knows of this replica.
  struct Outgoing {
    std::uint64_t stream = 0;
    std::uint64_t acknowledged = 0;  // a version
    bool has_counts = false;         // some were sent in this stream
    std::uint64_t awaited = 0;       // no counts leave before the answer to this number; 0: none
    std::uint64_t answered = 0;      // the highest number
    NodeId path;                     // the peer itself, or one that passes messages on
    Instant asked_at = never;        // it has owed an answer since then
    Instant probes_at{};
  };
  /// What this replica knows of a peer.
  struct Incoming {
    std::uint64_t stream = 0;
    std::uint64_t version = 0;
    Instant heard_at{};
    std::map<std::pair<bool, Bytes>, std::uint32_t> counts{};  // true: a pattern
    std::size_t bytes = 0;
  };
  struct Peer {
    Outgoing out;
    Incoming in;
  };

  void see_time(Instant now);
  void see_sign_of_life(Instant now, NodeId from, ByteView bytes);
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
  bool may_send_ = false;  // the feature level allows it
  std::map<NodeId, Peer> peers_;
  Instant clock_{};  // of all timers. It leaves out this replica's own pauses
  Instant seen_at_{};
  Instant due_ = never;
};

}  // namespace kv::host
