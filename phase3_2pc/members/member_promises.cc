// How a member promises the next member list, and learns the result.
#include <algorithm>
#include <iterator>

#include "common/core/hash.h"
#include "phase3_2pc/members/member_changes.h"

namespace kv::two_phase {
namespace {

constexpr unsigned promise_backoff_max = 8;  // the longest pause, in units of resend_after

/// The state of a replica without running transactions, as one number.
struct QuietState {
  std::uint64_t applied = 0;
  std::uint64_t checksum = 0;
  std::uint64_t items = 0;      // a snapshot brings its checksum along, but these are counted here
  std::vector<TxnId> in_doubt;  // from dead coordinators

  static void fields(auto& self, auto& visit) {
    visit("applied", self.applied);
    visit("checksum", self.checksum);
    visit("items", self.items);
    visit("in_doubt", self.in_doubt);
  }
};

}  // namespace

void MemberChanges::on_proposal(Instant now, NodeId from, const Proposal& proposal) {
  if (identity_.state() == DiskMemberState::founding) {
    return;  // this disk votes soon; a refusal would let writes begin without the first list
  }
  const auto last = std::ranges::find_if(
      promises_, [&](const Promised& each) { return each.to.id.coordinator == from; });
  const bool has_list = !identity_.may_vote() || proposal.base == this->now().version;
  if (from != proposal.id.coordinator ||
      (last != promises_.end() && (proposal.id < last->to.id || !has_list))) {
    return;  // the proposal is late, or its list is valid already: the proposer will learn that
  }
  if (last != promises_.end() && proposal.id != last->to.id) {
    promises_.erase(last);  // that proposal has ended, and must not be the base of another list
    record_promises();
  }
  if (promises_.empty() || promises_.back().to.id != proposal.id) {
    Promise no{.id = proposal.id};
    if (auto refusal = refusal_of(now, proposal, no.lived)) {
      no.refusal = std::move(*refusal);
      return outbox_.send_after_sync(from, MessageKind::promise, no);
    }
    promises_.push_back({.to = proposal, .given = false});
    promised_times_ = 0;
  }
  promise_at_ = now;
}

/// Returns why this replica refuses the proposal, or nothing if it agrees.
std::optional<std::string> MemberChanges::refusal_of(Instant now, const Proposal& proposal,
                                                     DeadMember& lived) const {
  if (const FeatureLevel level = proposal.next.now.feature_level; !identity_.supports(level)) {
    return why_unsupported(self_, options_.feature_level_max, level);
  }
  if (!identity_.may_vote()) {
    const DiskOfMember* const member = proposal.next.now.find(self_);
    if (member == nullptr || member->disk != identity_.disk()) {
      return another_disk;
    }
    return snapshot_for_ == proposal.id ? std::optional<std::string>{}
                                        : "it has no copy of the others' data";
  }
  if (proposal.base != this->now().version) {
    return "the list of members has changed";
  }
  if (this->now().find(proposal.id.coordinator) == nullptr) {
    return "only a member changes the members";
  }
  const bool busy = proposal_ || std::ranges::any_of(promises_, [&](const Promised& each) {
                      return !proposal.is_dead(each.to.id.coordinator);
                    });
  if (busy) {
    return words_of(FailureReason::another_change_runs);
  }
  for (const Promised& promised : promises_) {
    const auto is_there = [&](NodeId node) { return !proposal.is_dead(node); };
    if (!is_certainly_unused(promised, is_there) && !has_lost_all_disks(now, promised)) {
      return why_it_may_have_continued(promised.to.id.coordinator);
    }
  }
  for (const DeadMember& dead : proposal.dead) {
    const std::uint64_t boot = participant_.boot_of(dead.node);
    if (boot > dead.boot) {
      lived = {dead.node, boot};
      return node_text(dead.node) + " was restarted meanwhile: stop it, and try again";
    }
    if (!is_silent(dead.node)) {
      return node_text(dead.node) + " answered just now";
    }
  }
  return {};
}

void MemberChanges::send_promise(Instant now, bool roles_live) {
  if (now < promise_at_) {
    return;
  }
  Promised& last = promises_.back();
  const NodeId proposer = last.to.id.coordinator;
  if (!last.given && is_silent(proposer)) {
    promises_.pop_back();
    return;
  }
  const auto mine = roles_live ? state_hash(now, last.to.dead) : std::nullopt;
  if (mine && !last.given) {
    last.given = true;
    record_promises();
  }
  const Promise promise{
      .id = last.to.id, .next = last.to.next.now.version, .holds = mine.value_or(0), .refusal = {}};
  outbox_.send_after_sync(proposer, MessageKind::promise, promise);
  const unsigned times = std::min(++promised_times_, promise_backoff_max);
  promise_at_ = now + options_.resend_after * times;
  if (times < promise_backoff_max) {
    return;
  }
  for (const DiskOfMember& member : last.to.next.now.members) {  // they may know the list
    if (member.node != proposer && member.node != self_) {
      outbox_.send_after_sync(member.node, MessageKind::promise, promise);
    }
  }
}

void MemberChanges::on_news(NodeId from, const ListNews& news) {
  if (promises_.empty() || news.now.now.version < now().version) {
    return;
  }
  const Promised& last = promises_.back();
  const bool obeys = news.over == last.to.id && from == news.over.coordinator;
  const bool leaves_out = identity_.may_vote() && news.now.now.find(self_) == nullptr;
  if (news.now.now.version != now().version && (has_promised(news.now.now) || leaves_out)) {
    install(news.now);
  } else if (obeys) {
    promises_.pop_back();
    record_promises();
  }
}

void MemberChanges::record_promises() {
  outbox_.record(RecordKind::promises, promises());
}

void MemberChanges::forget_promises() {
  if (!promises_.empty()) {
    promises_.clear();
    record_promises();
  }
}

Promises MemberChanges::promises() const {
  Promises given;
  std::ranges::copy_if(promises_, std::back_inserter(given.items), &Promised::given);
  return given;
}

/// Returns nothing while transactions are running, while a remaining member has not recorded this
/// process, or while a member that counts as dead may still read under a grant from here.
std::optional<std::uint64_t> MemberChanges::state_hash(Instant now,
                                                       const std::vector<DeadMember>& dead) const {
  const auto may_read = [&](const DeadMember& each) {
    return lease_.is_granted_to(now, each.node);
  };
  if (identity_.may_vote() && std::ranges::any_of(dead, may_read)) {
    return std::nullopt;
  }
  auto in_doubt = participant_.promised_to(dead);
  const bool are_told = std::ranges::all_of(this->now().members, [&](const DiskOfMember& member) {
    return !identity_.may_vote() || member.node == self_ || processes_.is_told(member.node) ||
           std::ranges::contains(dead, member.node, &DeadMember::node);
  });
  if (!in_doubt || !coordinator_.is_quiet() || !are_told) {
    return std::nullopt;
  }
  const CommittedState& state = participant_.state();
  return hash_of(wire::encode(QuietState{.applied = state.applied(),
                                         .checksum = state.checksum(),
                                         .items = state.size(),
                                         .in_doubt = std::move(*in_doubt)})) |
         1;
}

}  // namespace kv::two_phase
