// Forwards updates to the home of their key, and accepts forwarded updates from others.
//
// Each forwarded copy counts once: it is meant for one boot of its receiver, which remembers the
// numbers it has seen. An update without a client's ID is sent as one copy. It is sent again only
// if the receiver says that it did not take the first one. An update with an ID is sent again when
// no reply comes; the session makes sure that it is executed once. A reply that says "not done"
// goes to the client only when no other copy can still be executed.
//
// A forwarded update becomes a transaction that this node must promise too, and the Commit is the
// client's answer. If the home is silent for too long, the answer is `unknown`, even if this node
// has promised nothing: another member may have, and may be the only one that remains (see
// Denials). From then on the participant, which asks here first, refuses that promise.
//
// A home that has just started drops updates. So they wait here until it is ready, and an update
// that never left is certainly not done.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <unordered_map>
#include <vector>

#include <boost/container/small_vector.hpp>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/replica/outbox.h"

namespace kv::two_phase {

class Forwards {
 public:
  Forwards(NodeId self, const TwoPhaseOptions& options, Outbox& outbox)
      : self_(self), options_(options), outbox_(outbox) {}
  Forwards(const Forwards&) = delete;
  Forwards& operator=(const Forwards&) = delete;

  /// Exactly one answer follows, unless the process ends.
  void forward(Instant now, RequestId id, const Command& command, NodeId to, Effects& out);
  void on_reply(Instant now, NodeId from, const ForwardReply& reply, Effects& out);
  /// Whether this copy is new and meant for this boot. The caller ignores any other copy.
  bool accept(NodeId from, std::uint64_t from_boot, std::uint64_t boot, const Forward& forward);
  void on_header(NodeId from, const Header& header);
  /// Notes whether `home` takes updates, according to its last heartbeat.
  void set_home_ready(Instant now, NodeId home, bool is_ready);
  /// These homes left the cluster and will not reply.
  void drop_homes(const std::vector<NodeId>& left, Effects& out);

  // This node's participant calls these, for a transaction of `asker`.
  /// Whether the participant may promise the transaction. If so, its outcome is the client's
  /// answer.
  bool promise(const Asker& asker);
  void on_outcome(const Asker& asker, bool commit, Reply reply, Effects& out);

  /// The coordinator starts with this boot number, which the copies carry.
  void start(std::uint64_t boot) { boot_ = boot; }
  /// The coordinator's role has crashed, and this object belongs to it. The next tick() answers the
  /// waiting clients.
  void die();
  void tick(Instant now, Effects& out);
  Instant wake_at() const;
  std::size_t waiting() const { return waiting_.size(); }

 private:
  using Numbers = boost::container::small_vector<std::uint64_t, 2>;

  struct Waiting {
    RequestId id;
    Forward forward;  // its last copy
    NodeId to;
    Instant began{};
    Instant deadline{};
    Instant sent_at{};
    std::uint64_t copies_sent = 0;
    Numbers copies;               // the copies that have no reply
    Numbers promised;             // the copies that became a transaction with unknown outcome
    bool home_restarted = false;  // an earlier boot of the home may have begun a copy
  };
  struct Due {
    Instant at;
    RequestId id;
  };
  struct Seen {  // copies received from another node
    std::uint64_t boot = 0;
    std::uint64_t oldest = 0;
    std::deque<std::uint64_t> numbers;  // sorted
  };

  void send_copy(Instant now, Waiting& waiting);
  static Status status_if_given_up(const Waiting& waiting);
  void end(RequestId id, Reply reply, Effects& out);

  const NodeId self_;
  const TwoPhaseOptions& options_;
  Outbox& outbox_;
  std::uint64_t boot_ = 0;  // 0: not running
  std::uint64_t last_number_ = 0;
  std::unordered_map<RequestId, Waiting> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::map<std::uint64_t, RequestId> copies_;  // by number
  std::deque<Due> dues_;
  std::map<NodeId, std::uint64_t> boots_;
  std::set<NodeId> ready_;  // the homes that take updates
  std::map<NodeId, Seen> seen_;
  std::vector<Answer> orphans_;
};

}  // namespace kv::two_phase
