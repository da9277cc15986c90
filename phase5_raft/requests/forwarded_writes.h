// Writes that were requested here while another replica leads: they are forwarded to the leader,
// and answered when this replica applies their entries.
//
// The leader's reply brings its commit index, so the answer waits for no heartbeat. The reply also
// has the leader's result, but that is wrong if the leader's data is damaged. It is used only if
// that leader's snapshot has replaced the entry: then this replica has the same data.
//
// In Raft 5.1, a follower redirects the client. Here it asks the leader itself, so a client can
// stay with any replica. A write is sent again only if it can't be executed twice: its session
// prevents that, or the leader said that it had ignored it, or the log shows it.
//
// From feature level 3 on, the writes enter the log in the order of their requests:
// 1. Each names the unanswered write before it. The leader takes it only after that one.
// 2. The leader takes each number once in its term. So within a term, any write can be sent again.
// 3. After a change of leader, no write leaves while an earlier one waits for the log to show
//    whether the old leader has taken it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <unordered_map>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/kv/replica.h"
#include "common/replica/links/link_monitor.h"
#include "common/wire/log_events.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_log.h"
#include "phase5_raft/replica/replica_options.h"

namespace kv::raft {

/// Builds the reply for a write that was not executed, or whose result is unknown.
inline Reply outcome(Status status, const char* why) {
  return {.status = status, .value = {}, .why = why};
}

class ForwardedWrites {
 public:
  explicit ForwardedWrites(const RaftReplicaOptions& options) : options_(options) {}
  /// `boot` is drawn at each start, so that numbers differ from those of earlier boots.
  void start(std::uint64_t boot) { boot_ = boot; }

  void hold(RequestId id, const Command& command, Instant until);
  bool empty() const { return writes_.empty(); }
  /// Returns how many writes are not yet answered.
  std::size_t open() const { return open_; }
  bool is_full() const;
  std::size_t bytes() const { return bytes_; }
  bool has_unsent() const { return unsent_ > 0; }
  /// Returns whether a leader that proposes this write now could overtake one that is held here.
  bool would_overtake(const Command& write) const { return open_ > 0 && is_ordered(write); }

  /// After this replica becomes leader, hand_over() passes the writes to `propose`. Each call
  /// passes only some, so that the disk gets them in parts. `repeated` says that an earlier leader
  /// may have the command.
  using Propose = std::function<void(RequestId id, Instant until, ByteView command, bool repeated)>;
  /// It returns whether it has passed any.
  bool hand_over(const Propose& propose);
  void forward(Instant now, NodeId leader, Term term, Effects& out);
  void on(NodeId from, const Forwarded& forwarded, Effects& out);
  void on(Instant now, NodeId from, const wire::LinkSignal& signal) {
    links_.hear(now, from, signal);
  }

  void on_new_leader();
  /// Returns false if on_applied() has no use for the reply to this command.
  bool may_await(const Origin& origin) const;
  /// Answers the writes that this entry executes, with this replica's own result.
  void on_applied(const EntryView& entry, const Origin& origin, const Reply& reply, Effects& out);
  /// The log is applied up to here. Ends the committed writes that on_applied() has not seen.
  void on_applied_up_to(Index applied, Effects& out);
  /// Entries of this term have been applied, and none of an earlier term will be.
  void on_applied_term(Term term, Effects& out);
  /// A snapshot of this leader replaced a part of the log, which on_applied() will not see.
  void on_snapshot(NodeId leader = {}, Term term = {});
  void expire(Instant now, Effects& out);

 private:
  /// A peer in one term. A restart or a received snapshot would end its leadership.
  struct Source {
    NodeId node;
    Term term;

    bool operator==(const Source&) const = default;
  };
  struct LeadersResult {
    Source source;
    Index commit;  // the write's entry is not after this one
    Reply reply;
  };
  /// Numbers have no gaps. If a write has no client's ID, its `first_outstanding` in the log is
  /// boot_ + number, which identifies it here and has no other meaning.
  struct Write {
    std::uint64_t number = 0;
    RequestId request;
    Bytes command;
    Instant until;
    Instant asked{};             // when it was sent to the current leader
    std::uint64_t sequence = 0;  // of the last Forward that carried it
    bool repeatable = false;     // its session prevents a second execution
    bool maybe_taken = false;    // it was sent, and no answer said that it was ignored
    bool asked_before = false;   // maybe_taken was true when it was last sent
    Term asked_in;               // the term in which it was last sent
    bool unseen = false;         // it may be in a part of the log that came as a snapshot
    bool unsent = true;          // not sent to the current leader
    bool done = false;
    bool is_ordered = false;
    std::uint64_t origin_hash = 0;  // if it is repeatable
    std::optional<LeadersResult> leaders_result;

    /// A new leader could execute it a second time.
    bool is_in_doubt() const { return !done && !repeatable && maybe_taken; }
    /// The leader of `term` could.
    bool is_in_doubt(Term term) const { return is_in_doubt() && !(is_ordered && asked_in == term); }
  };

  Write* find(std::uint64_t number);
  void finish(Write& write, const Reply& reply, Effects& out);
  void finish_unseen(Write& write, const LeadersResult& result, Effects& out);
  void close(Write& write);
  void send_again(Write& write);
  void send_again_from(std::uint64_t number);
  void drop_finished();
  void log_hop(wire::Event event, const Write& write, const char* side, NodeId peer,
               Effects& out) const;
  std::size_t forwarded_bytes(Instant now) const;

  const RaftReplicaOptions& options_;
  std::uint64_t boot_ = 0;
  NodeId forwarded_to_;  // the leader that got the last Forward
  Term forwarded_in_;    // its term
  wire::LinkMonitor links_;
  std::deque<Write> writes_;  // sorted by number
  /// Maps the hash of a client's ID to the numbers of the unanswered writes that have it.
  std::unordered_multimap<std::uint64_t, std::uint64_t> by_origin_;
  std::deque<std::uint64_t> committed_;  // the writes that got a leaders_result, in that order
  Source snapshot_source_;               // of the last snapshot
  std::uint64_t next_number_ = 1;
  std::uint64_t next_sequence_ = 1;
  std::size_t unsent_ = 0;
  std::size_t open_ = 0;
  std::size_t bytes_ = 0;  // of the unanswered writes
  Command numbered_;       // reused, to avoid allocations
};

}  // namespace kv::raft
