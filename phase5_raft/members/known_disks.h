// What Raft knows about its own disk and the other members' disks. DiskIdentity finds it out.
//
// Thesis 3.8: a server that has lost its promises must not return under the same identity. So only
// the disk in the member list may vote for a node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <type_traits>
#include <utility>
#include <vector>

#include "phase5_raft/ids.h"
#include "phase5_raft/membership.h"
#include "phase5_raft/messages.h"

namespace kv::raft {

class KnownDisks {
 public:
  void set_own(std::uint64_t disk, bool may_vote) {
    own_ = disk;
    may_vote_ = may_vote;
    lost_entries_ = false;
  }
  std::uint64_t own() const { return own_; }
  /// Returns whether this disk's votes and acknowledgements count.
  bool may_vote() const { return may_vote_; }
  /// Encodes a reply with the ID of this disk, because a promise counts only for the disk that made
  /// it.
  template <typename RpcReply>
  Bytes encode_reply(RpcReply reply) const {
    reply.disk = own_;
    if constexpr (std::is_same_v<RpcReply, Appended>) {
      reply.silent = !may_vote_;
    }
    return encode_message(reply);
  }

  /// Returns whether the leader says that this disk has acknowledged entries after `last`, the end
  /// of its log. Then the disk is an old copy, and lost_entries() is true until set_own().
  bool detect_loss(const AppendEntries& append, Index last) {
    const bool lost = append.disk != 0 && append.disk == own_ && append.acknowledged > last;
    lost_entries_ = lost_entries_ || lost;
    return lost;
  }
  bool lost_entries() const { return lost_entries_; }

  /// Returns whether `disks` differs from the last call's.
  bool set_members(std::uint64_t cluster, std::vector<MemberFacts> disks) {
    cluster_ = cluster;
    const bool is_news = disks != members_;
    members_ = std::move(disks);
    return is_news;
  }
  void set_founding_level(FeatureLevel level) { founding_level_ = level; }
  /// Returns `list` with the cluster's ID, the disks that it lacks, and at least the founders'
  /// level.
  Membership complete(Membership list) const {
    list.cluster = list.cluster == 0 ? cluster_ : list.cluster;
    list.feature_level = std::max(list.feature_level, founding_level_);
    for (const MemberFacts& known : members_) {
      const auto there = std::ranges::find(list.facts, known.node, &MemberFacts::node);
      if (there == list.facts.end() && list.includes(known.node)) {
        list.facts.push_back(known);
      } else if (there != list.facts.end() && there->disk == 0) {
        there->disk = known.disk;
      }
    }
    return list;
  }

 private:
  std::uint64_t own_ = 0;
  bool may_vote_ = true;
  bool lost_entries_ = false;
  std::uint64_t cluster_ = 0;
  FeatureLevel founding_level_ = first_feature_level;
  std::vector<MemberFacts> members_;
};

}  // namespace kv::raft
