// Checks what the paper's configurations don't say about a member: which disk may vote for it
// (thesis 3.8), and whether it has caught up. Also checks a request for a change of members.
#include <utility>

#include "common/wire/fields.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

void Raft::set_disk_identity(Instant now, std::uint64_t disk, bool may_vote, Effects& out) {
  now_ = now;
  if (may_vote && !disks_.may_vote()) {
    reset_election_timer(now);
  }
  disks_.set_own(disk, may_vote);
  if (!may_vote && leads()) {
    step_down(now, "no_member", out);
  }
}

/// Returns why the leader must refuse to change the configuration to `next`, or null.
const char* Raft::refusal_of_change(const Membership& next) const {
  if (!may_propose()) {
    return "this replica does not lead";
  }
  // Another server may hold an uncommitted configuration from an earlier leader. Once an entry of
  // this term is committed, that configuration can never be committed.
  if (!knows_commit()) {
    return "this leader does not know yet what is committed";
  }
  if (!settled()) {
    return "the last change is under way";
  }
  // The caller names C-new. Only the leader builds a joint configuration.
  return next.joint() ? "a change ends in one set of voters" : refusal_of(next);
}

/// A new configuration keeps the disks and addresses of the members that stay. The leader
/// appends it next.
void Raft::track_configuration(Membership& next, Effects& out) const {
  next.keep_facts_of(membership());
  next.drop_facts_of_former_members();
  const Index index = log_.last() + 1;
  note(out, Level::info, event("membership").add("index", index.value).add("members", next.text()));
}

/// If the member list lacks a disk or the cluster's ID, a term begins with the completed list
/// instead of a no-op. The members stay the same, so the quorums do too. Returns whether it did.
bool Raft::propose_completed_member_list(Instant now) {
  Membership list = completed_membership();
  if (list == membership() || list.joint()) {
    return false;
  }
  const Index index = propose(now, EntryKind::membership, wire::encode(list));
  configurations_.add(index, std::move(list), log_.base());
  return true;
}

std::optional<std::uint64_t> Raft::entries_behind(NodeId node, Instant now) const {
  const Follower* const learner = followers_.find(node);
  if (learner == nullptr || learner->silent || !followers_.heard_lately(*learner, now) ||
      learner->progress.state() != Progress::State::replicate) {
    return std::nullopt;
  }
  // The learner must know that it is a member before it gets a vote. Otherwise it would not use its
  // vote.
  if (learner->progress.match() < configurations_.latest_index()) {
    return std::nullopt;
  }
  return log_.last() - learner->progress.match();
}

Raft::ConfigurationMark Raft::configuration_mark() const {
  const Index last = configurations_.latest_index();
  return {.last = last,
          .term = log_.term_at(last).value_or(Term{}),
          .committed = committed_membership().first};
}

}  // namespace kv::raft
