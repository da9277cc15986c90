// What a leader knows about the other members, and what a quorum of them has reached.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "phase5_raft/leader/progress.h"
#include "phase5_raft/membership.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

/// The leader keeps one of these for each other member, until it steps down or the member leaves.
struct Follower {
  NodeId id;
  Progress progress;

  Instant sent{};                // when the leader last sent to it
  Instant heard{};               // when it last answered in this term
  std::uint32_t unanswered = 0;  // messages since then that need an answer
  Instant moved{};               // when bytes of a long message last moved to or from it
  std::uint64_t round = 0;       // the last round that it answered
  std::uint64_t read_round = 0;  // the last round in a Confirmed; only reads use it
  bool silent = false;           // its disk may not vote, so it counts in no quorum

  bool catches_up = false;       // it has installed a snapshot, and needs more log than others
  Instant transfer_failed_at{};  // the last failed transfer of leadership to it

  Instant watched_until{};  // until then, its clients watch for changes
  Index told_commit{};      // the last index that send_commit_notices() sent it
  Index awaited{};          // its clients wait for the entries up to here

  // Only a Tuning sets these:
  bool waits = false;  // it gets entries with heartbeats only
  bool quiet = false;  // it need not answer entries

  /// A reply of this term is a sign of life.
  void on_reply(Instant now, const Appended& reply) {
    heard = now;
    unanswered = 0;
    silent = reply.silent;
  }
  /// Returns the time of its last sign of life. The bytes of a long message count too.
  Instant active_at() const { return std::max(heard, moved); }
  /// For a read, a Confirmed counts like the reply to a heartbeat.
  std::uint64_t last_answered_round() const { return std::max(round, read_round); }
};

class Followers {
 public:
  Followers(NodeId self, const RaftOptions& options)
      : self_(self),
        heartbeat_every_(options.heartbeat_every),
        election_timeout_(options.election_timeout) {}

  /// Drops the followers that have left, and adds new members. A new follower gets entries from
  /// `next` on, and its first heartbeat is due at once.
  void set_members(Instant now, const Membership& membership, Index next);
  void clear() { all_.clear(); }

  auto begin() { return all_.begin(); }
  auto end() { return all_.end(); }
  auto begin() const { return all_.begin(); }
  auto end() const { return all_.end(); }
  std::size_t size() const { return all_.size(); }
  Follower& operator[](std::size_t position) { return all_[position]; }
  /// Returns null if `id` is not a follower.
  Follower* find(NodeId id) {
    const auto found = std::ranges::find(all_, id, &Follower::id);
    return found == all_.end() ? nullptr : &*found;
  }
  const Follower* find(NodeId id) const {
    const auto found = std::ranges::find(all_, id, &Follower::id);
    return found == all_.end() ? nullptr : &*found;
  }

  Instant heartbeat_at(const Follower& follower) const { return follower.sent + heartbeat_every_; }
  /// Returns whether the follower has answered within an election timeout.
  bool heard_lately(const Follower& follower, Instant now) const {
    return now - follower.heard < election_timeout_;
  }

  /// Returns the highest value that a quorum has reached. `own` is the leader's value, and
  /// `of(follower)` gives that of another member. A silent follower has the lowest value.
  template <typename Value, typename Of>
  Value quorum_value(const Membership& membership, Value own, Of of) const {
    return membership.quorum_value([&](NodeId node) -> Value {
      if (node == self_) {
        return own;
      }
      const Follower* const found = find(node);
      return found == nullptr || found->silent ? Value{} : of(*found);
    });
  }
  /// Returns the latest time since which the leader has heard a quorum, counting itself.
  Instant quorum_heard(const Membership& membership, Instant now) const {
    return quorum_value(membership, now, [](const Follower& each) { return each.active_at(); });
  }
  /// Returns whether a quorum has answered after `since`, and within an election timeout.
  bool quorum_answered(const Membership& membership, Instant since, Instant now) const;

 private:
  const NodeId self_;
  const Duration heartbeat_every_;
  const Duration election_timeout_;
  std::vector<Follower> all_;
};

}  // namespace kv::raft
