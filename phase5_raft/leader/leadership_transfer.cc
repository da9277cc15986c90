#include "phase5_raft/leader/leadership_transfer.h"

#include <tuple>

#include "common/replica/members/member_rules.h"
#include "common/wire/logfmt.h"
#include "phase5_raft/messages.h"

namespace kv::raft {
namespace {

/// A dead member may still have the longest log, and must not be chosen again and again. So members
/// that were never tried, or longest ago, come first; among them the most advanced.
bool is_better_successor(const Follower& one, const Follower& other) {
  if (one.transfer_failed_at != other.transfer_failed_at) {
    return one.transfer_failed_at < other.transfer_failed_at;
  }
  return std::tuple{one.progress.match(), one.heard} >
         std::tuple{other.progress.match(), other.heard};
}

/// Returns 0 if no other voter answers.
NodeId best_successor(Instant now, const Followers& followers, const Membership& membership) {
  const Follower* best = nullptr;
  for (const Follower& each : followers) {
    if (membership.votes(each.id) && !each.silent && followers.heard_lately(each, now) &&
        (best == nullptr || is_better_successor(each, *best))) {
      best = &each;
    }
  }
  return best == nullptr ? NodeId{} : best->id;
}

void log_transfer(Term term, NodeId to, Effects& out) {
  out.notes.push_back({Level::info, wire::LogFields{}
                                        .add(wire::Event::transfer)
                                        .add("term", term.value)
                                        .add("to", to.value)
                                        .text()});
}

}  // namespace

Result<> LeadershipTransfer::begin(Instant now, Term term, NodeId to, const Followers& followers,
                                   const Membership& membership, Effects& out) {
  if (attempt_) {
    return Error{"leadership is being transferred already"};
  }
  if (to.value == 0) {
    if (now < again_at_) {
      return Error{"a transfer of leadership failed: another node is tried soon"};
    }
    to = best_successor(now, followers, membership);
    if (to.value == 0) {
      return Error{"no other voter answers"};
    }
  }
  const Follower* const target = followers.find(to);
  if (target == nullptr || !membership.votes(to)) {
    return Error{"there is no such other voter"};
  }
  if (!followers.heard_lately(*target, now)) {
    return Error{successor_is_silent};
  }
  attempt_ = {.to = to, .deadline = now + timeout_};
  log_transfer(term, to, out);
  return {};
}

void LeadershipTransfer::offer(Instant deadline, std::uint64_t round,
                               const Membership& membership) {
  attempt_ = {.to = {},
              .deadline = deadline,
              .round = round,
              .offered_to = {membership.voters.begin(), membership.voters.end()}};
}

void LeadershipTransfer::on_stopping(Instant now, NodeId from) {
  if (!attempt_) {
    return;
  }
  attempt_->stopping.insert(from);
  if (from == attempt_->to && attempt_->round == 0) {
    attempt_->deadline = now;
  } else if (from == attempt_->to) {
    attempt_->to = {};
    attempt_->told = false;
  }
}

bool LeadershipTransfer::enough_stay(Instant now, const Followers& followers,
                                     const Membership& membership) const {
  return membership.has_quorum([&](NodeId node) {
    const Follower* const each = followers.find(node);
    return each != nullptr && !each->silent && followers.heard_lately(*each, now) &&
           !(attempt_ && attempt_->stopping.contains(node));
  });
}

/// Returns the first voter that qualifies for the offer, or 0.
NodeId LeadershipTransfer::taker_of(const Attempt& offer, Index last, const Followers& followers) {
  for (const Follower& each : followers) {
    if (offer.offered_to.contains(each.id) && !offer.stopping.contains(each.id) && !each.silent &&
        each.round >= offer.round && each.progress.match() == last) {
      return each.id;
    }
  }
  return {};
}

void LeadershipTransfer::advance(Instant now, Term term, Index last, Followers& followers,
                                 Effects& out) {
  if (!attempt_) {
    return;
  }
  if (attempt_->to.value == 0 && now < attempt_->deadline) {
    attempt_->to = taker_of(*attempt_, last, followers);
    if (attempt_->to.value == 0) {
      return;
    }
    log_transfer(term, attempt_->to, out);
  }
  Follower* const target = followers.find(attempt_->to);
  if (now >= attempt_->deadline || target == nullptr) {
    if (target != nullptr) {
      target->transfer_failed_at = now;
    }
    again_at_ = now + timeout_;  // waiting requests go first
    out.notes.push_back({Level::warn, wire::LogFields{}
                                          .add(wire::Event::transfer_aborted)
                                          .add("term", term.value)
                                          .add("to", attempt_->to.value)
                                          .text()});
    attempt_.reset();
    return;
  }
  if (!attempt_->told && target->progress.match() == last) {
    attempt_->told = true;
    out.send_before_sync(attempt_->to, encode_message(TimeoutNow{.term = term}));
  }
}

}  // namespace kv::raft
