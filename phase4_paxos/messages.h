// All messages between proposers, acceptors and learners, and all their records.
//
// A message is its kind (one byte) and its fields. A message that carries a value, a command batch
// or a chunk has the length of its fields first, and this body at the end, so that large data is
// copied unchanged. An acceptor records the Accept message that it received: so the same code
// decodes records and messages. docs/PROTOCOL.md has the bytes.
//
// Who sends what, and why:
//   Prepare           proposer → acceptors  phase 1: promise to accept nothing older
//   Promise           acceptor → proposer   promised; and what it has accepted so far
//   LongPromise       acceptor → proposers  a long Promise follows: wait for it
//   Accept            proposer → acceptors  phase 2: accept this value in this slot
//                              → learners   the value, and what is chosen by now
//   Accepted          acceptor → proposer   accepted, durably
//   Refused           acceptor → proposer   it promised a greater ballot, or another proposer leads
//   Heartbeat         proposer → all roles  what is chosen; please confirm the ballot
//   Confirmed         acceptor → proposer   it has promised nothing newer
//   Offer             proposer → proposers  who can take over from this leader?
//   Willing/Stopping  proposer → proposer   this one can; this one is about to stop
//   HandOver          proposer → all roles  the leader has stepped down for that successor
//   RecoverAsk/Tell   acceptor ↔ acceptor   one lost its memory, the other tells what it remembers
//   JoinRequest       replica → replica     a node wants to become a member
//   Forward           frontend → proposer   commands of clients
//   ReadAsk/At        frontend ↔ proposer   which slot must be applied to answer a read
//   Learn(ed)         learner ↔ learner     what was chosen in missed slots
//   SnapshotAsk/Chunk learner ↔ learner     those values are gone: the whole state instead
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/check.h"
#include "common/core/varint.h"
#include "common/wire/fields.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/replica/configuration.h"

namespace kv::paxos {

enum class Kind : std::uint8_t {
  prepare = 1,
  promise,
  accept,
  accepted,
  refused,
  heartbeat,
  confirmed,
  forward,
  read_ask,
  read_at,
  learn,
  learned,
  snapshot_ask,
  snapshot_chunk,
  recover_ask,
  recover_tell,
  // Records, chunks of snapshots, and messages to the replica itself:
  met = 19,
  booted,
  promised,
  head,
  machine,
  stored,
  founded,
  applied,
  join_request,  // between replicas
  long_promise,  // between replicas, like the following ones
  offer,
  willing,
  stopping,
  hand_over,
  // Between the parts of one replica: local_messages.h.
  ask = 64,
  progress,
  reach,
  replied,
  leapt,
  read_now,
  read_done,
  deciders,
  answer_for,
  become,
  change_ask,
  change_told,
  written,
  complete,
  // The disks of replicas and members, in all protocols: common/wire/introduction.h.
  introduction = 0xff,
  // The state of a link, in all protocols: common/wire/link_signal.h.
  link_signal = 0xfe,
};

struct Prepare {
  static constexpr Kind kind = Kind::prepare;
  Ballot ballot;
  Slot from;  // the first slot that this proposer doesn't know to be chosen

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("from", self.from.value);
  }
};

/// A value that was accepted in a slot, with its ballot.
struct Proposal {
  Slot slot;
  Ballot ballot;
  Bytes value;

  bool operator==(const Proposal&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("slot", self.slot.value);
    Ballot::fields(self.ballot, visit);
    visit("value", self.value);
  }
};

/// A crash vector: the newest known boot of each member's acceptor, in the order of members. Only
/// acceptors without stable storage have one; otherwise it is empty.
using Boots = std::vector<std::uint64_t>;

/// Announces a Promise that may take longer than an election timeout. While its bytes arrive, the
/// ballot's proposer repeats this to the other proposers.
struct LongPromise {
  static constexpr Kind kind = Kind::long_promise;
  Ballot ballot;

  static void fields(auto& self, auto& visit) { Ballot::fields(self.ballot, visit); }
};

/// The answer to a Prepare with the same `from`. Has everything accepted in the slots from `from`
/// up to `next`, or up to the end if `next` is 0. The proposer must ask for the rest.
struct Promise {
  static constexpr Kind kind = Kind::promise;
  Ballot ballot;
  Slot from;
  Slot next;
  Slot floor;  // everything up to here is chosen and not listed; learners have it
  std::vector<Proposal> accepted;
  Boots boots;
  std::uint64_t incarnation = 0;  // of this acceptor, see Voter

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("from", self.from.value);
    visit("next", self.next.value);
    visit("floor", self.floor.value);
    visit("accepted", self.accepted);
    visit("boots", self.boots);
    visit("incarnation", self.incarnation);
  }
};

/// Its body is the value. It is also the acceptor's record of the acceptance.
struct Accept {
  static constexpr Kind kind = Kind::accept;
  static constexpr bool has_body = true;
  Ballot ballot;
  Slot slot;
  Slot chosen;  // all slots up to here are chosen, under this ballot or an earlier one

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("slot", self.slot.value);
    visit("chosen", self.chosen.value);
  }
};

