// Elections: Raft 5.2 and 5.4.1, with PreVote and stickiness (thesis 9.6, 4.2.3).
#include <algorithm>
#include <tuple>

#include "common/core/check.h"
#include "common/wire/fields.h"
#include "phase5_raft/raft.h"

namespace kv::raft {
namespace {

constexpr std::uint32_t votes_asked_max = 5;      // including the first
constexpr std::uint32_t terms_in_vain_usual = 1;  // a split vote says nothing about the network
constexpr std::uint32_t timeout_doublings_max = 4;

}  // namespace

/// Raft 5.6: the time for a broadcast must be far below the election timeout. If term after term
/// commits nothing, it may not be, so the timeout doubles until a term does. A partition causes no
/// terms (PreVote), so it leaves the timeout as it is.
Duration Raft::current_timeout() const {
  if (terms_in_vain_ <= terms_in_vain_usual || term_has_committed()) {
    return options_.election_timeout;
  }
  return options_.election_timeout *
         (1 << std::min(terms_in_vain_ - terms_in_vain_usual, timeout_doublings_max));
}

/// Raft 5.2: election timeouts are chosen randomly from a fixed interval, so that in most cases
/// only a single server will time out.
void Raft::reset_election_timer(Instant now) {
  const Duration least = current_timeout() * (elections_in_vain_ > 1 ? 2 : 1);
  election_at_ = now + random_.between(least, 2 * least);
}

/// Thesis 4.2.2: a server that is not part of its own latest configuration should still start new
/// elections, as it might still be needed until the new entry is committed. The others may lack
/// that entry, and then need this server's vote.
bool Raft::may_campaign() const {
  if (!speaks_) {
    return false;
  }
  for (auto each = configurations_.rbegin(); each != configurations_.rend(); ++each) {
    if (each->second.votes(self_)) {
      return true;
    }
    if (each->first <= commit_) {
      return false;
    }
  }
  return false;
}

Instant Raft::election_due_at() const {
  return election_at_ == never || !may_campaign() ? never : election_at_ + election_delay();
}

/// Thesis 4.2.3: within the minimum election timeout of hearing from a current leader, a member
/// does not help another one to become leader. A leader hears itself as long as a majority does.
bool Raft::hears_leader(Instant now) const {
  return leads() || (leader_.value != 0 && now - heard_at_ < options_.election_timeout);
}

/// Raft 5.4.1: the log with the later term is more up-to-date; with the same term, the longer one.
bool Raft::up_to_date(const RequestVote& request) const {
  return request.last_term > log_.last_term() ||
         (request.last_term == log_.last_term() && request.last_index >= log_.last());
}

// --- who asks ------------------------------------------------------------------------------------

/// In Raft 5.2, a follower that hears nothing, and a candidate after a split vote, start an
/// election at once. Here they first ask in their old term (PreVote). Thesis 9.6: a candidate only
/// increments its term if it first learns from a majority that they would be willing to grant it
/// their votes. So a member that was cut off does not disturb the others.
void Raft::ask_for_pre_votes(Instant now, Effects& out) {
  // A member that is cut off can ask less often: the leader will contact it.
  elections_in_vain_ += options_.ask_votes_again_after > Duration{} ? 1 : 0;
  reset_election_timer(now);
  role_ = Role::pre_candidate;
  leader_ = {};
  owes_answer_ = false;
  request_votes(term_ + 1, true, false, out);
  note(out, Level::info,
       wire::LogFields{}
           .add("event", "pre_candidate")
           .add("term", term_.value)
           .add("last", log_.last().value));
}

/// Raft 5.2: to begin an election, a follower increments its current term, votes for itself and
/// asks all others.
void Raft::campaign(Instant now, bool transfer, Effects& out) {
  check(!leads() && may_campaign());
  adopt_term(term_ + 1);
  voted_for_ = self_;
  save_hard_state(out);
  role_ = Role::candidate;
  reset_election_timer(now);
  request_votes(term_, false, transfer, out);
  note(out, Level::info,
       wire::LogFields{}
           .add("event", "candidate")
           .add("term", term_.value)
           .add("last", log_.last().value)
           .add("last_term", log_.last_term().value));
}

/// These messages wait for our disk even if they have no record. A member whose disk hangs must not
/// lead, so it must not ask for votes. Our own vote comes back from the disk too.
void Raft::request_votes(Term term, bool pre, bool transfer, Effects& out) {
  votes_.clear();
  refusals_.clear();
  asking_ = {.term = term,
             .last_index = log_.last(),
             .last_term = log_.last_term(),
             .pre = pre,
             .transfer = transfer};
  ask_votes_after_ = options_.ask_votes_again_after;
  votes_asked_ = 0;
  send_vote_requests(out);
  out.sends.push_back({self_, encode_message(Vote{.term = term, .granted = true, .pre = pre})});
}

/// Raft 5.1: servers retry RPCs if they do not receive a response in a timely manner, and they
/// issue RPCs in parallel.
void Raft::send_vote_requests(Effects& out) {
  const Bytes request = encode_message(asking_);
  for (const NodeId other : membership().others(self_)) {
    const bool answered = std::ranges::find(votes_, other) != votes_.end() ||
                          std::ranges::find(refusals_, other) != refusals_.end();
    if (membership().votes(other) && !answered) {
      out.sends.push_back({other, request});
    }
  }
  const bool again = ask_votes_after_ > Duration{} && ++votes_asked_ < votes_asked_max;
  ask_votes_at_ = again ? now_ + ask_votes_after_ : never;
  ask_votes_after_ *= 2;
}

void Raft::on(Instant now, NodeId from, const Vote& vote, Effects& out) {
  now_ = now;
  if (from != self_ && !is_members(from, vote.disk)) {
    return;
  }
  if (!vote.granted) {
    if (vote.term > term_) {
      follow(now, vote.term, {}, out);  // Raft 5.1
    } else {
      refusals_.push_back(from);
    }
    return;
  }
  const bool pre_counts = vote.pre && role_ == Role::pre_candidate && vote.term == term_ + 1;
  const bool counts = !vote.pre && role_ == Role::candidate && vote.term == term_;
  if (pre_counts || counts) {
    count_vote(now, from, out);
  }
}

/// Raft 5.2: a candidate wins an election if it receives votes from a majority of the servers in
/// the full cluster for the same term. (Raft 6: from both majorities while the configuration is
/// joint.)
void Raft::count_vote(Instant now, NodeId voter, Effects& out) {
  const auto voted = [this](NodeId node) {
    return std::ranges::find(votes_, node) != votes_.end();
  };
  if (!voted(voter)) {
    votes_.push_back(voter);
  }
  if (!voted(self_) || !membership().has_quorum(voted)) {
    return;  // without our own vote, our disk has not answered
  }
  if (role_ == Role::pre_candidate) {
    campaign(now, false, out);
  } else {
    become_leader(now, out);
  }
}

void Raft::become_leader(Instant now, Effects& out) {
  check(role_ == Role::candidate && voted_for_ == self_);
  role_ = Role::leader;
  leader_ = self_;
  ask_votes_at_ = never;
  const std::size_t votes = votes_.size();
  votes_.clear();
  peers_.clear();
  match_peers_to_membership();
  for (Peer& each : peers_) {
    each.heard = now;
  }
  // Our vote came back from the disk after all of these entries.
  own_match_ = recorded_ = log_.last();
  disk_progress_ = commit_progress_ = now;
  round_ = confirmed_round_ = 0;
  membership_done_ = {};
  begin_term(now);
  note(out, Level::info,
       wire::LogFields{}
           .add("event", "leader")
           .add("term", term_.value)
           .add("votes", votes)
           .add("of", membership().voters.size())
           .add("last", log_.last().value)
           .add("commit", commit_.value));
}

/// Raft 8: each leader commits a blank no-op entry at the start of its term, because only then does
/// it know which entries are committed. This is also the first heartbeat (Raft 5.2), which is empty
/// in the paper. If the member list lacks information, the entry is the completed list. The members
/// are the same, so it decides like the last list.
void Raft::begin_term(Instant now) {
  Membership list = completed_membership();
  if (list == membership() || list.joint()) {
    term_start_ = propose(now, EntryKind::noop, {});
    return;
  }
  term_start_ = propose(now, EntryKind::membership, wire::encode(list));
  configure(term_start_, std::move(list));
}

// --- who is asked --------------------------------------------------------------------------------

void Raft::on(Instant now, NodeId from, const RequestVote& request, Effects& out) {
  now_ = now;
  if (!speaks_) {
    return;
  }
  const bool sticks = (request.term > term_ && hears_leader(now)) || bound_by_lease(now);
  if (sticks && !request.transfer) {
    if (request.pre) {
      on_pre_vote_withheld(now, request);
    }
    return;  // no answer at all, unlike in Raft 5.1; its term is ignored too
  }
  if (request.pre) {
    const bool granted = request.term > term_ && up_to_date(request);
    if (!granted) {
      on_pre_vote_withheld(now, request);
    }
    out.sends.push_back({from, encode_message(Vote{.term = granted ? request.term : term_,
                                                   .granted = granted,
                                                   .pre = true,
                                                   .disk = disk_})});
    return;
  }
  if (request.term > term_) {
    follow(now, request.term, {}, out);
  }
  // Raft 5.2: each server will vote for at most one candidate in a given term, on a
  // first-come-first-served basis. Beyond the paper: it votes for none if it knows who won that
  // term.
  const bool free = voted_for_.value == 0 || voted_for_ == from;
  const bool granted = request.term == term_ && free && leader_.value == 0 && up_to_date(request);
  if (granted) {
    if (voted_for_ != from) {
      voted_for_ = from;
      save_hard_state(out);
    }
    reset_election_timer(now);
  }
  if (noting(Level::debug)) {
    note(out, Level::debug,
         wire::LogFields{}
             .add("event", granted ? "vote" : "vote_refused")
             .add("term", request.term.value)
             .add("for", from.value));
  }
  out.sends.push_back(
      {from, encode_message(Vote{.term = term_, .granted = granted, .disk = disk_})});
}

// --- handing leadership over ---------------------------------------------------------------------

/// A dead member may still have the longest log, and must not be chosen again and again. So members
/// that were never tried, or longest ago, come first; among them the most advanced.
NodeId Raft::successor(Instant now) const {
  const Peer* best = nullptr;
  for (const Peer& each : peers_) {
    const bool better = best == nullptr || each.failed_at < best->failed_at ||
                        (each.failed_at == best->failed_at &&
                         std::tie(each.match, each.heard) > std::tie(best->match, best->heard));
    if (membership().votes(each.id) && !each.silent && heard_lately(each, now) && better) {
      best = &each;
    }
  }
  return best == nullptr ? NodeId{} : best->id;
}

const char* Raft::transfer(Instant now, NodeId to, Effects& out) {
  if (!leads()) {
    return "this replica does not lead";
  }
  if (transfer_) {
    return "leadership is being transferred already";
  }
  if (to.value == 0) {
    if (now < transfer_again_at_) {
      return "a transfer of leadership failed: another node is tried soon";
    }
    to = successor(now);
    if (to.value == 0) {
      return "no other voter answers";
    }
  }
  const Peer* const target = peer(to);
  if (target == nullptr || !membership().votes(to)) {
    return "there is no such other voter";
  }
  if (!heard_lately(*target, now)) {
    return "it has not answered lately, so it can't take over";
  }
  now_ = now;
  transfer_ = {.to = to, .until = now + options_.election_timeout};
  note(out, Level::info,
       wire::LogFields{}.add("event", "transfer").add("term", term_.value).add("to", to.value));
  go_on_with_transfer(now, out);
  return nullptr;
}

/// Thesis 3.10: the prior leader brings the target up to date, then tells it to start an election
/// at once. If that does not complete after about an election timeout, it continues as before.
void Raft::go_on_with_transfer(Instant now, Effects& out) {
  if (!transfer_) {
    return;
  }
  Peer* const target = peer(transfer_->to);
  if (now >= transfer_->until || target == nullptr) {
    if (target != nullptr) {
      target->failed_at = now;
    }
    transfer_again_at_ = now + options_.election_timeout;  // waiting requests go first
    note(out, Level::warn,
         wire::LogFields{}
             .add("event", "transfer_aborted")
             .add("term", term_.value)
             .add("to", transfer_->to.value));
    transfer_.reset();
    return;
  }
  if (!transfer_->told && target->match == log_.last()) {
    transfer_->told = true;
    out.sends.push_back({transfer_->to, encode_message(TimeoutNow{.term = term_}), false});
  }
}

void Raft::on(Instant now, NodeId from, const TimeoutNow& timeout, Effects& out) {
  now_ = now;
  if (timeout.term == term_ && from == leader_ && role_ == Role::follower && may_campaign()) {
    campaign(now, true, out);
  }
}

}  // namespace kv::raft
