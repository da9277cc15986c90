// The messages and records that say which nodes and disks are members. See MemberChanges.
#pragma once

#include <algorithm>

#include "common/replica/members/disk_identity.h"
#include "phase3_2pc/messages/transaction.h"

namespace kv::two_phase {

/// A DiskNote as a record. Old data directories have records with only the first two fields.
struct KnownDisk {
  static KnownDisk of(const DiskNote& note) {
    return {.node = note.node,
            .disk = note.disk,
            .speaks = note.speaks,
            .waited = note.waited,
            .since = note.since,
            .whole = true,
            .founding_level = note.founding_level};
  }

  NodeId node;
  std::uint64_t disk = 0;
  bool speaks = false;
  bool waited = false;
  std::uint64_t since = 0;
  bool whole = false;  // the three fields before were written
  FeatureLevel founding_level = first_feature_level;

  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("disk", self.disk);
    visit("speaks", self.speaks);
    visit("waited", self.waited);
    visit("since", self.since);
    visit("whole", self.whole);
    visit("founding_level", self.founding_level);
  }
};

/// A record: the list that is valid from now on, and the nodes that left it or got another disk. No
/// two lists have the same version: the upper half counts, the lower half is the node that made it.
struct Configured {
  DisksOfCluster now;
  std::vector<NodeId> left;

  static void fields(auto& self, auto& visit) {
    visit("now", self.now);
    visit("left", self.left);
  }
};

/// A silent member that is being removed. `boot` was its last known boot; a later one shows that it
/// is not dead.
struct DeadMember {
  NodeId node;
  std::uint64_t boot = 0;

  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("boot", self.boot);
  }
};

/// The proposer sends this to all members that must promise the list.
struct Proposal {
  TxnId id;                // of this attempt; numbered separately from transactions
  std::uint64_t base = 0;  // the version of the list that it replaces
  Configured next;
  std::vector<DeadMember> dead;

  bool is_dead(NodeId node) const { return std::ranges::contains(dead, node, &DeadMember::node); }

  static void fields(auto& self, auto& visit) {
    visit("id", self.id);
    visit("base", self.base);
    visit("next", self.next);
    visit("dead", self.dead);
  }
};

/// The record of a list that was promised and not decided.
struct Promised {
  Proposal to;
  bool given = false;  // false: it will be promised when no transaction is running

  static void fields(auto& self, auto& visit) {
    visit("to", self.to);
    visit("given", self.given);
  }
};

struct Promises {
  std::vector<Promised> items;

  static void fields(auto& self, auto& visit) { visit("items", self.items); }
};

/// A member's answer, repeated until it knows the result of the proposal.
struct Promise {
  TxnId id;
  std::uint64_t next = 0;   // the version of the list
  std::uint64_t holds = 0;  // a hash of its state; 0: it can't promise yet
  std::string refusal;      // empty: it agrees
  DeadMember lived;         // a possible reason: a later boot of a node that counts as dead

  static void fields(auto& self, auto& visit) {
    visit("id", self.id);
    visit("next", self.next);
    visit("holds", self.holds);
    visit("refusal", self.refusal);
    visit("lived", self.lived);
  }
};

/// Proposal `over` has ended, and this is the list now.
struct ListNews {
  TxnId over;
  Configured now;

  static void fields(auto& self, auto& visit) {
    visit("over", self.over);
    visit("now", self.now);
  }
};

/// A chunk of the snapshot that a new member gets.
struct SnapshotChunk {
  TxnId change;
  std::uint64_t index = 0;
  std::string bytes;

  static void fields(auto& self, auto& visit) {
    visit("change", self.change);
    visit("place", self.index);
    visit("piece", self.bytes);
  }
};

/// The new member has all chunks before `index` on its disk.
struct SnapshotAck {
  TxnId change;
  std::uint64_t index = 0;

  static void fields(auto& self, auto& visit) {
    visit("change", self.change);
    visit("place", self.index);
  }
};

}  // namespace kv::two_phase
