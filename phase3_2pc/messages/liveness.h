// The messages by which replicas watch each other: heartbeats, and the leases for reads.
#pragma once

#include "common/core/time.h"
#include "common/replica/members/disk_identity.h"
#include "phase3_2pc/messages/envelope.h"

namespace kv::two_phase {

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

/// Each replica regularly tells all peers that it is alive, and what its state is.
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

}  // namespace kv::two_phase
