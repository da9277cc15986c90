// Changes the member list of a cluster: one list after another, each by a two-phase commit of its
// own.
//
// The replica that the operator asks proposes the next list, and commits it when all members have
// promised it. After its promise, a member neither begins nor promises transactions until it knows
// the result. These rules always hold:
//
// 1. A transaction counts promises under one list. Its messages carry the list's version; messages
//    of another list are ignored.
// 2. A list is committed when no transaction is running and all its members hold the same state.
//    Each promise includes a hash of the state.
// 3. A removed member must promise too, and then serves nobody. If it is silent, it counts as
//    dead. It may only be cut off, so each member stops granting it a ReadLease, and promises when
//    its last grant has ended. Without a majority of the old list, that proves nothing. Such a
//    change is forced: the operator confirms that the silent members have ended and stay stopped.
// 4. If a dead coordinator left a transaction in doubt, and all remaining members promised it, it
//    is committed with the list. Its client may have been told that it was done, but can't have
//    been told that it was not: see Denials.
// 5. A new member promises when it has a snapshot of the others' state on its disk.
// 6. A member that has promised waits for the proposer. If the proposer is lost, a change that
//    removes it can replace its change. For that, another member of the promised list must answer
//    and not know the list: then nothing was committed under it. Or all its members wait on other
//    disks: then nothing is left of it. If the new change fails, the older promise is valid again.
//
// The founders begin with a list without disk IDs, addresses and cluster ID. The first member
// completes it when all of them are there.
//
// Use it from one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/members.h"
#include "common/replica/members/pending_change.h"
#include "phase3_2pc/coordinator.h"
#include "phase3_2pc/members/known_processes.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/participant.h"
#include "phase3_2pc/replica/outbox.h"
#include "phase3_2pc/replica/peer_health.h"
#include "phase3_2pc/requests/read_lease.h"

namespace kv::two_phase {

class MemberChanges {
 public:
  /// These parts of the replica must outlive this object. `members` are the founders.
  struct Others {
    const Participant& participant;
    const Coordinator& coordinator;
    const PeerHealth& peer_health;
    const DiskIdentity& identity;
    const KnownProcesses& processes;
    const ReadLease& lease;
    Outbox& outbox;
  };
  MemberChanges(NodeId self, const std::vector<NodeId>& members, const TwoPhaseOptions& options,
                Others others);

  void recover(const Configured& configured);
  void recover(const Promises& promises) {
    promises_ = promises.items;
    promise_at_ = {};
  }
  /// Call it when this replica gets another disk or another snapshot, which has promised nothing.
  void forget_promises();
  /// Returns the given promises, for a record or a snapshot.
  Promises promises() const;
  const Configured& configured() const { return configured_; }

  /// The members according to this replica's durable state.
  const DisksOfCluster& now() const { return configured_.now; }
  /// The lists that this replica has promised or will promise.
  const std::vector<Promised>& pending() const { return promises_; }
  /// The highest feature level of the valid list and the promised ones.
  FeatureLevel promised_level() const;
  /// Whether a change runs. Then transactions neither begin nor get promises.
  bool pauses_transactions() const { return proposal_ || !promises_.empty(); }
  /// Whether this member has promised a list without itself, or has just learned that one is valid.
  bool is_leaving() const;
  /// `list` is valid and names this disk, but this disk has not promised it. So it is an older copy
  /// of the disk that did.
  bool has_lost_promise_of(const DisksOfCluster& list) const;
  /// Whether the member `node` counts as dead. Then ignore its messages, and send it none.
  bool takes_for_dead(NodeId node) const;
  /// Whether the newest promised list keeps `node`. An older promise may still take it for dead.
  bool is_spared(NodeId node) const;

  /// Starts a change: see kv::Members.
  void ask(Instant now, RequestId id, const MemberChange& change, Effects& out);
  /// The members, and nodes that join or leave.
  std::vector<Member> members() const;
  /// The node that this replica is adding, if any.
  std::vector<Member> invited() const { return request_.invited(); }
  /// This number rises whenever members() changes.
  std::uint64_t version() const { return version_ + request_.version(); }

  /// `node` waits on `disk` to become a member.
  void on_applicant(NodeId node, std::uint64_t disk);
  void on_proposal(Instant now, NodeId from, const Proposal& proposal);
  void on_promise(Instant now, NodeId from, const Promise& promise);
  void on_news(NodeId from, const ListNews& news);

