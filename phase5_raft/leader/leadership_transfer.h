// Hands leadership to another voter.
//
// Thesis 3.10: the prior leader brings the target up to date, then tells it to start an election at
// once. If that does not complete after about an election timeout, it continues as before.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "phase5_raft/leader/followers.h"
#include "phase5_raft/membership.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

class LeadershipTransfer {
 public:
  /// `again_at` is the again_at() of this server's last term as a leader.
  explicit LeadershipTransfer(const RaftOptions& options, Instant again_at = {})
      : timeout_(options.election_timeout), again_at_(again_at) {}

  /// See Raft::transfer().
  Result<> begin(Instant now, Term term, NodeId to, const Followers& followers,
                 const Membership& membership, Effects& out);
  /// Begins a transfer to the first voter that answers `round`, has the whole log, and stays.
  void offer(Instant deadline, std::uint64_t round, const Membership& membership);
  /// That member is about to stop. If it is the target, an offer goes to another one, and any other
  /// transfer ends.
  void on_stopping(Instant now, NodeId from);
  /// Returns whether a quorum is left without the leader and the members that are silent or
  /// stopping.
  bool enough_stay(Instant now, const Followers& followers, const Membership& membership) const;
  /// Sends TimeoutNow when the target has the log up to `last`, and gives up at the deadline.
  void advance(Instant now, Term term, Index last, Followers& followers, Effects& out);
  void cancel() { attempt_.reset(); }

  bool running() const { return attempt_.has_value(); }
  Instant deadline() const { return attempt_ ? attempt_->deadline : never; }
  /// Returns when the pause after a failed transfer ends. A transfer to a named node ignores it.
  Instant again_at() const { return again_at_; }

 private:
  struct Attempt {
    NodeId to;  // 0: nobody has taken the offer yet
    Instant deadline;
    bool told = false;
    std::uint64_t round = 0;  // the offer's round; 0 if this is not an offer
    std::set<NodeId> offered_to{};
    std::set<NodeId> stopping{};
  };

  static NodeId taker_of(const Attempt& offer, Index last, const Followers& followers);

  const Duration timeout_;
  std::optional<Attempt> attempt_;
  Instant again_at_;
};

}  // namespace kv::raft
