// Reads without a log entry: Raft 8 and thesis 6.4.
//
// The leader notes its commit index, makes sure that it still leads, and tells the asking replica.
// That replica answers the read when it has applied everything up to this index. All reads of a
// turn share one query and one round of heartbeats. Costly reads take several turns: see
// PacedReader.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "common/core/gathering.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/kv/replica.h"
#include "common/store/state_machine.h"
#include "common/store/views/paced_reader.h"
#include "common/wire/log_events.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/replica/replica_options.h"

namespace kv::raft {

class Reads {
 public:
  Reads(Raft& raft, const RaftReplicaOptions& options)
      : raft_(raft),
        options_(options),
        gathering_(options.gather),
        reader_(options.turn_work_max) {}
  /// `boot` is drawn at each start, so that queries differ from those of earlier boots.
  void start(std::uint64_t boot) { boot_ = boot; }

  void ask(RequestId id, const Command& command, Instant until);
  std::size_t waiting() const { return waiting_; }

  /// Accepts a follower's query. Returns false if this replica does not lead, or too many queries
  /// wait.
  bool on(NodeId from, const ReadQuery& query);
  void on(NodeId from, const ReadGrant& granted, Effects& out);

  /// Queries leave with the next tick(), or when the wait for the previous query ends.
  void want_flush() { flush_ = true; }
  void tick(Instant now, Effects& out);
  Instant wake_at(Instant now) const {
    return std::min(flush_ ? due(now) : never, reader_.wake_at());
  }

  /// The owner calls this after after_step(). It notices that the last query has been answered.
  void pace(Instant now);
  /// Answers what the last step of Raft has confirmed or applied.
  void after_step(Instant now, StateMachine& machine, Index applied, Effects& out);
  /// Asks the new leader. Reads with a grant keep it.
  void on_new_leader();
  /// Repeats lost queries and ends late reads. Returns whether there is a query to send.
  bool sweep(Instant now, Effects& out);

 private:
  struct Read {
    RequestId request;
    Command command;
    Instant until;
  };
  struct RemoteQuery {
    NodeId from;
    ReadQuery query;
  };
  struct Batch {
    std::uint64_t number = 0;  // leader: the round; else: the query's number
    Index index;
    Instant asked{};
    std::vector<Read> reads;
    std::vector<RemoteQuery> remote;
  };

  std::size_t askers() const;
  Instant due(Instant now) const;
  void begin_query(Instant now);
  void flush(Instant now, Effects& out);
  void log_hop(wire::Event event, const Batch& batch, const char* side, NodeId peer,
               Effects& out) const;
  void ask_leader(std::uint64_t number, Effects& out) const;
  void grant(Batch&& batch, Effects& out);
  void answer_ready(Instant now, StateMachine& machine, Effects& out);
  void drop_expired(std::vector<Read>& reads, Instant now, Effects& out);

  Raft& raft_;
  const RaftReplicaOptions& options_;
  Gathering gathering_;
  PacedReader reader_;
  std::size_t last_askers_ = 0;  // of the last query, until it has its answer
  std::uint64_t boot_ = 0;
  bool flush_ = false;
  bool knew_commit_ = false;

  std::vector<Read> fresh_;         // not asked for yet
  std::size_t fresh_commands_ = 0;  // that have come since the last query
  std::vector<RemoteQuery> queries_;
  std::deque<Batch> confirming_;  // a leader's, sorted by round
  std::deque<Batch> asked_;       // a follower's, sorted by number
  std::vector<Batch> granted_;    // these wait until the log is applied
  std::deque<Batch> ready_;       // these wait for their turn
  std::size_t answered_ = 0;      // of the first ready batch
  std::uint64_t next_query_ = 1;
  std::size_t waiting_ = 0;
};

}  // namespace kv::raft
