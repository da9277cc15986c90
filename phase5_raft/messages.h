// All messages between replicas, and all records.
//
// A message is one byte for its type, then its fields. Records have the same form. docs/PROTOCOL.md
// has the bytes. Who sends what, and why:
//
//   RequestVote      candidate → voters     asks for a vote; with `pre`, only whether it would win
//   Vote             voter → candidate      the answer; a candidate sends one to itself when its
//                                           own vote is on disk
//   AppendEntries    leader → all           entries, the commit index, and the heartbeat
//   Appended         follower → leader      the answer; the leader sends one to itself when its
//                                           own disk has the entries
//   InstallSnapshot  leader → follower      a chunk of the state, if the next entry is gone
//   Installed        follower → leader      the answer: which chunk it needs next
//   TimeoutNow       leader → next leader   start an election now
//   Forward          follower → leader      clients' writes
//   Forwarded        leader → follower      the answer: how each command ended
//   ReadQuery        follower → leader      up to where must I apply the log to answer reads?
//   ReadGrant        leader → follower      the answer, when a majority has confirmed the leader
//   Confirm          leader → follower      for reads: am I still the leader?
//   Confirmed        follower → leader      the answer, which does not wait for the disk
//
// There are also introductions (common/wire/introduction.h), which tell a replica's disk. Answers
// have the disk too, because a promise of one disk does not count for another disk of the same
// node.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/kv/command.h"
#include "common/kv/members/disk_identity.h"
#include "phase5_raft/ids.h"
#include "phase5_raft/membership.h"

namespace kv::raft {

/// Raft 5.2, 5.4. For `pre` and `transfer` see Raft thesis 9.6 and 4.2.3.
struct RequestVote {
  Term term;  // the candidate's; for a pre-vote, the term that it would have
  Index last_index;
  Term last_term;
  bool pre = false;
  bool transfer = false;  // the leader asked for this election

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("last_index", self.last_index.value);
    visit("last_term", self.last_term.value);
    visit("pre", self.pre);
    visit("transfer", self.transfer);
  }
};

struct Vote {
  Term term;  // the requested term if granted, else the voter's
  bool granted = false;
  bool pre = false;
  std::uint64_t disk = 0;  // the voter's disk ID

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("granted", self.granted);
    visit("pre", self.pre);
    visit("disk", self.disk);
  }
};

/// Raft 5.3. Without entries it is a heartbeat.
struct AppendEntries {
  Term term;
  Index previous;  // the entries come after it
  Term previous_term;
  Index commit;
  std::uint64_t round = 0;     // rises within a term; the answer confirms it; 0: no answer needed
  Index sampled;               // the leader's state after this entry …
  std::uint64_t checksum = 0;  // … had this checksum; both 0: not given
  Bytes entries;               // encoded, one after another
  std::uint64_t disk = 0;      // not 0: on this disk, the receiver has acknowledged …
  Index acknowledged;          // … everything up to here, in this term

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("previous", self.previous.value);
    visit("previous_term", self.previous_term.value);
    visit("commit", self.commit.value);
    visit("round", self.round);
    visit("sampled", self.sampled.value);
    visit("checksum", self.checksum);
    visit("entries", self.entries);
    visit("disk", self.disk);
    visit("acknowledged", self.acknowledged.value);
  }
};

struct Appended {
  Term term;
  std::uint64_t round = 0;
  bool matched = false;
  Index match;  // matched: the logs are equal up to here; else: the `previous` that did not match
  Index hint;   // not matched: the logs are equal up to here at most …
  Term hint_term;          // … and this is the term there
  std::uint64_t disk = 0;  // the sender's disk ID
  bool silent = false;     // this disk may not speak yet, so the answer does not count

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("round", self.round);
    visit("matched", self.matched);
    visit("match", self.match.value);
    visit("hint", self.hint.value);
    visit("hint_term", self.hint_term.value);
    visit("disk", self.disk);
    visit("silent", self.silent);
  }
};

/// Raft 7. Also a record of the follower that receives it.
struct InstallSnapshot {
  Term term;
  std::uint64_t snapshot = 0;  // its ID: chunks of two snapshots never mix
  Index last_index;            // the last entry that it includes
  Term last_term;
  Membership membership;     // as of that entry
  std::uint64_t number = 0;  // of this chunk, from 0
  Bytes chunk;

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("image", self.snapshot);
    visit("last_index", self.last_index.value);
    visit("last_term", self.last_term.value);
    visit("membership", self.membership);
    visit("number", self.number);
    visit("piece", self.chunk);
  }
};