struct SlotRange {
  Slot first;
  Slot last;

  bool operator==(const SlotRange&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("first", self.first.value);
    visit("last", self.last.value);
  }
};

struct Accepted {
  static constexpr Kind kind = Kind::accepted;
  Ballot ballot;
  std::vector<SlotRange> slots;
  Boots boots;
  std::uint64_t incarnation = 0;

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("slots", self.slots);
    visit("boots", self.boots);
    visit("incarnation", self.incarnation);
  }
};

struct Refused {
  static constexpr Kind kind = Kind::refused;
  Ballot ballot;    // the refused one
  Ballot promised;  // the one that this acceptor has promised

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    Ballot::fields(self.promised, visit);
  }
};

struct Heartbeat {
  static constexpr Kind kind = Kind::heartbeat;
  Ballot ballot;
  Slot chosen;
  std::uint64_t round = 0;     // 0: nothing to confirm
  Slot at;                     // the sender has applied up to here …
  std::uint64_t checksum = 0;  // … and this is the checksum of all of it

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("chosen", self.chosen.value);
    visit("beat", self.round);
    visit("at", self.at.value);
    visit("checksum", self.checksum);
  }
};

struct Confirmed {
  static constexpr Kind kind = Kind::confirmed;
  Ballot ballot;
  std::uint64_t round = 0;
  std::uint64_t incarnation = 0;
  Slot applied;                // by the learner beside this acceptor, durably
  std::uint64_t grant_us = 0;  // it will promise nothing to others for so long; 0: no lease

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("beat", self.round);
    visit("incarnation", self.incarnation);
    visit("applied", self.applied.value);
    visit("grant_us", self.grant_us);
  }
};

/// A leader looks for a successor: see leadership_transfer.h.
struct Offer {
  static constexpr Kind kind = Kind::offer;
  Ballot ballot;
  std::uint64_t number = 0;  // of the request at the leader
  Slot chosen;               // a successor must have applied up to here

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("number", self.number);
    visit("chosen", self.chosen.value);
  }
};

/// The sender can take over. It answers the Offer with this ballot and number.
struct Willing {
  static constexpr Kind kind = Kind::willing;
  Ballot ballot;
  std::uint64_t number = 0;

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("number", self.number);
  }
};

/// The sender is about to stop, and will not take over from the leader of this ballot.
struct Stopping {
  static constexpr Kind kind = Kind::stopping;
  Ballot ballot;

  static void fields(auto& self, auto& visit) { Ballot::fields(self.ballot, visit); }
};

/// The leader of this ballot has stepped down, and has given up its lease.
struct HandOver {
  static constexpr Kind kind = Kind::hand_over;
  Ballot ballot;
  NodeId successor;

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("successor", self.successor.value);
  }
};

/// Its body is a command batch (command_batch.h).
struct Forward {
  static constexpr Kind kind = Kind::forward;
  static constexpr bool has_body = true;
  static void fields(auto&, auto&) {}
};

struct ReadAsk {
  static constexpr Kind kind = Kind::read_ask;
  std::uint64_t boot = 0;
  std::uint64_t number = 0;

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("number", self.number);
  }
};

struct ReadAt {
  static constexpr Kind kind = Kind::read_at;
  std::uint64_t boot = 0;
  std::uint64_t number = 0;
  Slot slot;  // a replica that has applied this slot may answer

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("number", self.number);
    visit("slot", self.slot.value);
  }
};

struct Learn {
  static constexpr Kind kind = Kind::learn;
  Slot from;

  static void fields(auto& self, auto& visit) { visit("from", self.from.value); }
};

/// What was chosen in slot `first` and the following ones. Also the learner's record of it.
struct Learned {
  static constexpr Kind kind = Kind::learned;
  Slot first;
  std::vector<Bytes> values;
  Slot kept_from;  // values before this slot are gone: ask for a snapshot
  Slot applied;    // by the sender

  static void fields(auto& self, auto& visit) {
    visit("first", self.first.value);
    visit("values", self.values);
    visit("kept_from", self.kept_from.value);
    visit("applied", self.applied.value);
  }
};

/// Asks for the chunks from `chunk` to before `end`. `snapshot` 0 asks for a new snapshot.
struct SnapshotAsk {
  static constexpr Kind kind = Kind::snapshot_ask;
  std::uint64_t snapshot = 0;
  std::uint64_t chunk = 0;
  std::uint64_t end = 0;

  static void fields(auto& self, auto& visit) {
    visit("image", self.snapshot);
    visit("piece", self.chunk);
    visit("end", self.end);
  }
};

/// Chunk 0 has the fields of a Head, the others have chunks of the state machine's snapshot. Also
/// the learner's record of the chunk.
struct SnapshotChunk {
  static constexpr Kind kind = Kind::snapshot_chunk;
  static constexpr bool has_body = true;
  std::uint64_t snapshot = 0;
  std::uint64_t chunk = 0;
  std::uint32_t from = 0;  // the node whose snapshot it is

