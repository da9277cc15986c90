#include "phase5_raft/members/member_changes.h"

#include <algorithm>
#include <utility>

#include "common/replica/members/handshake.h"

namespace kv::raft {
namespace {

/// A learner this close to the leader becomes a voter: it lacks only entries that are in flight.
constexpr std::uint64_t entries_behind_max = 1024;

}  // namespace

void MemberChanges::ask(Instant now, RequestId id, const MemberChange& change, Effects& out) {
  if (!raft_.leads() && change.verb != MemberVerb::resign && !refusal_of_form(change)) {
    const Error why = why_not_leading(raft_.leader());
    out.answers.push_back({id, {Status::unavailable, {}, why.message, reason_of(why.code)}});
  } else if (request_.ask(now, options_.request_timeout, id, change, out.answers)) {
    advance(now, out);
  }
}

void MemberChanges::after_step(Instant now, bool moved, Effects& out) {
  if (request_ && (moved || now >= retry_at_ || !raft_.leads() || resigns())) {
    advance(now, out);
  }
}

/// Tries the next step a few times a second, and whenever a configuration was committed.
void MemberChanges::advance(Instant now, Effects& out) {
  retry_at_ = now + options_.ask_again_after;
  if (resigns()) {
    return resign(now, out);
  }
  if (!raft_.leads()) {
    return advance_without_leadership(now, out);
  }
  const Error why =
      request_.what().verb == MemberVerb::transfer ? transfer(now, out) : follow_rules(now, out);
  if (request_ && request_.is_late(now)) {
    request_.end(request_.undecided(), why, out.answers);
  }
}

void MemberChanges::advance_without_leadership(Instant now, Effects& out) {
  const NodeId leader = raft_.leader();
  if (request_.what().verb == MemberVerb::transfer && leader == request_.what().node) {
    request_.end(Status::ok, {}, out.answers);
  } else if (leader.value != 0 || request_.is_late(now)) {
    request_.end(request_.undecided(), why_not_leading(leader), out.answers);
  }
}

/// A candidate may lead in a moment. A leader stays until its successor has won, which may need its
/// vote.
void MemberChanges::resign(Instant now, Effects& out) {
  if (raft_.leads()) {
    request_.begin();
  }
  const bool is_decided =
      request_.has_begun() ? raft_.leader().value != 0 : raft_.role() != Role::candidate;
  if (!raft_.resign(now, request_.since() + resign_timeout, out)) {
    request_.end(Status::aborted, {too_few_voters_stay}, out.answers);
  } else if (!raft_.leads() && is_decided) {
    request_.end(Status::ok, {}, out.answers);
  } else if (request_.is_late(now)) {
    request_.end(request_.undecided(), error_of(FailureReason::leader_hands_over), out.answers);
  }
}

Error MemberChanges::follow_rules(Instant now, Effects& out) {
  for (const NodeId asked : request_.take_questions(now, identity_)) {
    out.send_after_sync(asked, wire::encode_handshake(identity_.question()));
  }
  if (!raft_.settled() || !raft_.knows_commit()) {
    return request_.has_begun() ? Error{change_not_committed}
                                : error_of(FailureReason::another_change_runs);
  }
  const NodeId node = request_.what().node;
  Membership next = raft_.completed_membership();
  const Ruling ruling =
      rule_on(request_.what(), {.list = next.as_list(0),
                                .learners = next.learners,
                                .replies = request_.replies(now, identity_),
                                .answers = hears(node, {}, now),
                                .answered_since = hears(node, request_.since(), now),
                                .is_confirmed = raft_.hears_quorum_of(next, request_.since(), now),
                                .members_max = members_max});
  if (const auto status = ruling.status()) {
    request_.end(*status, ruling.why, out.answers);
  }
  if (!request_ || ruling.step == ChangeStep::wait) {
    return ruling.why;
  }
  // A joint configuration counts nodes, not disks. So the old disk leaves before the new one comes.
  if (ruling.step == ChangeStep::remove || ruling.step == ChangeStep::replace) {
    return remove(now, std::move(next), out);
  }
  if (ruling.step == ChangeStep::admit) {
    next.learners.push_back(node);  // Thesis 4.2.1: a new server first catches up as a learner
  } else if (ruling.step == ChangeStep::promote) {
    const std::optional<std::uint64_t> behind = raft_.entries_behind(node, now);
    if (!behind || *behind > entries_behind_max) {
      return {why_not_caught_up(node)};
    }
    std::erase(next.learners, node);
    next.voters.insert(std::ranges::upper_bound(next.voters, node), node);
  }
  next.facts = ruling.next.members;
  next.feature_level = ruling.next.feature_level;
  return begin(now, next, out);
}

/// Returns whether the member's own disk has answered after `since`, and within an election
/// timeout.
bool MemberChanges::hears(NodeId node, Instant since, Instant now) const {
  return raft_.hears_quorum_of(voters_only({node}), since, now);
}

Error MemberChanges::remove(Instant now, Membership next, Effects& out) {
  const NodeId node = request_.what().node;
  std::erase(next.voters, node);
  std::erase(next.learners, node);
  if (!raft_.hears_quorum_of(next, request_.since(), now)) {
    return {no_future_majority};
  }
  if (node == self_) {
    // Raft 6 allows a leader that is no member to continue. With a transfer, nobody has to wait for
    // an election.
    const Result<> begun = raft_.may_propose() ? raft_.transfer(now, {}, out) : Result<>{};
    return begun ? error_of(FailureReason::leader_hands_over) : begun.error();
  }
  return begin(now, next, out);
}

Error MemberChanges::transfer(Instant now, Effects& out) {
  const NodeId node = request_.what().node;
  const std::vector<NodeId>& voters = raft_.membership().voters;
  if (node == self_) {
    request_.end(Status::ok, {}, out.answers);
  } else if (!std::ranges::contains(voters, node)) {
    request_.end(Status::bad_request, {why_no_successor(node)}, out.answers);
  } else if (raft_.may_propose() && request_.has_begun()) {
    // Programs must not retry this: during a transfer no writes are possible.
    request_.end(Status::aborted, {why_transfer_failed(node)}, out.answers);
  } else if (raft_.may_propose()) {
    request_.begin();
    if (const Result<> begun = raft_.transfer(now, node, out); !begun) {
      request_.end(Status::aborted, {node_text(node) + ": " + begun.error().message}, out.answers);
    }
  }
  return {why_transfer_waits(node)};
}

Error MemberChanges::begin(Instant now, const Membership& next, Effects& out) {
  if (const Result<> begun = raft_.change_membership(now, next, out); !begun) {
    return begun.error();
  }
  request_.begin();
  return {change_not_committed};
}

}  // namespace kv::raft
