// Decides whether this replica's disk may vote for its node. Phases 3, 4 and 5 use the same rules.
//
// A replica that lost its disk has forgotten its promises, and can't know that: an empty disk looks
// like that of a new cluster. So each disk gets an ID when it is first used, and the other replicas
// remember that ID. A disk that may not vote, and needs `quintet ctl add`, is *waiting*. The rules:
//
// 1. The member list decides. It is replicated state: the cluster's ID, and each member's node,
//    disk and address. A disk that is not in the newest known list must not vote.
// 2. Before there is a list, only founders (the cluster's first members) may vote. A founder votes
//    after enough other founders have durably recorded its disk as the first disk of its node. Two
//    disks of the same node can't both collect enough such records. A replica that was started to
//    join records no founder's disk. The founders still don't give up on that replica until they
//    hear from a member, because an operator may yet make it a founder, with a restore or with
//    --found.
// 3. An empty disk must not found a second cluster. So a founder first listens for a moment for
//    members of an existing cluster.
// 4. A disk that was refused, removed or found to be outdated waits, even after a restart. Only a
//    member list that names the disk ends the wait.
// 5. A disk may have been replaced by an older copy, which has forgotten promises. So the other
//    members remember the last time that a replica started on the disk. They accept a later start
//    only if its history includes the remembered start (start_history.h). A restarted member asks
//    the others what they remember. It votes when all have answered, or after a timeout, because
//    members may be down. If they know a start or a write (DiskStart::mark) that the disk lacks,
//    the disk waits. (Phase 3 needs all answers, and compares processes itself. In phase 4,
//    acceptors answer at once.)
// 6. Each founder proposes a feature level for the new cluster. A disk that begins empty proposes
//    its program's level, and keeps that proposal. All other disks propose level 1. While the
//    members are exactly the founders, the list gets the lowest proposal. So a new cluster starts
//    at the highest level that all founders support, and neither a newer program nor a restore
//    raises the level of existing data.
//
// In addition, each protocol counts a vote or an acknowledgement only for the disk in its own
// member list. A promise of one disk never counts for another disk of the same node.
//
// The class does no I/O. Its caller passes in the time and the messages, and gets records, messages
// and log lines back through IdentityOutput.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/time.h"
#include "common/kv/feature_level.h"
#include "common/replica/members/announcements.h"
#include "common/replica/members/start_history.h"

namespace kv {

enum class DiskMemberState : std::uint8_t {
  founding,  // the cluster is new, and the disk may not vote yet
  /// The disk does not belong to a member, and waits for a member list that names the disk.
  waiting,
  member,  // the disk votes for its node
};
constexpr DiskMemberState last_of(DiskMemberState) {
  return DiskMemberState::member;
}

/// The disk ID and the address of a member.
struct DiskOfMember {
  NodeId node;
  std::uint64_t disk = 0;  // 0 for a founder's disk that is not known yet
  /// The member's RPC address. If it is empty, the other replicas use the address in their --peers.
  std::string address;

  bool operator==(const DiskOfMember&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("disk", self.disk);
    visit("address", self.address);
  }
};

/// A committed member list, with the disk ID of each member. A committed list is never undone.
struct DisksOfCluster {
  /// The cluster's ID, a random number that is chosen with the first member list. 0 means that
  /// there is no member list yet.
  std::uint64_t cluster = 0;
  std::uint64_t version = 0;  // rises with each new member list
  std::vector<DiskOfMember> members;
  FeatureLevel feature_level = first_feature_level;

  bool operator==(const DisksOfCluster&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("cluster", self.cluster);
    visit("version", self.version);
    visit("members", self.members);
    visit("feature_level", self.feature_level);
  }
  /// Returns the entry of `node`, or null if the node is not a member.
  const DiskOfMember* find(NodeId node) const;
};

/// The handshake in which a replica describes its disk to another replica. The replica sends it
/// when a connection begins, and repeatedly while it may not vote. All three protocols use this
/// message, and common/replica/members/handshake.h encodes it.
struct Handshake {
  /// The ID of the sender's disk, or 0 if the sender has no disk ID to compare.
  std::uint64_t disk = 0;
  DiskMemberState state = DiskMemberState::founding;
  bool asks = false;     // the sender wants an answer
  bool answers = false;  // this message is an answer
  /// Set in an answer: the disk ID that the sender has on record for the receiver's node, or 0 if
  /// the sender can't tell.
  std::uint64_t noted = 0;
  DisksOfCluster list;  // the newest member list that is durable at the sender
  /// The sender's latest start on its disk. Only questions and answers have it; otherwise its
  /// `number` is 0.
  DiskStart start;
  /// Set in an answer: the latest start of the receiver's node as a member, as the sender remembers
  /// it.
  DiskStart known;
  StartHistory history;  // the sender's earlier starts, before `start`
  /// The highest feature level that the sender's program supports.
  FeatureLevel feature_level_max = first_feature_level;
  std::string address;  // the sender's RPC address; empty if the sender does not know it
  /// The feature level that the sender proposes for a new cluster (rule 6 at the top of this file).
  FeatureLevel founding_level = first_feature_level;

