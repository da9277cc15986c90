// All messages and records of two-phase commit, as lists of fields.
//
// docs/PROTOCOL.md says who sends what, why, and what must be durable first. Lists may have many
// elements: what collects in one turn travels together.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/check.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/core/varint.h"
#include "common/kv/command.h"
#include "common/kv/members/disk_identity.h"
#include "common/wire/fields.h"

namespace kv::two_phase {

/// The ID of a transaction. `boot` is the boot of its coordinator. A restarted coordinator has a
/// new one, so it never accepts votes for an earlier transaction.
struct TxnId {
  NodeId coordinator;
  std::uint64_t boot = 0;
  std::uint64_t sequence = 0;

  friend auto operator<=>(const TxnId&, const TxnId&) = default;
  static void fields(auto& self, auto& visit) {
    visit("coordinator", self.coordinator.value);
    visit("boot", self.boot);
    visit("sequence", self.sequence);
  }
};

/// For people: 3.1.42 is number 42 of node 3's first boot.
std::string text_of(const TxnId& txn);

/// When an operation first asked for its locks. Retries keep it. In a conflict the older one waits,
/// the younger one dies.
struct Age {
  std::uint64_t clock = 0;  // Lamport clock
  NodeId node;

  friend auto operator<=>(const Age&, const Age&) = default;
  static void fields(auto& self, auto& visit) {
    visit("clock", self.clock);
    visit("node", self.node.value);
  }
};

enum class Change : std::uint8_t { none, put, erase };
constexpr Change last_of(Change) {
  return Change::erase;
}

/// One key of a transaction; the empty key stands for all keys. `before` is the hash of its current
/// value (see CommittedState). If it differs from the coordinator's, the replicas have silently
/// diverged.
struct Part {
  std::string key;
  std::uint64_t before = 0;
  Change change = Change::none;
  std::string value;
  Revision revision = 0;  // 0: oldest_revision
  /// So many bytes at both ends of the item's old value stay. `value` has only what is between
  /// them.
  std::uint64_t kept_front = 0;
  std::uint64_t kept_back = 0;

  bool operator==(const Part&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit("before", self.before);
    visit("change", self.change);
    visit("value", self.value);
    if (!ends_here(self, self.revision == 0)) {
      visit("revision", self.revision);
      visit("kept_front", self.kept_front);
      visit("kept_back", self.kept_back);
    }
  }
};

/// Who gets the answer: a client of the coordinator's node, or the node that forwarded the update.
/// That node takes part in the transaction, and refuses it if its client no longer waits.
struct Asker {
  NodeId node;
  std::uint64_t number = 0;  // a RequestId, or the number of the forwarded copy
  std::uint64_t boot = 0;    // forwarded: the sender's boot

  bool operator==(const Asker&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("number", self.number);
    visit("boot", self.boot);
  }
};

/// What a transaction has if its command had a Stamp. See Changes.
struct Stamped {
  std::uint64_t now_ms = 0;
  Revision revision = 0;
  bool erases_expired = false;
  std::uint32_t flushed = 0;
  Revision reply_revision = 0;
  std::string reply_value{};  // only if it was forwarded
  Bytes events{};

  bool operator==(const Stamped&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("now_ms", self.now_ms);
    visit("revision", self.revision);
    visit("erases_expired", self.erases_expired);
    visit("flushed", self.flushed);
    visit("reply_revision", self.reply_revision);
    visit("reply_value", self.reply_value);
    if (!ends_here(self, self.events.empty())) {
      visit("events", self.events);
    }
  }
};

/// All changes of an operation, and its outcome. It happens at all members or at none.
struct Transaction {
  TxnId id;
  Age age;
  Asker asker;
  std::vector<Part> parts;  // sorted by key, each key once
  Origin origin;            // without a client: the outcome is not kept
  std::uint32_t fingerprint = 0;
  Status outcome = Status::ok;
  Stamped stamped{};
  /// The fields above as a short Prepare had them, so that its record needs no encoding. Or empty.
  Bytes encoded{};

