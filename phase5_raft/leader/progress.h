// How far a follower's log matches the leader's (matchIndex and nextIndex of figure 2), and how
// much the leader may send to it.
//
// Entries are pipelined: they are sent at once, without waiting for answers, up to a limit of
// messages and bytes. To find where the logs differ, the leader sends one message at a time.
//
// `base` is always that of the leader's log: the entries up to it are gone. For rounds see
// HeartbeatRounds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "phase5_raft/ids.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

class Progress {
 public:
  enum class State : std::uint8_t {
    probe,      // the leader searches where the logs match, one message at a time
    replicate,  // the logs match, so entries leave at once
    snapshot,   // the next entry is discarded, so the follower gets a snapshot
  };

  explicit Progress(Index next) : next_(next) {}

  State state() const { return state_; }
  /// matchIndex: the last entry that is known to be on the follower's disk.
  Index match() const { return match_; }
  /// nextIndex: the next entry to send.
  Index next() const { return next_; }

  /// Returns whether one more message with entries may leave.
  bool window_is_open(const RaftOptions& limits) const;
  /// The same, without the limit on the number of messages.
  bool has_byte_budget(const RaftOptions& limits) const {
    return state_ == State::replicate && in_flight_bytes_ < limits.in_flight_bytes_max;
  }
  /// A message of this size has left, with the entries from next() to `last`.
  void sent(Index last, std::size_t bytes, std::uint64_t next_round);
  /// A heartbeat is due, so a probe without an answer counts as lost.
  void expire_probe(std::uint64_t answered_round);

  /// The follower's log matches up to `match`. Returns whether that changed state().
  bool acknowledge(Index match, Index base, std::uint64_t next_round);
  /// Returns whether the rejection shows that the follower has less than it acknowledged before.
  bool shows_lost_entries(const Appended& refusal) const;
  /// Returns whether the rejection answers a message that no longer matters.
  bool is_stale(const Appended& refusal) const;
  /// Sets nextIndex. The leader then sends one message at a time, until a reply confirms the
  /// position.
  void go_back(Index next, Index base);
  /// Goes back to `next` after a rejection. If the logs were known to match, an earlier message was
  /// lost or overtaken, so the leader goes back to match() instead.
  void retry_from(Index next, Index base) {
    go_back(state_ == State::replicate ? match_ + 1 : next, base);
  }
  /// The leader has discarded the entry next(), so the state becomes `snapshot`, or stays so.
  void await_snapshot(Index base) { go_back(state_ == State::snapshot ? next_ : match_ + 1, base); }

  /// Everything after match() is sent again.
  void rewind();
  /// Rewinds, and stops waiting for the reply to a probe.
  void restart();

 private:
  struct InFlight {
    Index last;
    std::size_t bytes;
  };

  State state_ = State::probe;
  Index match_;
  Index next_;
  std::uint64_t match_round_ = 0;  // from this round on, messages were sent with match_ known
  bool probing_ = false;           // a probe is under way, neither answered nor given up
  std::uint64_t probe_round_ = 0;  // if the last probe was long: the round after it; else 0
  std::deque<InFlight> in_flight_;
  std::size_t in_flight_bytes_ = 0;
};

}  // namespace kv::raft
