// Raft 5.1: terms, and the three roles of figure 4.
//
// The files in this folder follow Ongaro and Ousterhout's paper, and "Raft 5.1" cites its sections.
// On a first reading, skip each call named admit_…() or log_…(). An admit_…() runs no rule: it
// lets a message pass, drops it, or holds it back. A log_…() only writes a log event.
//
// The code has shorter names for some things in the paper:
//
//   previous, previous_term, commit   prevLogIndex, prevLogTerm and leaderCommit in AppendEntries
//   Vote, Appended, Installed         the results of RequestVote, AppendEntries and InstallSnapshot
//   log_.base()                       the last included index: entries up to it are discarded
//   Membership                        a configuration (Raft 6)
#include "phase5_raft/raft.h"

#include <array>
#include <utility>

#include "common/core/check.h"
#include "common/wire/log_events.h"
#include "phase5_raft/roles/log_events.h"

namespace kv::raft {

std::string_view name_of(Role role) {
  static constexpr std::array names{"follower", "pre_candidate", "candidate", "leader"};
  return names.at(std::to_underlying(role));
}

Raft::Raft(NodeId self, Membership membership, const RaftOptions& options, StateSnapshots* state)
    : self_(self),
      options_(options),
      random_(options.seed),
      configurations_(std::move(membership)),
      election_timer_(view()),
      candidacy_(self, options),
      as_follower_(view(), state),
      cross_term_{.snapshots = state} {
  const Membership& first = configurations_.latest();
  check(self.value != 0 && (first.voters.empty() || !refusal_of(first)));
  check(options.heartbeat_every > Duration{} &&
        options.heartbeat_every * 2 <= options.election_timeout);
}

/// Raft 5.2: when servers start up, they begin as followers.
void Raft::start(Instant now, Effects& out) {
  now_ = now;
  reset_election_timer(now);
  election_timer_.set_heard_at(now);
  last_new_entry_ = {};  // The recovered entries came from no leader of this run.
  as_follower_.snapshot_receiver().resume(now);
  log_start(view(), out);
}

/// Runs the rules of figure 2 that depend on time, and sends the messages that are due.
void Raft::tick(Instant now, Effects& out) {
  now_ = now;
  if (leads()) {
    tick_as_leader(now, out);
  } else if (now >= election_timer_.due_at()) {
    // Figure 2, followers and candidates: if the election timeout elapses, start an election.
    ask_for_pre_votes(now, out);
  } else if (now >= candidacy_.ask_again_at()) {
    // Raft 5.1: servers retry RPCs. Only the CS3700 replica does so for votes: see RaftOptions.
    candidacy_.ask(now, membership(), out);
  }
  // Raft 5.1: the leader replicates its log. Followers are passive, and only respond.
  if (leads()) {
    replicate(now, out);
  } else {
    send_pending_reply(out);
  }
}

/// A leader that can't commit gives way, so that its clients turn to another server.
void Raft::tick_as_leader(Instant now, Effects& out) {
  if (now >= as_leader_->disk().hangs_at()) {
    return step_down(now, wire::words::own_disk_hangs, out);
  }
  // Thesis 6.2: a leader steps down if an election timeout elapses without a successful round of
  // heartbeats to a majority of its cluster.
  const Instant majority_heard_at = as_leader_->followers().quorum_heard(membership(), now);
  if (now - majority_heard_at >= election_timer_.quorum_timeout()) {
    return step_down(now, wire::words::no_majority, out);
  }
  as_leader_->tick(now, out);
  send_due_snapshot(now, out);
}

/// Figure 2, all servers: if commitIndex > lastApplied, increment lastApplied, and apply
/// log[lastApplied] to the state machine. RaftStore::apply_committed() applies each entry that this
/// returns. Figure 2, leaders: it responds to the client after the entry is applied.
std::optional<EntryView> Raft::next_to_apply() {
  if (commit_ <= applied_) {
    return std::nullopt;
  }
  return log_.at(++applied_);
}

// --- terms ---------------------------------------------------------------------------------------

/// Raft 5.1: a server's current term increases monotonically. In the new term, the server has not
/// voted, knows no leader, and has received no entries.
void Raft::adopt_term(Term term) {
  check(term > term_);
  election_timer_.on_term_end();
  as_follower_.on_term_end();
  term_ = term;
  voted_for_ = {};
  leader_ = {};
  last_new_entry_ = {};
}

/// Figure 2: currentTerm and votedFor are updated on stable storage before responding to RPCs.
/// Each response leaves by send_after_sync(), which holds it until this record is durable. A
/// message that vouches for nothing on stable storage leaves at once, by send_before_sync().
void Raft::persist_hard_state(Effects& out) const {
  out.records.push_back(encode_record(HardState{.term = term_, .voted_for = voted_for_}));
}

/// A restarted server reads its term and vote back, so it can't vote twice in one term.
void Raft::recover(const HardState& record) {
  term_ = record.term;
  voted_for_ = record.voted_for;
}

// --- roles ---------------------------------------------------------------------------------------

/// Figure 4: a candidate or a leader returns to follower state when it discovers a higher term. A
/// candidate also does so when it discovers the leader of its own term.
void Raft::become_follower(Instant now, Term term, Effects& out) {
  check(term >= term_);
  if (leads()) {
    step_down(now, wire::words::later_term, out);
  }
  // Figure 2, all servers: if a request or response contains a term T > currentTerm, set
  // currentTerm = T and convert to follower.
  if (term > term_) {
    adopt_term(term);
    persist_hard_state(out);
  }
  role_ = Role::follower;
  candidacy_.stop_asking();
}

/// Raft 5.2: if the leader's term is at least as large as the server's current term, the server
/// recognizes the leader as legitimate.
void Raft::follow(Instant now, Term term, NodeId leader, Effects& out) {
  const Role was = role_;
  const NodeId known = term == term_ ? leader_ : NodeId{};
  become_follower(now, term, out);
  // 0 stands for no server, so this sender can't be the leader.
  if (leader.value == 0) {
    return;
  }
  // Election Safety: a term has one leader, unless a voter's disk has forgotten its vote.
  if (known.value != 0 && known != leader) {
    return as_follower_.on_contradiction(leader, out);
  }
  if (leader != leader_) {
    log_follower(view(), leader, name_of(was), out);
  }
  leader_ = leader;
  // Raft 5.2: a server remains a follower as long as it receives valid RPCs from a leader.
  election_timer_.on_leader_message(now);
  reset_election_timer(now);
}

/// Ends this server's leadership. It keeps its log, and forgets nextIndex[] and matchIndex[].
void Raft::step_down(Instant now, const char* why, Effects& out) {
  check(leads());
  persist_proposals(now, out);  // Figure 2: the log is persistent state.
  role_ = Role::follower;
  leader_ = {};
  as_leader_->end();
  as_leader_.reset();
  log_step_down(view(), why, out);
  reset_election_timer(now);
}

/// The simulator and the tests call this after each step.
void Raft::check_invariants() const {
  // A snapshot holds only applied entries, and only committed entries are applied.
  check(log_.base() <= applied_ && applied_ <= commit_ && commit_ <= log_.last());
  // No entry comes from a term that this server has not seen.
  check(log_.last_term() <= term_);
  // A leader has voted for itself.
  check(!leads() || (leader_ == self_ && voted_for_ == self_));
  // Each configuration in the log is valid.
  check(configurations_.latest_index() == Index{} || !refusal_of(membership()));
  // Only a leader has a leader's state. Its disk may vote, and holds a prefix of its log.
  check(leads() == as_leader_.has_value());
  if (leads()) {
    const LeaderDisk& disk = as_leader_->disk();
    check(disks_.may_vote());
    check(disk.durable() <= disk.recorded() && disk.recorded() <= log_.last());
  }
}

}  // namespace kv::raft