  Reply reply() const { return {outcome, stamped.reply_value, {}, stamped.reply_revision}; }
  bool operator==(const Transaction&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("id", self.id);
    visit("age", self.age);
    visit("asker", self.asker);
    visit("parts", self.parts);
    visit("origin", self.origin);
    visit("fingerprint", self.fingerprint);
    visit("outcome", self.outcome);
    if (!ends_here(self, self.stamped.now_ms == 0)) {
      visit("stamped", self.stamped);
    }
  }
};

std::vector<std::string> keys_of(const Transaction& transaction);

enum class VoteValue : std::uint8_t {
  yes,        // a durable promise
  busy,       // another transaction has a key, or has overtaken it: retry with the same age
  refused,    // a participant in doubt was told that this will never be committed
  diverged,   // the key has another value here
  withdrawn,  // it was forwarded from here, and its client no longer waits
  no_room,    // the disk is full
};
constexpr VoteValue last_of(VoteValue) {
  return VoteValue::no_room;
}

// --- messages ------------------------------------------------------------------------------------

/// Part of every message: the boot of the sender's coordinator, the point up to which all its
/// transactions are finished at all members, its Lamport clock, and its member list.
struct Header {
  std::uint64_t boot = 0;
  std::uint64_t mark_boot = 0;  // everything before (mark_boot, mark_sequence) is finished
  std::uint64_t mark_sequence = 0;
  std::uint64_t clock = 0;
  std::uint64_t list = 0;  // the version of the list: see MemberChanges
  // From feature level 2 on; see SharedRounds:
  std::uint64_t round = 0;  // the sender's last shared round; 0: it does not agree to share
  bool has_writes = false;  // of its own clients, so it sends forwards in the next round

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("mark_boot", self.mark_boot);
    visit("mark_sequence", self.mark_sequence);
    visit("clock", self.clock);
    visit("list", self.list);
    if (!ends_here(self, self.round == 0)) {
      visit("round", self.round);
      visit("has_writes", self.has_writes);
    }
  }
};

enum class MessageKind : std::uint8_t {
  prepare = 1,
  vote,
  decide,
  ack,
  inquire,
  forward,
  forward_reply,
  heartbeat,
  durable,
  // About the members; also from and to nodes that are none:
  proposal,
  promise,
  list_news,
  snapshot_chunk,
  snapshot_ack,
  lease_request,
  lease_grant,
  // The names of version 0.2.0:
  pulse = heartbeat,
  copy = snapshot_chunk,
  taken = snapshot_ack,
};

/// A vote on a transaction. Decisions and questions have the same form.
struct Vote {
  TxnId txn;
  VoteValue value = VoteValue::yes;

  static void fields(auto& self, auto& visit) {
    visit("txn", self.txn);
    visit("value", self.value);
  }
};

struct Decision {
  TxnId txn;
  bool commit = false;
  bool for_certain = false;  // an abort that must be acknowledged when it is on disk

  static void fields(auto& self, auto& visit) {
    visit("txn", self.txn);
    visit("commit", self.commit);
    visit("for_certain", self.for_certain);
  }
};

/// A client's update on its way to its key's home.
struct Forward {
  std::uint64_t number = 0;   // the sender's number for this copy
  std::uint64_t oldest = 0;   // the sender no longer waits for lower numbers
  std::uint64_t to_boot = 0;  // the receiver's boot; another one ignores it
  Command command;

  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("oldest", self.oldest);
    visit("to_boot", self.to_boot);
    visit("command", self.command);
  }
};

struct ForwardReply {
  std::uint64_t to_boot = 0;  // the boot that numbered the copy
  std::uint64_t number = 0;
  bool taken = false;  // false: the receiver ignored this copy; others may have been executed
  Reply reply;

  static void fields(auto& self, auto& visit) {
    visit("to_boot", self.to_boot);
    visit("number", self.number);
    visit("taken", self.taken);
    visit("reply", self.reply);
  }
};

/// For prepare, vote, decide, ack, inquire, forward and forward_reply.
template <typename Item>
struct ListMessage {
  Header header;
  std::vector<Item> items;

  static void fields(auto& self, auto& visit) {
    visit("header", self.header);
    visit("items", self.items);
  }
};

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

/// One run of a member. Numbers rise with each run; `id` is random.
struct Process {
  std::uint64_t number = 0;
  std::uint64_t id = 0;

  bool operator==(const Process&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("id", self.id);
  }
};

struct ProcessOfNode {
  NodeId node;
  Process process;
  StartHistory history;  // only of this replica's own node

  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("process", self.process);
    visit("history", self.history);
  }
};

/// Sent regularly to all peers: the sender is alive, and this is its state.
struct Heartbeat {
  Header header;
  std::uint64_t applied = 0;   // number of transactions since the first start
  std::uint64_t checksum = 0;  // of the state after them
  bool presumes_commit = false;
  std::uint64_t disk = 0;  // the sender's disk ID
  bool asks = false;  // the sender wants an answer: it does not take part yet, or some member does
                      // not know its process
  std::uint64_t committed = 0;  // how many of `applied` no crash can undo; 0 unless `tells`
  bool full = false;            // its disk is full: it promises nothing
  bool tells = false;           // both its roles run, so `committed` is known
  Process process;              // the sender's
  std::uint64_t answers = 0;    // the receiver's process whose heartbeat this answers; 0: none
  Process known;         // in an answer: the receiver's last process that the sender has recorded
  StartHistory history;  // with `asks`: the sender's earlier processes

  static void fields(auto& self, auto& visit) {
    visit("header", self.header);
    visit("applied", self.applied);
    visit("checksum", self.checksum);
    visit("presumes_commit", self.presumes_commit);
    visit("disk", self.disk);
    visit("asks", self.asks);
    visit("committed", self.committed);
    visit("full", self.full);
    visit("tells", self.tells);
    visit("process", self.process);
    visit("answers", self.answers);
    visit("known", self.known);
    visit("history", self.history);
  }
};

