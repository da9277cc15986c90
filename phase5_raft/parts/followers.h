// What a leader knows about the other members, and what a quorum of them has reached.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "phase5_raft/membership.h"
#include "phase5_raft/parts/progress.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

/// Lives as long as the leadership and the membership both last.
struct Follower {
  NodeId id;
  Progress progress;

  Instant sent{};                // the last message to it
  Instant heard{};               // its last answer in this term
  std::uint32_t unanswered = 0;  // messages since then that need an answer
  Instant moved{};               // when bytes of a long message last moved to or from it
  std::uint64_t round = 0;       // the last that it confirmed
  std::uint64_t read_round = 0;  // the last in a Confirmed; it only counts for reads
  bool silent = false;           // its disk may not speak, so it does not count

  bool catches_up = false;       // it has installed a snapshot, and needs more log than others
  Instant transfer_failed_at{};  // the last failed transfer of leadership to it

  Instant watched_until{};  // so long clients wait for changes there
  Index told_commit{};      // by notify_watched()

  // Only Cs3700Raft sets these:
  bool waits = false;  // it gets entries with heartbeats only
  bool quiet = false;  // it need not answer entries

  /// The last sign of life. The bytes of a long message count too.
  Instant active_at() const { return std::max(heard, moved); }
};

class Followers {
 public:
  Followers(NodeId self, const RaftOptions& options)
      : self_(self),
        heartbeat_every_(options.heartbeat_every),
        election_timeout_(options.election_timeout) {}

  /// Drops those that are no members, and adds the new ones. A new one is sent entries from `next`
  /// on, and its first heartbeat is due at once.
  void set_members(Instant now, const Membership& membership, Index next);
  void clear() { all_.clear(); }

  auto begin() { return all_.begin(); }
  auto end() { return all_.end(); }
  auto begin() const { return all_.begin(); }
  auto end() const { return all_.end(); }
  std::size_t size() const { return all_.size(); }
  Follower& operator[](std::size_t position) { return all_[position]; }
  /// Null if there is none.
  Follower* find(NodeId id) {
    const auto found = std::ranges::find(all_, id, &Follower::id);
    return found == all_.end() ? nullptr : &*found;
  }
  const Follower* find(NodeId id) const {
    const auto found = std::ranges::find(all_, id, &Follower::id);
    return found == all_.end() ? nullptr : &*found;
  }

  Instant heartbeat_at(const Follower& follower) const { return follower.sent + heartbeat_every_; }
  /// It has answered within an election timeout.
  bool heard_lately(const Follower& follower, Instant now) const {
    return now - follower.heard < election_timeout_;
  }

  /// The highest value that a quorum has reached. `own` is the leader's value, and `of(follower)`
  /// returns that of another member. A silent follower has the lowest value.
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
  /// The latest time since which a quorum, with the leader, was heard.
  Instant quorum_heard(const Membership& membership, Instant now) const {
    return quorum_value(membership, now, [](const Follower& each) { return each.active_at(); });
  }
  /// Whether a quorum has answered after `since`, and within an election timeout.
  bool quorum_answered(const Membership& membership, Instant since, Instant now) const;

 private:
  const NodeId self_;
  const Duration heartbeat_every_;
  const Duration election_timeout_;
  std::vector<Follower> all_;
};

}  // namespace kv::raft
