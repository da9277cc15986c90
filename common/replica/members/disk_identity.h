// Decides whether this replica's disk may vote for its node. Phases 3, 4 and 5 use the same rules.
//
// A replica that lost its disk has forgotten its promises, and can't know that: an empty disk looks
// like that of a new cluster. So each disk gets an ID when it is first used, and the other replicas
// remember it. The rules:
//
// 1. The member list decides. It is replicated state: the cluster's ID, and each member's node,
//    disk and address. A disk that is not in the newest known list must not vote.
// 2. Before there is a list, only founders may vote. A founder votes after enough other founders
//    have durably recorded its disk as the first one of its node. Two disks of the same node can't
//    both collect enough such records. A disk that joins records no founder's disk. Until a member
//    is heard, the founders still wait for such a disk: its directory may yet be restored or
//    founded.
// 3. An empty disk must not found a second cluster. So a founder first listens for a moment for
//    members of an existing cluster.
// 4. A disk that was refused, disowned or removed waits, also after a restart. Only a list that
//    names the disk ends the wait.
//
// 5. A disk may be an older copy of itself, which has forgotten promises. So the others remember
//    its last start, and accept a later one only with a history that includes it (start_history.h).
//    A member that starts asks them. It votes when all have answered, or after a timeout, because
//    members may be down. If they know a start or a mark that the disk lacks, the disk waits.
//    (Phase 3 needs all answers, and compares processes itself. In phase 4, acceptors answer at
//    once.)
//
// 6. A founder's disk that begins empty offers its program's feature level, and keeps that offer.
//    All other disks offer level 1. While the members are exactly the founders, the list gets the
//    lowest of their offers. So a new cluster starts at the highest level that all founders
//    support, and neither a newer program nor a restore raises the level of existing data.
//
// In addition, each protocol counts a vote or an acknowledgement only for the disk in its own
// member list. A promise of one disk never counts for another disk of the same node.
//
// The class does no I/O. It is told everything and answers through IdentityOutput.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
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

enum class DiskStanding : std::uint8_t {
  founding,  // the cluster is new, and the disk may not vote yet
  waiting,   // the disk is not a member's, and waits for a member list that names it
  member,    // the disk votes for its node
};
constexpr DiskStanding last_of(DiskStanding) {
  return DiskStanding::member;
}

/// The disk and the address of a member.
struct DiskOfMember {
  NodeId node;
  std::uint64_t disk = 0;  // 0 for a founder's disk that is not known yet
  std::string address;     // the member's RPC address; if empty, the others' flags have it

  bool operator==(const DiskOfMember&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("disk", self.disk);
    visit("address", self.address);
  }
};

/// The members according to a committed configuration, which can't be undone.
struct DisksOfCluster {
  /// The cluster's ID, drawn with the first list; 0: there is no list yet.
  std::uint64_t cluster = 0;
  std::uint64_t version = 0;  // rises with each list
  std::vector<DiskOfMember> members;
  FeatureLevel feature_level = first_feature_level;

  bool operator==(const DisksOfCluster&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("cluster", self.cluster);
    visit("version", self.version);
    visit("members", self.members);
    visit("feature_level", self.feature_level);
  }
  /// Null if `node` is no member.
  const DiskOfMember* find(NodeId node) const;
};

/// What a replica tells another about its disk: when a connection between them begins, and
/// repeatedly while it may not vote. All three protocols use this message;
/// common/replica/members/introduction.h has its bytes.
struct Introduction {
  std::uint64_t disk = 0;  // the sender's; 0: it has none to compare
  DiskStanding standing = DiskStanding::founding;
  bool asks = false;     // the sender wants an answer
  bool answers = false;  // this message is an answer
  /// In an answer: the first disk that the sender knows of the receiver's node; 0 if it can't tell.
  std::uint64_t noted = 0;
  DisksOfCluster list;   // the newest one that is durable at the sender
  DiskStart start;       // the sender's last one, in questions and answers; number 0: none
  DiskStart known;       // an answer: the last start of the receiver's node as a member
  StartHistory history;  // before `start`
  FeatureLevel feature_level_max = first_feature_level;  // of the sender's program
  std::string address;  // of the sender's RPC; empty: it does not know
  FeatureLevel founding_level = first_feature_level;  // what the sender's disk offers (rule 6)

