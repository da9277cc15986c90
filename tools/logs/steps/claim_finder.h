// Finds the claims (statements that the logs prove) about an operation of phases 3 to 5, between
// its request and its answer: which messages and syncs it caused, and which replicas did not
// answer.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/logs/steps/logged_operation.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Returns the first element for which `fits` is true, or null.
template <typename Range, typename Fits>
const std::ranges::range_value_t<Range>* first_of(const Range& range, Fits fits) {
  const auto found = std::ranges::find_if(range, fits);
  return found == range.end() ? nullptr : &*found;
}

/// Replaces the generic role `replica` in each claim by the role that the node had at that time.
void find_roles(const ClusterState& cluster, Scene& scene);

class ClaimFinder {
 public:
  /// The caller must have set the scene's `asked`, `writes` and `has_succeeded`.
  ClaimFinder(const OperationSteps& steps, Scene& scene);

  /// Adds the operation's claims to the scene, unsorted. Sets `lead`, `syncs` and `has_cost`, and
  /// clears `is_usual` if a replica did not answer.
  void add_claims();

 private:
  /// One leader's effort to get the write's slot or log index decided.
  struct Round {
    const LoggedAttempt& attempt;
    std::uint32_t leader = 0;
    const Step* decision = nullptr;
    std::uint64_t index = attempt.index;
    Micros begin = attempt.begin->at;
    NodeSet agreed{};  // the nodes whose agreement the leader had before the decision
    NodeSet asked{};
    std::map<std::uint32_t, std::uint32_t> arrived{};  // how many requests each node has received
    NodeSet answered{};
    Micros asked_at = 0;     // when the leader's first message left
    Micros answered_at = 0;  // when the last node of `answered` replied
    Micros last_at = 0;      // the time of the round's last message before the decision
  };

  // claim_finder.cc
  void add_write();
  void add_read();
  void add_ballots();
  void add_fetches();
  void add_failures();
  Claim& add(Claim claim) { return scene_.claims.emplace_back(std::move(claim)); }
  Claim& add(Fact fact, Micros at, std::uint32_t node, Role role);
  void add_once(Claim claim);
  bool is_waiting(std::uint32_t node, Micros at) const;
  bool answers_within(std::uint32_t node, const Interval& when) const;
  const Step* count_sync(std::uint32_t node, const Interval& when);
  void add_silent(const NodeSet& asked, const NodeSet& answered, Claim claim);
  const Message* add_hops(Event event, MessageKind kind);
  const Message* add_arrivals(Event event, MessageKind kind);
  bool add_confirmation(const Interval& when, bool is_granted);

  // transaction_claims.cc: two-phase commit
  void add_transaction(const LoggedAttempt& attempt);
  void add_vote(const Message& vote, const std::vector<Message>& items,
                const LoggedAttempt& attempt);
  void add_outcome(const Step& decision, const std::vector<Message>& items,
                   const LoggedAttempt& attempt, NodeSet unsure);
  bool is_on_disk(const Message& reply, const Step* record);

  // round_claims.cc: Paxos and Raft
  Voters voters_of(const Round& round, Micros at) const;
  void add_attempt(const LoggedAttempt& attempt);
  void add_round(Round& round);
  void add_requests(Round& round);
  bool is_late(const Message& reply, const Round& round) const;
  void add_replies(Round& round);
  void add_own_copy(Round& round);
  void add_failed_round(const Round& round);
  bool is_applied(const Step& step) const;
  void add_learners();

  const OperationSteps& steps_;
  const RunFacts& run_;
  Scene& scene_;
  const std::vector<Message> messages_;
  std::set<const Step*> syncs_;
  std::string round_;  // the ballot, term or transaction ID that add() puts into new claims
};

}  // namespace kv::logs
