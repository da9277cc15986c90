// The records of a replica's journal, and the chunks of its snapshots. Accept, Learned and
// SnapshotChunk are recorded too, as they were received.
#pragma once

#include <cstdint>
#include <vector>

#include "phase4_paxos/ballot.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/messages/codec.h"
#include "phase4_paxos/paper_messages.h"

namespace kv::paxos {

/// A record: the acceptor's promise.
struct Promised {
  static constexpr Kind kind = Kind::promised;
  Ballot ballot;

  static void fields(auto& self, auto& visit) { Ballot::fields(self.ballot, visit); }
};

/// A record: this boot's number. To the replica itself: the number is durable.
struct Booted {
  static constexpr Kind kind = Kind::booted;
  std::uint64_t boot = 0;

  static void fields(auto& self, auto& visit) { visit("boot", self.boot); }
};

/// A record: all slots up to this one are chosen, and earlier records have the values, each under
/// its greatest ballot. To the replica itself: all of that is durable.
struct Applied {
  static constexpr Kind kind = Kind::applied;
  Slot slot;

  static void fields(auto& self, auto& visit) { visit("slot", self.slot.value); }
};

/// A record: the founders according to the flags of the first start. Later flags don't change them.
struct Founded {
  static constexpr Kind kind = Kind::founded;
  Configurations configurations;

  static void fields(auto& self, auto& visit) {
    Configurations::fields(self.configurations, visit);
  }
};

/// A record, and a chunk of a snapshot: the disk ID of a node. For this replica's own node also
/// whether the disk may vote, and as which incarnation. The other fields are as in DiskNote and
/// OwnDisk.
struct DiskRecord {
  static constexpr Kind kind = Kind::disk_record;
  std::uint32_t node = 0;
  std::uint64_t disk = 0;
  bool speaks = false;
  std::uint64_t incarnation = 0;
  bool waited = false;
  std::uint64_t since = 0;
  bool voted = false;  // its acceptor has voted, and forgot nothing
  DiskStart start;
  StartHistory history;
  FeatureLevel founding_level = first_feature_level;

  static void fields(auto& self, auto& visit) {
    visit("node", self.node);
    visit("disk", self.disk);
    visit("speaks", self.speaks);
    visit("incarnation", self.incarnation);
    visit("waited", self.waited);
    visit("since", self.since);
    visit("voted", self.voted);
    visit("start", self.start);
    visit("history", self.history);
    visit("founding_level", self.founding_level);
  }
};

/// The first chunk of a snapshot. A snapshot for another replica has neither boot nor promise. The
/// body has a learner's batch windows and configurations, each with its length in front.
struct Head {
  static constexpr Kind kind = Kind::head;
  static constexpr bool has_body = true;
  std::uint64_t boot = 0;
  Ballot promised;
  Slot applied;

  static void fields(auto& self, auto& visit) {
    visit("own_boot", self.boot);
    Ballot::fields(self.promised, visit);
    visit("applied", self.applied.value);
  }
};

/// A chunk of a snapshot. Its body is a chunk of the state machine's snapshot.
struct Machine {
  static constexpr Kind kind = Kind::machine;
  static constexpr bool has_body = true;
  static void fields(auto&, auto&) {}
};

/// To the replica itself, in simulations only: what the acceptor promised and accepted is durable.
struct Stored {
  static constexpr Kind kind = Kind::stored;
  Ballot promised;
  std::vector<Proposal> accepted;  // with hashes instead of values
  std::uint64_t incarnation = 0;

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.promised, visit);
    visit("accepted", self.accepted);
    visit("incarnation", self.incarnation);
  }
};

}  // namespace kv::paxos
