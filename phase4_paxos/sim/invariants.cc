#include "phase4_paxos/sim/invariants.h"

#include <algorithm>

#include "common/core/hash.h"
#include "common/core/quorum.h"

namespace kv::paxos {

void Invariants::on_restart(NodeId node) {
  seen_[node].witnessed = 0;
  seen_[node].applied = {};
}

void Invariants::forgot(NodeId node) {
  std::erase_if(promised_, [node](const auto& each) { return each.first.first == node; });
}

std::optional<Broken> Invariants::check(std::span<const PaxosReplica* const> replicas,
                                        NodeId stepped) {
  const PaxosReplica* replica = replicas[stepped.value - 1];
  if (replica == nullptr) {
    return std::nullopt;
  }
  if (auto broken = check_members(*replica)) {
    return broken;
  }
  if (auto broken = check_acceptor(*replica)) {
    return broken;
  }
  return check_learner(*replica);
}

/// All replicas that know the voters of a slot agree on them, and only members serve.
std::optional<Broken> Invariants::check_members(const PaxosReplica& replica) {
  const OwnDisk& self = replica.disk();
  if (!self.votes()) {
    return std::nullopt;  // it may be wrong about the founders, but it does not vote
  }
  if (replica.configurations().known()) {
    const Configuration& last = replica.configurations().latest();
    const Voter* voter = last.find(replica.self());
    // It may have learned a later configuration from others than it has applied.
    const bool newest = configurations_.empty() || last.number >= configurations_.rbegin()->first;
    if (self.waits() && voter != nullptr && voter->incarnation == self.incarnation() && newest) {
      return Broken{"a_member_serves", "node " + std::to_string(replica.self().value) +
                                           " is a voter, but still waits to become a member"};
    }
  }
  for (const Configuration& each : replica.configurations().all()) {
    const auto [known, fresh] = configurations_.try_emplace(each.number, each);
    if (!fresh && known->second != each) {
      return Broken{"who_decides_a_slot_is_agreed",
                    "node " + std::to_string(replica.self().value) +
                        " disagrees with an earlier record of configuration " +
                        std::to_string(each.number) + ": the node has " + each.text() +
                        " from slot " + std::to_string(each.from.value)};
    }
  }
  return std::nullopt;
}

/// Uses the durable acceptances, since only those may have been sent.
std::optional<Broken> Invariants::check_acceptor(const PaxosReplica& replica) {
  Seen& seen = seen_[replica.self()];
  for (; seen.witnessed < replica.witnessed().size(); ++seen.witnessed) {
    const Stored& stored = replica.witnessed()[seen.witnessed];
    Ballot& promised = promised_[{replica.self(), stored.incarnation}];
    promised = std::max(promised, stored.promised);
    for (const Proposal& accepted : stored.accepted) {
      if (auto broken = count(accepted, replica.self(), stored.incarnation)) {
        return broken;
      }
    }
  }
  if (replica.acceptor() == nullptr) {
    return std::nullopt;
  }
  const Ballot& promised = promised_[{replica.self(), replica.acceptor()->incarnation()}];
  if (replica.acceptor()->promised() < promised) {
    return Broken{"promises_are_kept", "node " + std::to_string(replica.self().value) +
                                           " promised " + to_text(promised) +
                                           ", but now remembers only the lower ballot " +
                                           to_text(replica.acceptor()->promised())};
  }
  return std::nullopt;
}

std::optional<Broken> Invariants::count(const Proposal& accepted, NodeId by,
                                        std::uint64_t incarnation) {
  std::vector<Votes>& votes = votes_[accepted.slot];
  auto of_ballot = std::ranges::find(votes, accepted.ballot, &Votes::ballot);
  if (of_ballot == votes.end()) {
    votes.push_back({.ballot = accepted.ballot, .value = accepted.value, .acceptors = {}});
    of_ballot = votes.end() - 1;
  }
  if (of_ballot->value != accepted.value) {
    return Broken{"a_ballot_proposes_one_value_per_slot",
                  "slot " + std::to_string(accepted.slot.value) +
                      " has two different values under ballot " + to_text(accepted.ballot)};
  }
  const std::pair acceptor{by, incarnation};
  if (!std::ranges::contains(of_ballot->acceptors, acceptor)) {
    of_ballot->acceptors.push_back(acceptor);
  }
  if (!chosen_by(accepted.slot, *of_ballot)) {
    return std::nullopt;
  }
  return is_chosen(
      accepted.slot, accepted.value,
      "a majority accepted a different value under ballot " + to_text(accepted.ballot));
}

/// Whether a majority of the slot's voters accepted it, as its proposer knew them.
bool Invariants::chosen_by(Slot slot, const Votes& votes) const {
  const Configuration* decides = nullptr;
  for (const auto& [number, each] : configurations_) {
    decides = each.from <= slot ? &each : decides;
  }
  if (decides == nullptr) {
    return false;
  }
  const auto count = std::ranges::count_if(decides->voters, [&](const Voter& voter) {
    return std::ranges::contains(votes.acceptors, std::pair{voter.node, voter.incarnation});
  });
  return static_cast<std::size_t>(count) >= majority(decides->voters.size());
}

std::optional<Broken> Invariants::is_chosen(Slot slot, const std::string& value,
                                            std::string_view how) {
  const auto [known, fresh] = chosen_.try_emplace(slot, value);
  if (!fresh && known->second != value) {
    return Broken{"at_most_one_value_is_chosen", "slot " + std::to_string(slot.value) +
                                                     " already had a chosen value, but " +
                                                     std::string{how}};
  }
  return std::nullopt;
}

std::optional<Broken> Invariants::check_learner(const PaxosReplica& replica) {
  const Learner* learner = replica.learner();
  if (learner == nullptr) {
    return std::nullopt;
  }
  Seen& seen = seen_[replica.self()];
  const Slot applied = learner->applied();
  const std::string who = "node " + std::to_string(replica.self().value);
  if (learner->diverged()) {
    return Broken{"replicas_apply_the_same_log",
                  who + " found that its log differs from another replica's"};
  }
  for (Slot slot = std::max(seen.applied + 1, learner->kept_from()); slot <= applied;
       slot = slot + 1) {
    const std::string value = std::to_string(hash_of(*learner->value_at(slot)));
    if (auto broken = is_chosen(slot, value, who + " learned a different value")) {
      return Broken{"learners_learn_only_what_is_chosen", broken->detail};
    }
  }
  if (applied != seen.applied && applied.value > 0) {
    const auto [known, fresh] = checksums_.try_emplace(applied, learner->checksum());
    if (!fresh && known->second != learner->checksum()) {
      return Broken{"replicas_apply_the_same_log",
                    who + " and another replica have different states after slot " +
                        std::to_string(applied.value)};
    }
  }
  seen.applied = applied;  // a restarted learner may be behind its earlier state
  return std::nullopt;
}

}  // namespace kv::paxos