  bool operator==(const Introduction&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("disk", self.disk);
    visit("standing", self.standing);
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

/// True if the disk is not a founder's, and no cluster has given it anything yet.
inline bool is_of_an_empty_disk(const Introduction& introduction) {
  return introduction.standing == DiskStanding::waiting && introduction.list.cluster == 0;
}

/// What must be durable about a disk. The protocol writes it as a record, and returns it from
/// records and snapshots after a restart.
struct DiskNote {
  NodeId node;
  std::uint64_t disk = 0;  // 0: only `start` is known
  DiskStart start;         // the last one as a member
  // The rest is about this replica's own disk:
  bool speaks = false;      // it is a member's disk
  bool waited = false;      // it can't be a founder's first disk any more
  std::uint64_t since = 0;  // the version of the list that accepted it; 0: it is a founder's
  StartHistory history;     // before `start`
  FeatureLevel founding_level = first_feature_level;  // what it offers (rule 6)

  bool operator==(const DiskNote&) const = default;
};

/// Returns why two replicas may exchange only introductions, or null if they may talk. Both ends
/// get the same result.
const char* refusal_between(NodeId one, const Introduction& introduction_of_one, NodeId other,
                            const Introduction& introduction_of_other);

/// What a DiskIdentity wants done.
class IdentityOutput {
 public:
  virtual ~IdentityOutput() = default;
  virtual void record(const DiskNote& note) = 0;
  /// Send it when the records before it are durable.
  virtual void send(NodeId to, const Introduction& introduction) = 0;
  /// A log line: fields in logfmt.
  virtual void note(Level level, std::string_view fields) = 0;
};

/// DiskIdentity::Options::mark_after of the servers.
inline constexpr Duration servers_mark_after = std::chrono::milliseconds{500};

class DiskIdentity {
 public:
  struct Options {
    /// If true, a disk votes only after every other founder has recorded it. 2PC needs all replicas
    /// anyway. If false, a majority of the others is enough.
    bool all_founders = false;
    Duration listen = std::chrono::milliseconds{400};     // the wait before a founder's first vote
    Duration ask_every = std::chrono::milliseconds{100};  // while the disk may not vote
    /// A member that starts waits this long for the others' answers. With 0 it does not ask them.
    Duration silent_at_start{};
    /// How long after a write a member raises its mark (DiskStart), and tells the others; 0: never.
    Duration mark_after{};
    FeatureLevel feature_level_max = newest_feature_level;  // the highest that it supports
  };

  /// `founders`: all founders by number, with `self`. If `self` is not among them, it joins an
  /// existing cluster and asks these nodes.
  DiskIdentity(NodeId self, std::vector<NodeId> founders, Options options);

  /// Where others reach this replica's RPC. The member list gets it, if it has no address yet.
  void set_address(const std::string& address) { own_.address = address; }

  // After a start: first recover() from records and snapshots, then start().

  void recover(const DiskNote& note);
  /// The disk is not empty, even if it has no ID: it was restored, or an old version wrote it.
  void see_data() { has_data_ = true; }
  /// If the disk has no ID yet, it gets `fresh` (not 0). `list` comes from the replica's durable
  /// state.
  void start(Instant now, std::uint64_t fresh, const DisksOfCluster& list, IdentityOutput& output);

  // Events.

  /// The replica's durable state has another list. Older lists are ignored.
  void learn(const DisksOfCluster& list, IdentityOutput& output);
  void on_introduction(Instant now, NodeId from, const Introduction& introduction,
                       IdentityOutput& output);
  void tick(Instant now, IdentityOutput& output);
  /// The replica has applied a write.
  void see_write(Instant now) {
    if (mark_at_ == never && options_.mark_after > Duration{}) {
      mark_at_ = now + options_.mark_after;
    }
  }
  /// Notes that the replica's own data needs this level. Returns true if the program does not
  /// support it. Then the replica must stop reading and writing its data, and take part in nothing.
  bool see_feature_level(FeatureLevel level);
  Instant wake_at() const;
  /// The disk is an old copy of itself and has lost later promises. From now on it waits, under a
  /// new ID: `fresh`, not 0.
  void disown(std::uint64_t fresh, std::string_view why, IdentityOutput& output);

  // Queries.

  /// True if this replica may vote, promise, acknowledge and serve.
  bool may_vote() const { return is_member() && silent_until_ == Instant{}; }
  /// True if others know a later start of this disk. Then call disown().
  bool is_older_copy() const { return is_older_copy_; }
  DiskStanding standing() const { return standing_; }
  /// start() or recover() must have been called.
  std::uint64_t disk() const;
  /// The version of the list that accepted this disk; 0: it is a founder's.
  std::uint64_t since() const { return since_; }
  /// Another replica's list names this disk, but this replica's own list does not yet. It may
  /// receive the cluster's state, but not vote.
  bool is_expected() const { return expected_; }
  /// The first disk of a founder, as noted here; 0: not known.
  std::uint64_t first_disk_of(NodeId node) const;
  /// The last start of that node that is known here.
  DiskStart start_of(NodeId node) const;
  /// The newest list known, from this replica or another one. Use it to find the others, not to
  /// count votes.
  const DisksOfCluster& newest_list() const;
  /// Returns what to send to another replica when a connection begins. It names no disk if the data
  /// is too new for this program to start.
  Introduction introduction() const;
  /// Returns the introduction for MemberList. Before the first list, it names the founders' disks
  /// that are recorded here, so that the transport can keep their other disks out.
  Introduction introduction_with_founders() const;
  /// This count rises when introduction_with_founders() gets another disk.
  std::size_t disks_noted() const { return disks_.size(); }
  /// introduction(), with a request for an answer. Send it when the records before it are durable.
  Introduction question() const;
  NodeId self() const { return self_; }
  /// The nodes that wait to become members.
  const Announcements& applicants() const { return applicants_; }
  Announcements& applicants() { return applicants_; }
  /// Returns the last announcement of that disk, which may be this one. Null if there is none.
  const Announcement* announcement_of(NodeId node, std::uint64_t disk) const;
  /// The address that this disk gave; empty: none.
  std::string_view address_of(NodeId node, std::uint64_t disk) const;
  /// As Members::feature_level().
  FeatureLevel feature_level() const;
  /// As Members::awaits_feature_level().
  bool awaits_feature_level() const;
  /// The level that a list with these members must have at least (rule 6). Each has a `node` and a
  /// `disk`.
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
  /// see_feature_level() has returned true.
  bool has_too_new_data() const { return !supports(data_level_); }
  /// For a snapshot.
  std::vector<DiskNote> notes() const;

  // Names of release 0.3.0.
  bool speaks() const { return may_vote(); }
  void hear(Instant now, NodeId from, const Introduction& introduction, IdentityOutput& output) {
    on_introduction(now, from, introduction, output);
  }

 private:
  bool is_member() const { return standing_ == DiskStanding::member; }
  bool is_founder(NodeId node) const;
  bool may_vouch() const;
  void note_members(NodeId from, const Introduction& accepted, IdentityOutput& output);
  FeatureLevel offer_of(NodeId node, std::uint64_t disk) const;
  std::size_t vouchers_needed() const;
  void answer(NodeId from, const Introduction& asked, IdentityOutput& output);
  void on_member_list(NodeId from, const Introduction& introduction, IdentityOutput& output);
  void on_answer(Instant now, NodeId from, const Introduction& answer, IdentityOutput& output);
  bool compares_starts() const { return options_.silent_at_start > Duration{}; }
  void remember_start(NodeId of, const Introduction& introduction, IdentityOutput& output);
  void compare_start(NodeId with, const Introduction& answer, IdentityOutput& output);
  DiskStart own_start() const;
  void raise_mark(IdentityOutput& output);
  void on_announcement(Instant now, NodeId from, const Introduction& introduction);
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
  std::map<NodeId, std::uint64_t> disks_;  // first disks of founders, and this replica's own
  DiskStanding standing_ = DiskStanding::founding;
  bool waited_ = false;
  std::uint64_t since_ = 0;
  bool expected_ = false;
  bool refusal_logged_ = false;
  bool has_data_ = false;
  bool has_heard_member_ = false;
  std::map<NodeId, DiskStart> starts_;  // the last ones as members, and this disk's own
  StartHistory history_;                // of this disk
  std::set<NodeId> compared_;           // the nodes that have answered since the start
  Instant silent_until_{};              // 0 if the disk need not wait for answers
  bool is_older_copy_ = false;
  DisksOfCluster list_;   // from this replica's own state
  DisksOfCluster heard_;  // the newest one that others sent
  std::set<NodeId> vouchers_;
  std::set<NodeId> cannot_vouch_;  // the founders that don't know this node's first disk
  Instant founds_at_ = never;
  Instant ask_at_ = never;
  Instant mark_at_ = never;
  Announcement own_;  // its disk is 0 before start()
  Announcements applicants_;
  Announcements announced_;  // by all other nodes
  FeatureLevel data_level_ = first_feature_level;
};

}  // namespace kv
