// A candidate's request for votes or pre-votes: who has answered, and when the others are asked
// again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "phase5_raft/membership.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

class Candidacy {
 public:
  Candidacy(NodeId self, const RaftOptions& options)
      : self_(self), first_pause_(options.ask_votes_again_after) {}

  /// Begins an election, and asks all other voters in parallel. The candidate's own vote counts
  /// only when it is on stable storage, so the candidate sends it to itself, like any other voter.
  void request_votes(Instant now, const RequestVote& request, const Membership& membership,
                     Effects& out);
  /// Forgets all earlier answers.
  void begin(const RequestVote& request);
  /// Sends the request to each other voter that has not answered.
  void ask(Instant now, const Membership& membership, Effects& out);
  Instant ask_again_at() const { return ask_again_at_; }
  void stop_asking() { ask_again_at_ = never; }

  /// A repeated vote counts once.
  void add_vote(NodeId voter);
  void add_refusal(NodeId voter) { refusals_.push_back(voter); }
  bool has_vote_of(NodeId voter) const;
  std::size_t votes() const { return votes_.size(); }

 private:
  const NodeId self_;
  const Duration first_pause_;
  RequestVote request_;
  std::vector<NodeId> votes_;
  std::vector<NodeId> refusals_;
  std::uint32_t times_asked_ = 0;
  Instant ask_again_at_ = never;
  Duration pause_{};  // after the next ask()
};

}  // namespace kv::raft