struct Installed {
  Term term;
  std::uint64_t snapshot = 0;
  std::uint64_t next = 0;  // the next chunk that it needs; all before it are durable
  bool done = false;       // the follower now has this state
  std::uint64_t disk = 0;  // the sender's disk ID

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("image", self.snapshot);
    visit("next", self.next);
    visit("done", self.done);
    visit("disk", self.disk);
  }
};

struct TimeoutNow {
  Term term;

  static void fields(auto& self, auto& visit) { visit("term", self.term.value); }
};

/// The sender is about to stop, so the leader of this term must not hand over to it.
struct Stopping {
  Term term;

  static void fields(auto& self, auto& visit) { visit("term", self.term.value); }
};

/// A command for the leader. The sender never uses the number again in the same boot.
struct ForwardedCommand {
  std::uint64_t number = 0;
  Bytes command;  // the fields of the Command

  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("command", self.command);
  }
};

struct Forward {
  Term term;               // only the leader of this term accepts it
  std::uint64_t boot = 0;  // the sender's, drawn at its start
  /// Of this message within that boot; the leader ignores messages that overtook it.
  std::uint64_t sequence = 0;
  std::vector<ForwardedCommand> commands;

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("boot", self.boot);
    visit("sequence", self.sequence);
    visit("commands", self.commands);
  }
};

struct ForwardedReply {
  std::uint64_t number = 0;
  /// The sequence of a message whose copy was ignored, and will be; 0: it was accepted.
  std::uint64_t not_taken = 0;
  Reply reply;  // if it was accepted

  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("not_taken", self.not_taken);
    visit("reply", self.reply);
  }
};

struct Forwarded {
  std::uint64_t boot = 0;
  std::vector<ForwardedReply> replies;

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("replies", self.replies);
  }
};

/// Raft thesis 6.4. {boot, number} is unique, so an answer to an earlier boot never answers a
/// question of this one.
struct ReadQuery {
  std::uint64_t boot = 0;
  std::uint64_t number = 0;

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("number", self.number);
  }
};

struct ReadGrant {
  Term term;
  std::uint64_t boot = 0;
  std::uint64_t number = 0;
  Index index;  // a replica that has applied up to here may answer

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("boot", self.boot);
    visit("number", self.number);
    visit("index", self.index.value);
  }
};

/// Thesis 6.4, from feature level 2 on: a heartbeat for a follower whose disk is busy.
struct Confirm {
  Term term;
  std::uint64_t round = 0;

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("round", self.round);
  }
};

struct Confirmed {
  Term term;
  std::uint64_t round = 0;
  std::uint64_t disk = 0;  // the sender's disk ID

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("round", self.round);
    visit("disk", self.disk);
  }
};

using Message =
    std::variant<RequestVote, Vote, AppendEntries, Appended, InstallSnapshot, Installed, TimeoutNow,
                 Forward, Forwarded, ReadQuery, ReadGrant, Stopping, Confirm, Confirmed>;

/// Nothing if the bytes are not a valid message.
std::optional<Message> decode_message(ByteView bytes);
Bytes encode_message(const Message& message);

// --- records -------------------------------------------------------------------------------------

/// Raft, figure 2: persistent state.
struct HardState {
  Term term;
  NodeId voted_for;  // in that term; 0: none

  static void fields(auto& self, auto& visit) {
    visit("term", self.term.value);
    visit("voted_for", self.voted_for.value);
  }
};

/// Everything after `previous` is removed, and these entries come there.
struct EntriesRecord {
  Index previous;
  Index commit;  // as far as known: after a restart these can be applied without a leader
  Bytes entries;

  static void fields(auto& self, auto& visit) {
    visit("previous", self.previous.value);
    visit("commit", self.commit.value);
    visit("entries", self.entries);
  }
};

/// A DiskNote: about this replica's disk or a founder's.
struct Met {
  DiskNote disk;

  static void fields(auto& self, auto& visit) {
    visit("node", self.disk.node.value);
    visit("disk", self.disk.disk);
    visit("speaks", self.disk.speaks);
    visit("waited", self.disk.waited);
    visit("since", self.disk.since);
    visit("start", self.disk.start);
    visit("history", self.disk.history);
    visit("founding_level", self.disk.founding_level);
  }
};

using Record = std::variant<HardState, EntriesRecord, InstallSnapshot, Met>;

std::optional<Record> decode_record(ByteView bytes);
Bytes encode_record(const Record& record);

}  // namespace kv::raft
