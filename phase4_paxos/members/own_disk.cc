#include "phase4_paxos/members/own_disk.h"

#include <algorithm>

#include "common/core/transformed.h"

namespace kv::paxos {

void OwnDisk::recover(const DiskRecord& stored) {
  const bool own = stored.node == self().value;
  // Older records do not have `waited`. For a disowned disk they only say that it may not vote.
  const bool disowned = own && !stored.speaks && voted_ != 0 && voted_ != stored.disk;
  DiskIdentity::recover({.node = {stored.node},
                         .disk = stored.disk,
                         .start = stored.start,
                         .speaks = stored.speaks,
                         .waited = stored.waited || disowned,
                         .since = stored.since,
                         .history = stored.history,
                         .founding_level = stored.founding_level});
  if (own) {
    voted_ = stored.speaks || stored.voted ? stored.disk : voted_;
    incarnation_ = stored.incarnation;
  }
}

void OwnDisk::learn(const Configurations& configurations, Slot applied) {
  const Voter* const voter =
      configurations.known() ? configurations.latest().find(self()) : nullptr;
  if (voter != nullptr && voter->disk == disk()) {
    incarnation_ = std::max(incarnation_, voter->incarnation);
  }
  WiredDiskIdentity::learn(configurations.disks(applied), output_.effects());
}

void OwnDisk::hear(Instant now, NodeId from, const Handshake& handshake) {
  const bool of_ours = handshake.list.cluster == identity().handshake().list.cluster;
  if (handshake.state == DiskMemberState::member && of_ours) {
    members_disks_[from] = handshake.disk;
  }
  on_handshake(now, from, handshake, output_.effects());
}

/// Returns 0 if the voter's disk is not known.
std::uint64_t OwnDisk::disk_of(const Voter& voter) const {
  if (voter.disk != 0 || voter.node == self()) {
    return voter.disk != 0 ? voter.disk : disk();
  }
  const std::uint64_t first = first_disk_of(voter.node);
  const auto said = members_disks_.find(voter.node);
  return first != 0 || said == members_disks_.end() ? first : said->second;
}

std::vector<Voter> OwnDisk::with_disks(std::vector<Voter> voters) const {
  for (Voter& voter : voters) {
    voter.disk = disk_of(voter);
    if (voter.address.empty()) {
      voter.address = address_of(voter.node, voter.disk);
    }
  }
  return voters;
}

bool OwnDisk::knows_more_about(const std::vector<Voter>& voters) const {
  return std::ranges::any_of(voters, [this](const Voter& voter) {
    return disk_of(voter) != voter.disk ||
           (voter.address.empty() && !address_of(voter.node, voter.disk).empty());
  });
}

std::vector<DiskRecord> OwnDisk::all() const {
  return transformed(notes(), [this](const DiskNote& note) { return as_record(note); });
}

DiskRecord OwnDisk::as_record(const DiskNote& note) const {
  const bool own = note.node == self();
  return {.node = note.node.value,
          .disk = note.disk,
          .speaks = note.speaks,
          .incarnation = own ? incarnation_ : 0,
          .waited = note.waited,
          .since = note.since,
          .voted = own && note.disk == voted_,
          .start = note.start,
          .history = note.history,
          .founding_level = note.founding_level};
}

Bytes OwnDisk::record_of(const DiskNote& note) {
  voted_ = note.node == self() && note.speaks ? note.disk : voted_;
  return pack(as_record(note));
}

}  // namespace kv::paxos
