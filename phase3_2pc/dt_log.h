// The records of the DT log, the distributed transaction log of section 7.4 of Bernstein,
// Hadzilacos and Goodman. A record holds a list of items: see items_of() in messages/envelope.h.
//
//   the book    RecordKind           writer        on disk before
//   start-2PC   collecting           coordinator   VOTE-REQ; only with presumed commit
//   yes         prepared             participant   YES
//   commit      decided              coordinator   COMMIT, and the client's answer
//   commit      committed            participant   the acknowledgement
//   abort       aborted, refused     participant   an acknowledgement, or ABORT to a participant
//
// The coordinator writes no abort record, because a transaction without a commit record is aborted.
// `ended` takes the place of the book's garbage collection: recovery ignores what has ended.
// `booted` is on disk before the coordinator's first VOTE-REQ. A record about members is on disk
// before the replica announces or acknowledges its content.
#pragma once

#include <cstdint>

namespace kv::two_phase {

enum class RecordKind : std::uint8_t {
  booted = 1,  // Booted: the coordinator has started
  prepared,    // Transactions: the participant has voted yes
  committed,   // TxnIds: the participant has applied them
  aborted,     // TxnIds: the participant has learned that they are aborted
  refused,     // TxnIds: the participant will never vote yes
  decided,     // Transactions: the commit point, with the changes for the coordinator's own store
  collecting,  // TxnIds: the coordinator is about to ask for votes
  ended,       // TxnIds: all participants have acknowledged the decision
  // The same log holds the records about members:
  met,              // KnownDisks: this node's disk and the others' (see DiskIdentity)
  promises,         // Promises: all member lists that this node has promised
  configured,       // Configured: a member list has become valid
  snapshot_chunks,  // the chunks of the snapshot that a new member receives, in order
  processes,        // ProcessOfNodes: the members' processes (see KnownProcesses)
};

struct Booted {
  std::uint64_t boot = 0;

  static void fields(auto& self, auto& visit) { visit("boot", self.boot); }
};

}  // namespace kv::two_phase