  bool operator==(const Handshake&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("disk", self.disk);
    visit("standing", self.state);
    visit("asks", self.asks);
    visit("answers", self.answers);
    visit("noted", self.noted);
    visit("list", self.list);
    visit("start", self.start);
    visit("known", self.known);
    visit("history", self.history);
    visit("feature_level_max", self.feature_level_max);
    visit("address", self.address);
    visit("founding_level", self.founding_level);
  }
};

/// True if the sender waits to join a cluster, and has not received a member list from any cluster
/// yet.
inline bool is_of_an_empty_disk(const Handshake& handshake) {
  return handshake.state == DiskMemberState::waiting && handshake.list.cluster == 0;
}

/// The facts about one node's disk that must survive a crash. The protocol writes them as a record.
/// After a restart, it reads them from its records and snapshots, and passes them to
/// DiskIdentity::recover().
struct DiskNote {
  NodeId node;
  std::uint64_t disk = 0;  // the disk's ID; 0 if only `start` is known
  DiskStart start;         // the node's latest start as a member
  // The remaining fields are set only in the note about this replica's own disk.
  bool speaks = false;  // true if the disk belongs to a member, and so may vote
  /// True if this disk has ever had the member state `waiting`: it was started to join a cluster,
  /// or was refused or removed. Its node may then have had an earlier disk, whose records of the
  /// founders' disk IDs are lost. So this replica must not confirm to another founder that the
  /// founder still runs on its first disk.
  bool waited = false;
  /// The version of the member list that accepted or removed the disk; 0 for a founder's disk.
  std::uint64_t since = 0;
  StartHistory history;  // the disk's earlier starts, before `start`
  /// The feature level that the disk proposes for a new cluster (rule 6 at the top of this file).
  FeatureLevel founding_level = first_feature_level;

  bool operator==(const DiskNote&) const = default;
};

/// Returns why two replicas must not exchange any messages except handshakes, or nothing if they
/// may. Both replicas compute the same result.
std::optional<std::string_view> refusal_between(NodeId one, const Handshake& handshake_of_one,
                                                NodeId other, const Handshake& handshake_of_other);

/// Receives the records, messages and log lines that a DiskIdentity produces.
class IdentityOutput {
 public:
  virtual ~IdentityOutput() = default;
  virtual void record(const DiskNote& note) = 0;
  /// Sends the handshake, but only after all earlier records are durable.
  virtual void send(NodeId to, const Handshake& handshake) = 0;
  /// Writes a log line. `fields` are key=value pairs.
  virtual void log_event(Level level, std::string_view fields) = 0;
};

/// The value of DiskIdentity::Options::mark_after that the server programs use.
inline constexpr Duration servers_mark_after = std::chrono::milliseconds{500};

class DiskIdentity {
 public:
  struct Options {
    /// If true, a disk votes only after every other founder has recorded it. 2PC needs all replicas
    /// anyway. If false, a majority of the others is enough.
    bool all_founders = false;
    Duration listen = std::chrono::milliseconds{400};  // the wait before a founder's first vote
    /// The interval at which a replica that may not vote yet repeats its questions to the others.
    Duration ask_every = std::chrono::milliseconds{100};
    /// After a restart, a member waits at most this long for the others to confirm that its disk is
    /// not an older copy, and does not vote meanwhile. 0 turns this check off.
    Duration silent_at_start{};
    /// This long after a write, a member increases DiskStart::mark and tells the others, so that
    /// they can recognize a disk copy from before the write. 0 means never.
    Duration mark_after{};
    /// The highest feature level that this replica's program supports.
    FeatureLevel feature_level_max = newest_feature_level;
  };

