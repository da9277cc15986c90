// Builds and starts a Raft member. Resets its parts when the term or the role changes,
// and logs the change.
#include <array>
#include <utility>

#include "common/core/check.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

std::string_view name_of(Role role) {
  static constexpr std::array names{"follower", "pre_candidate", "candidate", "leader"};
  return names.at(static_cast<std::size_t>(role));
}

Raft::Raft(NodeId self, Membership membership, const RaftOptions& options, StateSnapshots* state)
    : self_(self),
      options_(options),
      random_(options.seed),
      configurations_(std::move(membership)),
      candidacy_(self, options),
      followers_(self, options),
      leader_disk_(options),
      early_(options),
      encoder_(options),
      transfer_(options),
      snapshot_sender_(options, state),
      snapshot_receiver_(options, state) {
  const Membership& first = configurations_.latest();
  check(self.value != 0 && (first.voters.empty() || refusal_of(first) == nullptr));
  check(options.heartbeat_every > Duration{} &&
        options.heartbeat_every * 2 <= options.election_timeout);
}

void Raft::restore_entries(ByteView entries) {
  check(well_formed(entries));  // The host has verified the bytes.
  append_to_log(entries);
}

void Raft::track_start(Instant now, Effects& out) {
  now_ = now;
  heard_at_ = now;
  last_new_entry_ = {};  // The recovered entries came from no leader of this run.
  snapshot_receiver_.resume(now);
  note(out, Level::info,
       event("raft_start")
           .add("last", log_.last().value)
           .add("commit", commit_.value)
           .add("members", membership().text()));
}

void Raft::track_end_of_term() {
  backoff_.end_term(term_has_committed());
  awaits_election_ = true;
  round_seen_ = 0;
  reply_pending_ = false;
  early_.clear();
}

/// The member has heard `leader`, which is not yet stored in leader_.
void Raft::track_leader(Instant now, NodeId leader, Role was, Effects& out) {
  heard_at_ = now;
  backoff_.hear_leader();
  awaits_election_ = false;
  if (leader != leader_) {
    note(out, Level::info, event("follower").add("leader", leader.value).add("was", name_of(was)));
  }
}

/// The event's `last` includes the term's first entry, which begin_term() appends next.
void Raft::track_election_won(Instant now, Effects& out) {
  // The whole log is durable, because its records came before that of this member's own vote.
  leader_disk_.begin_term(log_.last());
  commit_progress_ = now;
  rounds_ = {};
  membership_done_ = {};
  awaits_election_ = false;
  note(out, Level::info,
       event("leader")
           .add("votes", candidacy_.votes())
           .add("of", membership().voters.size())
           .add("last", log_.last().value + 1)
           .add("commit", commit_.value)
           .add("members", membership().text()));
}

void Raft::track_step_down(const char* why, Effects& out) {
  transfer_.cancel();
  gives_way_at_ = never;
  snapshot_sender_.end();
  rounds_.end();
  send_pending_ = false;
  note(out, Level::warn,
       event("step_down")
           .add("why", why)
           .add("last", log_.last().value)
           .add("commit", commit_.value));
}

}  // namespace kv::raft