/// To the sender itself, after its records: everything up to this flush is on disk.
struct Durable {
  std::uint64_t boot = 0;
  std::uint64_t flush = 0;

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("flush", self.flush);
  }
};

// --- who belongs to the cluster (see MemberChanges) ----------------------------------------------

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

/// To all members that must promise the list.
struct Proposal {
  TxnId id;                // of this attempt; numbered separately from transactions
  std::uint64_t base = 0;  // the version of the list that it replaces
  Configured next;
  std::vector<DeadMember> dead;

  bool is_dead(NodeId node) const {
    return std::ranges::find(dead, node, &DeadMember::node) != dead.end();
  }

  static void fields(auto& self, auto& visit) {
    visit("id", self.id);
    visit("base", self.base);
    visit("next", self.next);
    visit("dead", self.dead);
  }
};

/// For records: a list that was promised and not decided.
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
  std::uint64_t place = 0;
  std::string bytes;

  static void fields(auto& self, auto& visit) {
    visit("change", self.change);
    visit("place", self.place);
    visit("piece", self.bytes);
  }
};

/// The new member has all chunks before `place` on its disk.
struct SnapshotAck {
  TxnId change;
  std::uint64_t place = 0;

  static void fields(auto& self, auto& visit) {
    visit("change", self.change);
    visit("place", self.place);
  }
};

/// Asks for a lease, or grants it: see ReadLease. A grant repeats `process` and `asked`.
struct LeaseMessage {
  std::uint64_t disk = 0;     // the sender's
  std::uint64_t process = 0;  // the ID of the process that asks
  Instant asked{};            // by its clock

  static void fields(auto& self, auto& visit) {
    visit("disk", self.disk);
    visit("process", self.process);
    visit("asked", self.asked);
  }
};

// --- records -------------------------------------------------------------------------------------

enum class RecordKind : std::uint8_t {
  booted = 1,  // coordinator: Booted
  prepared,    // participant: Transactions that it voted yes for
  committed,   // participant: TxnIds that it had promised, now applied
  aborted,     // participant: TxnIds that it had promised, or must not promise
  refused,     // participant: TxnIds that it will never vote yes for
  decided,     // coordinator: Transactions; the commit point, with the changes of its own replica
  collecting,  // coordinator that presumes commit: TxnIds that it is about to begin
  ended,       // coordinator: TxnIds that all members have acknowledged
  met,         // KnownDisks: its own disk and others' (see DiskIdentity)
  promises,    // Promises: promised member lists, complete each time
  configured,  // Configured: a member list is valid
  snapshot_chunks,  // new member: chunks of a snapshot, in order
  processes,        // ProcessOfNodes: other members' processes (see KnownProcesses)
  // The name of version 0.2.0:
  copied = snapshot_chunks,
};

struct Booted {
  std::uint64_t boot = 0;

  static void fields(auto& self, auto& visit) { visit("boot", self.boot); }
};

template <typename Item>
struct ListRecord {
  std::vector<Item> items;

  static void fields(auto& self, auto& visit) { visit("items", self.items); }
};

/// The items of a ListRecord. The host has verified its checksum, so a record that can't be decoded
/// was written wrongly.
template <typename Item>
std::vector<Item> items_of(ByteView record) {
  auto list = wire::decode<ListRecord<Item>>(record);
  check(list.has_value());
  return std::move(list->items);
}

// --- both begin with one byte that says which ----------------------------------------------------

template <typename Kind, typename Body>
Bytes encode_as(Kind kind, const Body& body) {
  Bytes bytes(1, static_cast<char>(kind));
  wire::encode_to(body, bytes);
  return bytes;
}

/// Appends an encoded element to a list, so that each element is encoded only once.
template <typename Item>
void append_item(Bytes& list, const Item& item) {
  wire::FieldWriter{list}("item", item);
}
inline void append_item(Bytes& list, const Transaction& transaction) {
  if (transaction.encoded.empty()) {
    wire::FieldWriter{list}("item", transaction);
  } else {
    write_string(list, transaction.encoded);
  }
}

/// A ListMessage whose items are still encoded.
struct ListView {
  Header header;
  ByteView items;  // each with its length: see read_string()
};
/// Nothing if the header is malformed, or an item is cut short.
std::optional<ListView> list_in(ByteView body);

// Names in release 0.2.0.
using Pulse = Heartbeat;
using CopyPiece = SnapshotChunk;
using CopyTaken = SnapshotAck;

}  // namespace kv::two_phase

template <>
struct std::hash<kv::two_phase::TxnId> {
  std::size_t operator()(const kv::two_phase::TxnId& txn) const noexcept {
    return (txn.sequence * 0x9e3779b97f4a7c15) ^ (txn.boot << 8) ^ txn.coordinator.value;
  }
};