  /// `founders` are the nodes of all founders, sorted by number. If `self` is not among them, this
  /// replica joins an existing cluster, and contacts these nodes.
  DiskIdentity(NodeId self, std::vector<NodeId> founders, Options options);

  /// Sets the RPC address at which others reach this replica. The address goes into the member list
  /// if the list has none for this node yet.
  void set_address(const std::string& address) { own_.address = address; }

  // When the replica starts, call recover() for each note in its records and snapshots. Then call
  // start().

  void recover(const DiskNote& note);
  /// Call it if the disk holds data, even if it has no ID: the data was restored from a backup, or
  /// an old version wrote it.
  void set_has_data() { has_data_ = true; }
  /// `fresh` is a random number other than 0, which becomes the disk's ID if the disk has none yet.
  /// `list` is the member list in the replica's durable state.
  void start(Instant now, std::uint64_t fresh, const DisksOfCluster& list, IdentityOutput& output);

  // The protocol reports its events through the following functions.

  /// Call it when the replica's durable state has a new member list. Older lists are ignored.
  void learn(const DisksOfCluster& list, IdentityOutput& output);
  void on_handshake(Instant now, NodeId from, const Handshake& handshake, IdentityOutput& output);
  void tick(Instant now, IdentityOutput& output);
  /// Call it when the replica has applied a write. The call schedules an increase of
  /// DiskStart::mark (see Options::mark_after).
  void on_write(Instant now) {
    if (mark_at_ == never && options_.mark_after > Duration{}) {
      mark_at_ = now + options_.mark_after;
    }
  }
  /// Records that the replica's own data needs this feature level. Returns true if the program does
  /// not support the level. The replica must then stop reading and writing its data, and leave the
  /// protocol.
  bool on_feature_level(FeatureLevel level);
  Instant wake_at() const;
  /// Call it when the disk turns out to be an older copy, which has lost later promises. The disk
  /// gets the new ID `fresh`, which must not be 0, and waits until a member list names that ID.
  void disown(std::uint64_t fresh, std::string_view why, IdentityOutput& output);

  // Queries.

  /// True if this replica may vote, promise, acknowledge and serve.
  bool may_vote() const { return is_member() && silent_until_ == Instant{}; }
  /// True if another replica remembers a start that this disk lacks, so the disk is an older copy.
  /// The protocol must then call disown().
  bool is_older_copy() const { return is_older_copy_; }
  DiskMemberState state() const { return state_; }
  /// Returns the ID of this replica's disk. start() or recover() must have been called.
  std::uint64_t disk() const;
  /// Returns the version of the member list that accepted this disk, or 0 for a founder's disk.
  std::uint64_t since() const { return since_; }
  /// True if another replica's member list names this disk, but this replica's own list does not
  /// yet. This replica may then receive the cluster's state, but may not vote.
  bool is_expected() const { return expected_; }
  /// Returns the ID of another founder's first disk, or 0 if this replica has not recorded it.
  std::uint64_t first_disk_of(NodeId node) const;
  /// Returns the latest start of `node` that this replica knows of.
  DiskStart start_of(NodeId node) const;
  /// Returns the newest known member list, which may come from another replica. Use the list to
  /// find the other members, but not to count votes.
  const DisksOfCluster& newest_list() const;
  /// Returns the handshake to send when a connection begins. Its disk ID may be 0 if this
  /// program could not start because its data needs a higher feature level.
  Handshake handshake() const;
  /// Returns the value for MemberList::handshake. Before there is a member list, the result
  /// includes the disk IDs that this replica has recorded for the founders (the cluster's first
  /// members). The transport can then refuse a founder that appears with a different disk ID.
  Handshake handshake_with_founders() const;
  /// Returns the number of recorded disk IDs. When the number rises, the result of
  /// handshake_with_founders() has changed.
  std::size_t disks_noted() const { return disks_.size(); }
  /// Returns handshake() with a request for an answer. Send it only after all earlier records
  /// are durable.
  Handshake question() const;
  NodeId self() const { return self_; }
  /// Returns the announcements of the nodes that wait to become members.
  const Announcements& applicants() const { return applicants_; }
  Announcements& applicants() { return applicants_; }
  /// Returns the last announcement that `node` made from `disk`, or null if there is none. `node`
  /// may be this replica.
  const Announcement* announcement_of(NodeId node, std::uint64_t disk) const;
  /// Returns the RPC address that `node` announced from `disk`, or an empty string.
  std::string_view address_of(NodeId node, std::uint64_t disk) const;
  /// Returns the feature level in this replica's member list. If the data or the cluster needs a
  /// level that this program does not support, returns that higher level.
  FeatureLevel feature_level() const;
  /// True if the replica still waits for its first member list, which may bring a higher feature
  /// level.
  bool awaits_feature_level() const;
  /// Returns the minimum feature level for a member list with these members. If they are exactly
  /// the founders, that is the lowest level that any of them proposes. Otherwise it is level 1.
  /// `Listed` must have the fields `node` and `disk`.
  template <typename Listed>
  FeatureLevel founding_level(const std::vector<Listed>& members) const {
    FeatureLevel level =
        members.size() == founders_.size() ? own_.founding_level : first_feature_level;
    for (auto each = members.begin(); each != members.end() && level > first_feature_level;
         ++each) {
      level = std::min(level, offer_of(each->node, each->disk));
    }
    return level;
  }
  bool supports(FeatureLevel level) const { return level <= options_.feature_level_max; }
  /// True if the replica's data needs a higher feature level than this program supports.
  bool has_too_new_data() const { return !supports(data_level_); }
  /// Returns all notes that a snapshot must include.
  std::vector<DiskNote> notes() const;