  /// `roles_live` says that both roles run, so this replica can promise.
  void tick(Instant now, bool roles_live, Effects& out);
  Instant wake_at() const;

  /// Returns a list that has become valid, once. Its record is among the effects.
  std::optional<Configured> take_new() { return std::exchange(new_, std::nullopt); }

  /// The new member that needs a snapshot now, and the change that it is for.
  struct Newcomer {
    NodeId node;
    TxnId change;
  };
  std::optional<Newcomer> needs_snapshot(Instant now) const;
  /// The new member has received more of the snapshot, or all of it.
  void on_snapshot_progress(Instant now, bool all);
  /// This replica is the new member and has the complete snapshot for `change`. An empty ID means
  /// that it has none.
  void set_received_snapshot(const TxnId& change) { snapshot_for_ = change; }

 private:
  struct Proposing {
    Proposal proposal;
    std::optional<NodeId> newcomer;
    bool has_snapshot = false;
    Instant progress{};  // when something last happened
    Instant send_at{};
    std::map<NodeId, std::uint64_t> holds;  // who promised, and the hash of its state
    std::optional<Error> refused;
    bool needs_operator = false;
  };

  struct Leaving {
    std::string address;
    Instant until{};
  };

  static constexpr const char* another_disk = "it has another disk now";

  static std::string why_it_may_have_continued(NodeId proposer);
  void complete_list(Instant now);
  void advance_request(Instant now, Effects& out);
  Error propose(Instant now, Effects& out);
  bool has_latest_list() const;
  ChangeFacts facts(Instant now) const;
  std::uint64_t disk_of(const DiskOfMember& member) const;
  std::optional<std::string> plan_remove(Instant now, DisksOfCluster& next, Effects& out);
  FeatureLevel level_to_keep() const;
  std::optional<std::string> refusal_to_force(Instant now, const DisksOfCluster& next) const;
  std::uint64_t disk_of_applicant(Instant now, NodeId node) const;
  bool has_lost_disk(Instant now, NodeId node) const;
  void begin(Instant now, DisksOfCluster next, std::optional<NodeId> newcomer);
  void advance_proposal(Instant now, bool roles_live, Effects& out);
  std::optional<Error> why_impossible(Instant now) const;
  std::vector<NodeId> voters() const;
  bool have_all_promised(std::uint64_t holds) const;
  void commit(Instant now, Effects& out);
  void give_up(Instant now, const Error& why, Effects& out);
  void send_to_voters(const ListNews& news);
  void install(const Configured& configured);
  void send_promise(Instant now, bool roles_live);
  void record_promises();
  bool is_certainly_unused(const Promised& promised,
                           const std::function<bool(NodeId)>& is_there) const;
  bool has_lost_all_disks(Instant now, const Promised& promised) const;
  bool has_promised(const DisksOfCluster& list) const;
  std::optional<std::string> refusal_of(Instant now, const Proposal& proposal,
                                        DeadMember& lived) const;
  bool is_silent(NodeId node) const { return peer_health_.silent().contains(node); }
  std::optional<std::uint64_t> state_hash(Instant now, const std::vector<DeadMember>& dead) const;
  void end(Status status, const Error& why, Effects& out);

  const NodeId self_;
  const TwoPhaseOptions& options_;
  const Participant& participant_;
  const Coordinator& coordinator_;
  const PeerHealth& peer_health_;
  const DiskIdentity& identity_;
  const KnownProcesses& processes_;
  const ReadLease& lease_;
  Outbox& outbox_;

  Configured configured_;
  std::optional<Configured> new_;
  std::vector<Promised> promises_;  // the last one is valid; earlier ones return if it fails
  Instant promise_at_ = never;
  unsigned promised_times_ = 0;
  TxnId snapshot_for_;  // this replica is new, and has the complete snapshot for that change

  PendingChange request_;
  bool was_silent_ = false;  // whether its node was silent when it was requested …
  std::uint64_t boot_ = 0;   // … and that node's last known boot
  Error waits_for_;
  std::optional<Proposing> proposal_;
  std::uint64_t last_proposal_ = 0;
  /// The silent nodes whose removal was requested, with their last boots.
  std::map<NodeId, std::uint64_t> dead_;
  std::map<NodeId, std::uint64_t> later_boots_;  // later boots that others know of
  /// The nodes that were alive when they were removed. They must be told.
  std::map<NodeId, Leaving> left_;
  std::uint64_t version_ = 0;
  Instant check_at_{};
  Instant completes_at_{};  // the earliest time to complete the list
};

}  // namespace kv::two_phase
