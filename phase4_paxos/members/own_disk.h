// Connects DiskIdentity (common/replica/members/disk_identity.h) with Paxos: its notes become
// DiskRecords, and its lists are configurations.
//
// Paxos distinguishes two disks that belong to no member. A removed one forgot nothing: its
// acceptor continues to answer until it is switched off, for replicas that still must learn what it
// helped to decide. A lost disk, or an old copy, is silent.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/members/disk_identity.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class OwnDisk final : private IdentityOutput {
 public:
  /// `members` are the founders, if `self` is among them; otherwise the nodes to ask.
  OwnDisk(NodeId self, const std::vector<NodeId>& members, RoleOutput& output,
          Duration mark_after = {}, FeatureLevel feature_level_max = newest_feature_level)
      : self_(self),
        identity_(self, members,
                  {.silent_at_start = std::chrono::milliseconds{400},
                   .mark_after = mark_after,
                   .feature_level_max = feature_level_max}),
        output_(output) {}

  void recover(const DiskRecord& stored);
  /// If the disk has no ID yet, it gets `fresh` (not 0).
  void start(Instant now, std::uint64_t fresh) { identity_.start(now, fresh, {}, *this); }
  /// The voters after `applied`, according to this replica's log.
  void learn(const Configurations& configurations, Slot applied);
  void hear(Instant now, NodeId from, const Introduction& introduction);
  void tick(Instant now) { identity_.tick(now, *this); }
  void see_write(Instant now) { identity_.see_write(now); }
  Instant wake_at() const { return identity_.wake_at(); }
  void disown(std::uint64_t fresh) { identity_.disown(fresh, {}, *this); }

  /// Whether this disk's acceptor may vote, and as which incarnation: see Voter.
  bool votes() const { return voted_ != 0 && voted_ == identity_.disk(); }
  std::uint64_t incarnation() const { return incarnation_; }
  /// Whether the disk is neither a member's nor a founder's. Then the replica must not serve.
  bool waits() const { return identity_.standing() == DiskStanding::waiting; }
  /// Returns all records, as chunks of a snapshot.
  std::vector<DiskRecord> all() const;
  const DiskIdentity& identity() const { return identity_; }
  DiskIdentity& identity() { return identity_; }
  /// `voters` with all disk IDs and addresses that are known by now.
  std::vector<Voter> with_disks(std::vector<Voter> voters) const;
  /// Whether with_disks() would change them.
  bool knows_more_about(const std::vector<Voter>& voters) const;

 private:
  void record(const DiskNote& note) override;
  void send(NodeId to, const Introduction& introduction) override;
  void note(Level level, std::string_view fields) override;
  std::uint64_t disk_of(const Voter& voter) const;
  DiskRecord as_record(const DiskNote& note) const;

  const NodeId self_;
  DiskIdentity identity_;
  RoleOutput& output_;
  std::uint64_t voted_ = 0;                        // the disk under which the acceptor last voted
  std::uint64_t incarnation_ = 0;                  // the acceptor's
  std::map<NodeId, std::uint64_t> members_disks_;  // the disks that the members reported
};

}  // namespace kv::paxos