 private:
  bool is_member() const { return state_ == DiskMemberState::member; }
  bool is_founder(NodeId node) const;
  bool may_vouch() const;
  void record_members(NodeId from, const Handshake& accepted, IdentityOutput& output);
  FeatureLevel offer_of(NodeId node, std::uint64_t disk) const;
  std::size_t vouchers_needed() const;
  void answer(NodeId from, const Handshake& asked, IdentityOutput& output);
  void on_member_list(NodeId from, const Handshake& handshake, IdentityOutput& output);
  void on_answer(Instant now, NodeId from, const Handshake& answer, IdentityOutput& output);
  bool compares_starts() const { return options_.silent_at_start > Duration{}; }
  void remember_start(NodeId of, const Handshake& handshake, IdentityOutput& output);
  void compare_start(NodeId with, const Handshake& answer, IdentityOutput& output);
  DiskStart own_start() const;
  void raise_mark(IdentityOutput& output);
  void on_announcement(Instant now, NodeId from, const Handshake& handshake);
  DiskNote note_of(NodeId node) const;
  std::vector<NodeId> others() const;
  void become_member_if_vouched_for(Instant now, IdentityOutput& output);
  void become_member(std::uint64_t since, IdentityOutput& output);
  void begin_waiting(std::string_view why, NodeId by, IdentityOutput& output);
  void log_refusal(std::string_view why, NodeId by, IdentityOutput& output);
  bool names_this_disk(const DisksOfCluster& list) const;
  std::vector<NodeId> nodes_to_ask() const;
  void record_own(IdentityOutput& output) const;

  const NodeId self_;
  const std::vector<NodeId> founders_;
  const Options options_;
  /// The IDs of the founders' first disks, and the ID of this replica's own disk.
  std::map<NodeId, std::uint64_t> disks_;
  DiskMemberState state_ = DiskMemberState::founding;
  bool waited_ = false;
  std::uint64_t since_ = 0;
  bool expected_ = false;
  bool refusal_logged_ = false;
  bool has_data_ = false;
  bool has_heard_member_ = false;
  /// The latest start of each other member, and this replica's own latest start.
  std::map<NodeId, DiskStart> starts_;
  StartHistory history_;  // the earlier starts on this replica's disk
  /// The nodes that have confirmed since this replica started that its disk is not an older copy.
  std::set<NodeId> compared_;
  /// Until this time, a restarted member waits for those confirmations and does not vote. 0 if it
  /// is not waiting for them.
  Instant silent_until_{};
  bool is_older_copy_ = false;
  DisksOfCluster list_;   // the member list in this replica's own durable state
  DisksOfCluster heard_;  // the newest member list that another replica has sent
  std::set<NodeId> vouchers_;
  std::set<NodeId> cannot_vouch_;  // the founders that don't know this node's first disk
  Instant founds_at_ = never;
  Instant ask_at_ = never;
  Instant mark_at_ = never;
  Announcement own_;  // this replica's own announcement; its `disk` is 0 before start()
  Announcements applicants_;
  Announcements announced_;  // the announcements of the nodes that are not applicants
  FeatureLevel data_level_ = first_feature_level;
};

}  // namespace kv
