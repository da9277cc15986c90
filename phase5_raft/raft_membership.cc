// Raft 6: cluster membership changes, by joint consensus.
//
// A change takes two entries (figure 11). The leader first appends the joint configuration
// C-old,new, which needs a majority of the old servers and a majority of the new ones. When that is
// committed, it appends C-new. So C-old and C-new can never both decide alone at the same time.
#include <utility>

#include "common/core/check.h"
#include "common/wire/fields.h"
#include "common/wire/log_events.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/roles/log_events.h"

namespace kv::raft {
namespace {

/// Returns why the server must refuse to change the configuration to `next`, if it must.
std::optional<std::string_view> refusal_of_change(const Raft& raft, const Membership& next) {
  if (!raft.may_propose()) {
    return "this replica does not lead";
  }
  // Another server may hold an uncommitted configuration from an earlier leader. Once an entry of
  // this term is committed, that configuration can never be committed.
  if (!raft.knows_commit()) {
    return "this leader does not know yet what is committed";
  }
  if (!raft.settled()) {
    return "the last change is under way";
  }
  // The caller names C-new. Only the leader builds a joint configuration.
  return next.joint() ? "a change ends in one set of voters" : refusal_of(next);
}

}  // namespace

Result<> Raft::change_membership(Instant now, const Membership& next, Effects& out) {
  if (const auto why = refusal_of_change(*this, next)) {
    return Error{std::string{*why}};
  }
  // Only the leader changes the configuration, and C-old is committed: one change runs at a time.
  check(leads() && settled());
  // Raft 6: the cluster first switches to a transitional configuration, C-old,new. Non-voting
  // members count in no majority, so a change that leaves the voters as they are skips that step.
  Membership step = next;
  if (step.voters != membership().voters) {
    step.outgoing = membership().voters;
  }
  propose_configuration(now, std::move(step), out);
  update_followers(now);
  return {};
}

/// Raft 6: a server always uses the latest configuration in its log, committed or not. So the
/// leader uses the new configuration to decide when that entry itself is committed.
void Raft::propose_configuration(Instant now, Membership next, Effects& out) {
  check(configurations_.latest_index() <= commit_);  // The previous configuration is committed.
  // The members that stay keep their disks and addresses.
  next.keep_facts_of(membership());
  next.drop_facts_of_former_members();
  log_membership(view(), next, out);
  const Index index = propose(now, EntryKind::membership, wire::encode(next));
  configurations_.add(index, std::move(next), log_.base());
}

/// Takes the next step of a change. The leader calls this whenever commitIndex has risen.
void Raft::continue_membership_change(Instant now, Effects& out) {
  check(leads());
  const Index latest = configurations_.latest_index();
  // The latest configuration is not committed yet.
  if (latest > commit_) {
    return;
  }
  // The leader has already taken the step that follows this configuration.
  if (latest <= as_leader_->configuration_done()) {
    return;
  }
  as_leader_->set_configuration_done(latest);
  // Raft 6: once C-old,new has been committed, the leader creates C-new.
  if (membership().joint()) {
    Membership c_new = membership();
    c_new.outgoing.clear();
    return propose_configuration(now, std::move(c_new), out);
  }
  // Raft 6: C-new is committed, so servers that are not in it can be shut down.
  check(settled());
  as_leader_->notify_removed_members(out);
  // Raft 6: a leader that is not part of C-new steps down once it has committed C-new.
  if (!membership().votes(self_)) {
    return step_down(now, wire::words::no_member, out);
  }
  update_followers(now);
}

/// Gives the leader one follower for each other member. Figure 2, leaders: a new follower's
/// nextIndex is the leader's last log index + 1, and its matchIndex is 0.
void Raft::update_followers(Instant now) {
  check(leads());
  as_leader_->followers().set_members(now, membership(), log_.last() + 1);
}

/// A change is complete when C-new is committed.
bool Raft::settled() const {
  return configurations_.latest_index() <= commit_ && !membership().joint();
}

}  // namespace kv::raft