  static void fields(auto& self, auto& visit) {
    visit("image", self.snapshot);
    visit("piece", self.chunk);
    visit("from", self.from);
  }
};

/// From an acceptor that lost its memory, with its new boot.
struct RecoverAsk {
  static constexpr Kind kind = Kind::recover_ask;
  std::uint64_t boot = 0;
  Slot from;  // report what was accepted from here on

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("from", self.from.value);
  }
};

/// What another acceptor remembers, in parts like a Promise.
struct RecoverTell {
  static constexpr Kind kind = Kind::recover_tell;
  std::uint64_t boot = 0;  // the asking acceptor's
  Slot from;
  Slot next;
  Slot floor;
  Ballot promised;
  std::vector<Proposal> accepted;
  Boots boots;

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("from", self.from.value);
    visit("next", self.next.value);
    visit("floor", self.floor.value);
    Ballot::fields(self.promised, visit);
    visit("accepted", self.accepted);
    visit("boots", self.boots);
  }
};

/// From a node that wants to become a member: its disk, and how far its learner is.
struct JoinRequest {
  static constexpr Kind kind = Kind::join_request;
  std::uint64_t disk = 0;
  Slot applied;

  static void fields(auto& self, auto& visit) {
    visit("disk", self.disk);
    visit("applied", self.applied.value);
  }
};

/// A record, and a chunk of a snapshot: the disk ID of a node. For this replica's own node also
/// whether the disk may speak, and as which incarnation. The other fields are as in DiskNote and
/// OwnDisk.
struct Met {
  static constexpr Kind kind = Kind::met;
  std::uint32_t node = 0;
  std::uint64_t disk = 0;
  bool speaks = false;
  std::uint64_t incarnation = 0;
  bool waited = false;
  std::uint64_t since = 0;
  bool voted = false;  // its acceptor has spoken, and forgot nothing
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

/// A record: the founders according to the flags of the first start. Later flags don't change them.
struct Founded {
  static constexpr Kind kind = Kind::founded;
  Configurations configurations;

  static void fields(auto& self, auto& visit) {
    Configurations::fields(self.configurations, visit);
  }
};

/// A record: all slots up to this one are chosen, and earlier records have the values, each under
/// its greatest ballot. To the replica itself: all of that is durable.
struct Applied {
  static constexpr Kind kind = Kind::applied;
  Slot slot;

  static void fields(auto& self, auto& visit) { visit("slot", self.slot.value); }
};

/// A record: this boot's number. To the replica itself: the number is durable.
struct Booted {
  static constexpr Kind kind = Kind::booted;
  std::uint64_t boot = 0;

  static void fields(auto& self, auto& visit) { visit("boot", self.boot); }
};

/// A record: the acceptor's promise.
struct Promised {
  static constexpr Kind kind = Kind::promised;
  Ballot ballot;

  static void fields(auto& self, auto& visit) { Ballot::fields(self.ballot, visit); }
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

template <typename M>
concept WithBody = requires {
  requires M::has_body;
};

template <typename M>
Bytes pack(const M& message) {
  Bytes out;
  out.push_back(static_cast<char>(M::kind));
  wire::encode_to(message, out);
  return out;
}

/// As `pack(message)`, with a body. The fields take less than 128 bytes, since all are numbers.
template <WithBody M>
Bytes pack(const M& message, ByteView body) {
  Bytes out;
  out.reserve(64 + body.size());
  out.push_back(static_cast<char>(M::kind));
  out.push_back(0);
  wire::encode_to(message, out);
  check(out.size() < 2 + 128);
  out[1] = static_cast<char>(out.size() - 2);
  out.append(body);
  return out;
}

inline std::optional<Kind> kind_of(ByteView message) {
  if (message.empty()) {
    return std::nullopt;
  }
  const auto kind = static_cast<Kind>(message[0]);
  const bool known = (kind >= Kind::prepare && kind <= Kind::hand_over) ||
                     (kind >= Kind::ask && kind <= Kind::complete) || kind >= Kind::link_signal;
  return known ? std::optional{kind} : std::nullopt;
}

/// Nothing if the bytes are not a valid M.
template <typename M>
std::optional<M> unpack(ByteView message) {
  if (kind_of(message) != M::kind) {
    return std::nullopt;
  }
  return wire::decode<M>(message.substr(1));
}

/// The fields, and the body as a view into `message`.
template <WithBody M>
std::optional<std::pair<M, ByteView>> unpack_with_body(ByteView message) {
  if (kind_of(message) != M::kind) {
    return std::nullopt;
  }
  message.remove_prefix(1);
  const std::optional<ByteView> header = read_string(message);
  auto fields = header ? wire::decode<M>(*header) : std::nullopt;
  if (!fields) {
    return std::nullopt;
  }
  return std::pair{std::move(*fields), message};
}

// Names in release 0.2.0.
using Beat = Heartbeat;
using ImageAsk = SnapshotAsk;
using ImagePiece = SnapshotChunk;

}  // namespace kv::paxos
