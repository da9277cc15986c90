// Connects DiskIdentity (common/replica/members/disk_identity.h) with Paxos: its notes become
// DiskRecords, and its lists are configurations.
//
// Paxos distinguishes two disks that belong to no member. A removed one forgot nothing: its
// acceptor continues to answer until it is switched off, for replicas that still must learn what it
// helped to decide. A lost disk, or an old copy, is silent.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/disk_identity_wiring.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class OwnDisk final : private WiredDiskIdentity {
 public:
  /// `members` are the founders, if `self` is among them; otherwise the nodes to ask.
  OwnDisk(NodeId self, const std::vector<NodeId>& members, RoleOutput& output,
          Duration mark_after = {}, FeatureLevel feature_level_max = newest_feature_level)
      : WiredDiskIdentity(self, members,
                          {.silent_at_start = std::chrono::milliseconds{400},
                           .mark_after = mark_after,
                           .feature_level_max = feature_level_max},
                          output.log_level()),
        output_(output) {}

  void recover(const DiskRecord& stored);
  /// If the disk has no ID yet, it gets `fresh` (not 0).
  void start(Instant now, std::uint64_t fresh) {
    WiredDiskIdentity::start(now, fresh, {}, output_.effects());
  }
  /// The voters after `applied`, according to this replica's log.
  void learn(const Configurations& configurations, Slot applied);
  void hear(Instant now, NodeId from, const Handshake& handshake);
  void tick(Instant now) { WiredDiskIdentity::tick(now, output_.effects()); }
  void disown(std::uint64_t fresh) { WiredDiskIdentity::disown(fresh, output_.effects()); }
  using WiredDiskIdentity::add_missed_members;
  using WiredDiskIdentity::on_write;
  using WiredDiskIdentity::wake_at;

  /// Whether this disk's acceptor may vote, and as which incarnation: see Voter.
  bool votes() const { return voted_ != 0 && voted_ == disk(); }
  std::uint64_t incarnation() const { return incarnation_; }
  /// Whether the disk is neither a member's nor a founder's. Then the replica must not serve.
  bool waits() const { return state() == DiskMemberState::waiting; }
  /// Returns all records, as chunks of a snapshot.
  std::vector<DiskRecord> all() const;
  const DiskIdentity& identity() const { return *this; }
  DiskIdentity& identity() { return *this; }
  /// `voters` with all disk IDs and addresses that are known by now.
  std::vector<Voter> with_disks(std::vector<Voter> voters) const;
  /// Whether with_disks() would change them.
  bool knows_more_about(const std::vector<Voter>& voters) const;

 private:
  Bytes record_of(const DiskNote& note) override;
  std::uint64_t disk_of(const Voter& voter) const;
  DiskRecord as_record(const DiskNote& note) const;

  RoleOutput& output_;
  std::uint64_t voted_ = 0;                        // the disk under which the acceptor last voted
  std::uint64_t incarnation_ = 0;                  // the acceptor's
  std::map<NodeId, std::uint64_t> members_disks_;  // the disks that the members reported
};

}  // namespace kv::paxos
