// All messages between replicas, and all records.
//
// A message is one byte for its type, then its fields. Records have the same form, and
// docs/STORAGE.md defines them. The paper's messages are in paper_messages.h. Quintet adds these:
//
//   TimeoutNow       leader → next leader   start an election now
//   Stopping         follower → leader      don't hand leadership to me
//   Forward          follower → leader      clients' writes
//   Forwarded        leader → follower      the answer: they are committed, or refused
//   ReadQuery        follower → leader      up to where must I apply the log to answer reads?
//   ReadGrant        leader → follower      the answer, when a majority has confirmed the leader
//   Confirm          leader → follower      for reads: am I still the leader?
//   Confirmed        follower → leader      the answer, which does not wait for the disk
//
// Logs call Forwarded `forward_reply`. They call Confirm and an empty AppendEntries `heartbeat`.
//
// There are also handshakes (common/replica/members/handshake.h), which tell a replica's
// disk. Answers have the disk too, because a promise of one disk does not count for another disk of
// the same node.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/kv/command.h"
#include "common/replica/members/disk_identity.h"
#include "phase5_raft/ids.h"
#include "phase5_raft/paper_messages.h"

namespace kv::raft {

/// Thesis 3.10: the leader tells its successor to start an election now.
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
  /// From feature level 3 on: the leader must have taken the command with this number first.
  std::uint64_t follows = 0;

  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("command", self.command);
    if (!ends_here(self, self.follows == 0)) {
      visit("follows", self.follows);
    }
  }
};

struct Forward {
  Term term;               // only the leader of this term accepts it
  std::uint64_t boot = 0;  // the sender's, drawn at its start
  /// Numbers the messages of one boot. The leader ignores a message that a later one has overtaken.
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
  /// If not 0, the leader has ignored the copy in the Forward with this sequence, and always will.
  std::uint64_t not_taken = 0;
  Reply reply;  // if it was accepted; forwarded_writes.h says when the forwarder may use it
  /// If not 0, it was ignored because the leader lacks the commands from this number on.
  std::uint64_t lacks = 0;

  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("not_taken", self.not_taken);
    visit("reply", self.reply);
    if (!ends_here(self, self.lacks == 0)) {
      visit("lacks", self.lacks);
    }
  }
};

struct Forwarded {
  std::uint64_t boot = 0;
  std::vector<ForwardedReply> replies;
  Term term{};     // the sender's
  Index commit{};  // its commit index, which covers the commands that have a result here

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("replies", self.replies);
    visit("term", self.term.value);
    visit("commit", self.commit.value);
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

/// Returns nothing if the bytes are not a valid message.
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

/// Deletes all entries after `previous`, and appends these.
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

/// Stores what this replica knows about its own disk, or about a founder's.
struct DiskRecord {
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

using Record = std::variant<HardState, EntriesRecord, InstallSnapshot, DiskRecord>;

std::optional<Record> decode_record(ByteView bytes);
Bytes encode_record(const Record& record);

// These copy the entries once, from where they are. They ignore `head.entries`.

class RaftLog;

Bytes encode_record(const EntriesRecord& head, ByteView entries);
/// With the log's entries after `head.previous`, up to `last`.
Bytes encode_record(const EntriesRecord& head, const RaftLog& log, Index last);
Bytes encode_message(const AppendEntries& head, const RaftLog& log, Index last);

}  // namespace kv::raft
