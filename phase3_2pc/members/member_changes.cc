#include "phase3_2pc/members/member_changes.h"

#include <algorithm>
#include <utility>

#include "common/core/quorum.h"
#include "common/core/random.h"
#include "common/kv/failure_reason.h"
#include "common/replica/members/fresh_id.h"
#include "common/replica/members/handshake.h"
#include "common/wire/logfmt.h"
#include "phase3_2pc/replica/notes.h"

namespace kv::two_phase {
namespace {

constexpr unsigned count_shift = 32;  // in a list's version: see DisksOfCluster

}  // namespace

std::string MemberChanges::why_it_may_have_continued(NodeId proposer) {
  return node_text(proposer) +
         " may have continued without the others: restart it, on an empty disk if its own is lost";
}

MemberChanges::MemberChanges(NodeId self, const std::vector<NodeId>& members,
                             const TwoPhaseOptions& options, Others others)
    : self_(self),
      options_(options),
      participant_(others.participant),
      coordinator_(others.coordinator),
      peer_health_(others.peer_health),
      identity_(others.identity),
      processes_(others.processes),
      lease_(others.lease),
      outbox_(others.outbox) {
  for (const NodeId node : members) {
    configured_.now.members.push_back({.node = node, .disk = 0, .address = {}});
  }
  std::ranges::sort(configured_.now.members, {}, &DiskOfMember::node);
}

// --- the operator's request ----------------------------------------------------------------------

void MemberChanges::ask(Instant now, RequestId id, const MemberChange& change, Effects& out) {
  const auto refuse = [&](Status status, std::string why) {
    out.answers.push_back({id, {.status = status, .why = std::move(why)}});
  };
  if (moves_leadership(change.verb)) {
    return refuse(Status::bad_request, "two-phase commit has no leader to hand over");
  }
  if (!identity_.may_vote()) {
    return refuse(Status::unavailable, "this replica is no member");
  }
  if (request_.ask(now, options_.change_timeout, id, change, out.answers)) {
    was_silent_ = is_silent(change.node) || has_lost_disk(now, change.node);
    boot_ = std::max(participant_.boot_of(change.node), later_boots_[change.node]);
    waits_for_ = error_of(FailureReason::another_change_runs);
  }
}

void MemberChanges::end(Status status, const Error& why, Effects& out) {
  if (status != Status::ok) {
    log_event(out, options_.log_level, Level::warn, coordinator_role,
              wire::Event::members_unchanged, [&](wire::LogFields& fields) {
                fields.add("on", request_.what().node.value).add("why", why.message);
              });
  }
  request_.end(status, why, out.answers);
}

/// Continues a proposed change, also if its client no longer waits.
void MemberChanges::advance_request(Instant now, Effects& out) {
  if (!request_.is_late(now)) {
    waits_for_ = proposal_ ? waits_for_ : propose(now, out);
  } else if (request_.has_begun()) {
    request_.answer(Status::unknown, {change_not_committed}, out.answers);
  } else {
    end(Status::unavailable, waits_for_, out);
  }
}

/// The argument is that for a read: a later list needs this member's promise, or the end of its
/// lease.
bool MemberChanges::has_latest_list() const {
  const std::vector<NodeId>& peers = outbox_.peers();
  const auto is_told = [this](NodeId peer) { return processes_.is_told(peer); };
  return promises_.empty() && lease_.is_held() &&
         (peers.empty() || std::ranges::any_of(peers, is_told));
}

ChangeFacts MemberChanges::facts(Instant now) const {
  const NodeId node = request_.what().node;
  ChangeFacts facts{.list = this->now(),
                    .replies = request_.replies(now, identity_),
                    .answers = !is_silent(node),
                    .is_confirmed = has_latest_list(),
                    .members_max = members_max,
                    .has_log = false};
  for (DiskOfMember& member : facts.list.members) {
    member.disk = disk_of(member);
    const Announcement* const announcement = identity_.announcement_of(member.node, member.disk);
    if (member.node == node && announcement != nullptr) {
      facts.answered_since = facts.answers && announcement->heard >= request_.since();
    }
  }
  return facts;
}

/// Returns what the change still waits for.
Error MemberChanges::propose(Instant now, Effects& out) {
  for (const NodeId node : request_.take_questions(now, identity_)) {
    outbox_.send_after_sync(node, wire::encode_handshake(identity_.question()));
  }
  Ruling ruling = rule_on(request_.what(), facts(now));
  DisksOfCluster& next = ruling.next;
  if (const auto status = ruling.status()) {
    end(*status, ruling.why, out);
  }
  if (!request_ || ruling.step == ChangeStep::wait) {
    return ruling.why;
  }
  if (ruling.step == ChangeStep::remove) {
    if (const auto waits_for = plan_remove(now, next, out); waits_for || !request_) {
      return {waits_for.value_or("")};
    }
  }
  const auto newcomer = ruling.admits() ? std::optional{request_.what().node} : std::nullopt;
  if (const auto refusal = refusal_to_force(now, next)) {
    dead_.erase(request_.what().node);
    end(Status::bad_request, {*refusal}, out);
    return {};
  }
  for (const DiskOfMember& member : next.members) {
    if (member.node != newcomer && is_silent(member.node)) {
      return error_of(takes_for_dead(member.node) ? FailureReason::node_blocks_change
                                                  : FailureReason::node_is_silent,
                      node_text(member.node));
    }
  }
  for (const Promised& promised : promises_) {
    const NodeId proposer = promised.to.id.coordinator;
    const bool is_lost =
        proposer == newcomer || (is_silent(proposer) && next.find(proposer) == nullptr);
    if (!is_lost) {
      return error_of(FailureReason::another_change_runs);
    }
    const auto is_there = [&](NodeId node) { return node == self_ || !is_silent(node); };
    if (!is_certainly_unused(promised, is_there) && !has_lost_all_disks(now, promised)) {
      return {why_it_may_have_continued(proposer)};
    }
  }
  begin(now, std::move(next), newcomer);
  request_.begin();
  return {change_not_committed};
}

/// Also removes other dead members whose removal was requested, because a list needs all its
/// members. Returns what the removal waits for.
std::optional<std::string> MemberChanges::plan_remove(Instant now, DisksOfCluster& next,
                                                      Effects& out) {
  const NodeId node = request_.what().node;
  if (node == self_) {
    end(Status::unavailable, {"ask another replica to remove this one"}, out);
    return {};
  }
  if (!is_silent(node) && has_lost_disk(now, node)) {
    return node_text(node) + " answered just now, before it lost its disk";
  }
  if (is_silent(node)) {
    if (!was_silent_ || participant_.boot_of(node) > boot_) {
      end(Status::aborted, {node_text(node) + " does not answer: stop it, and try again"}, out);
      return {};
    }
    dead_[node] = boot_;
  }
  std::erase_if(dead_, [this](const auto& dead) {
    return !is_silent(dead.first) || participant_.boot_of(dead.first) > dead.second;
  });
  std::erase_if(next.members,
                [this](const DiskOfMember& member) { return dead_.contains(member.node); });
  return {};
}

/// Without a majority, a silent member may hold a lease that no member here knows of. A promised
/// list counts too, because it may be valid at the silent member.
std::optional<std::string> MemberChanges::refusal_to_force(Instant now,
                                                           const DisksOfCluster& next) const {
  const MemberChange& what = request_.what();
  const auto lacks_majority = [this](const DisksOfCluster& list) {
    const auto answering = std::ranges::count_if(list.members, [this](const DiskOfMember& member) {
      const DiskOfMember* const known = this->now().find(member.node);
      return known != nullptr && disk_of(*known) == disk_of(member) && !is_silent(member.node);
    });
    return static_cast<std::size_t>(answering) < majority(list.members.size());
  };
  const auto is_short = [&](const Promised& each) { return lacks_majority(each.to.next.now); };
  if (!lacks_majority(this->now()) && std::ranges::none_of(promises_, is_short)) {
    return {};
  }
  for (const DiskOfMember& member : this->now().members) {
    const DiskOfMember* const stays = next.find(member.node);
    const bool leaves = stays == nullptr || stays->disk != disk_of(member);
    // The empty disk of an `add` proves nothing: it may be another machine's.
    const bool is_dead = (what.dead && std::ranges::contains(*what.dead, member.node)) ||
                         (stays == nullptr && has_lost_disk(now, member.node));
    if (leaves && is_silent(member.node) && !is_dead) {
      return node_text(member.node) +
             " does not answer, and the others are no majority. If it still runs, it can serve old "
             "values for ever. Make sure that it is dead, and then use --force, with a ctl of "
             "0.8.0 "
             "or later. A program names the node in the field `dead` of members.change";
    }
  }
  return {};
}

std::vector<Member> MemberChanges::members() const {
  std::vector<Member> members;
  for (const DiskOfMember& member : now().members) {
    members.push_back({member.node, member.address, MemberState::voter});
  }
  for (const auto& [node, leaving] : left_) {
    members.push_back({node, leaving.address, MemberState::leaving});
  }
  for (const Member& invitee : invited()) {
    if (!std::ranges::contains(members, invitee.node, &Member::node)) {
      members.push_back(invitee);
    }
  }
  std::ranges::sort(members, {}, &Member::node);
  return members;
}

void MemberChanges::on_applicant(NodeId node, std::uint64_t disk) {
  if (proposal_ && proposal_->newcomer == node &&
      proposal_->proposal.next.now.find(node)->disk != disk) {
    proposal_->refused = Error{another_disk};
  }
}

/// Returns 0 if `node` does not wait to become a member.
std::uint64_t MemberChanges::disk_of_applicant(Instant now, NodeId node) const {
  const Announcement* const applicant = identity_.applicants().of(now, node);
  return applicant == nullptr ? 0 : applicant->disk;
}

/// Whether a member waits to join with a disk that the list does not name. Its last messages may
/// have come a moment ago.
bool MemberChanges::has_lost_disk(Instant now, NodeId node) const {
  const DiskOfMember* const member = this->now().find(node);
  const std::uint64_t disk = disk_of_applicant(now, node);
  return member != nullptr && disk != 0 && disk != disk_of(*member);
}

// --- the proposer --------------------------------------------------------------------------------

void MemberChanges::complete_list(Instant now) {
  const std::vector<DiskOfMember>& members = this->now().members;
  if (!identity_.may_vote() || members.front().node != self_ || pauses_transactions() ||
      now < completes_at_) {
    return;
  }
  const auto lacks_address = [this](const DiskOfMember& member) {
    return member.address.empty() && !identity_.address_of(member.node, member.disk).empty();
  };
  const FeatureLevel level = std::max(this->now().feature_level, identity_.founding_level(members));
  if (this->now().cluster != 0 && level == this->now().feature_level &&
      std::ranges::none_of(members, lacks_address)) {
    return;
  }
  const bool all_there = std::ranges::none_of(members, [this](const DiskOfMember& member) {
    return is_silent(member.node) || disk_of(member) == 0;
  });
  if (all_there) {
    DisksOfCluster next = this->now();
    next.feature_level = level;
    begin(now, std::move(next), std::nullopt);
  }
}

std::uint64_t MemberChanges::disk_of(const DiskOfMember& member) const {
  if (member.disk != 0) {
    return member.disk;
  }
  return member.node == self_ ? identity_.disk() : identity_.first_disk_of(member.node);
}

FeatureLevel MemberChanges::promised_level() const {
  FeatureLevel level = now().feature_level;
  for (const Promised& promised : promises_) {
    level = std::max(level, promised.to.next.now.feature_level);
  }
  return level;
}

/// A lost proposer may have committed its raise, so the list that replaces it keeps the level. But
/// a member with an older program has not promised that raise.
FeatureLevel MemberChanges::level_to_keep() const {
  const FeatureLevel promised = promised_level();
  const bool is_supported = std::ranges::all_of(now().members, [&](const DiskOfMember& member) {
    const Announcement* const announcement = identity_.announcement_of(member.node, member.disk);
    return announcement == nullptr || announcement->feature_level_max >= promised;
  });
  return is_supported ? promised : now().feature_level;
}

/// The version is higher than that of any list that was promised here.
void MemberChanges::begin(Instant now, DisksOfCluster next, std::optional<NodeId> newcomer) {
  const DisksOfCluster& base = this->now();
  std::uint64_t newest = base.version;
  for (const Promised& promised : promises_) {
    newest = std::max(newest, promised.to.next.now.version);
  }
  next.version = ((newest >> count_shift) + 1) << count_shift | self_.value;
  if (next.cluster == 0) {
    Random random{identity_.disk()};
    next.cluster = fresh_id(random, now);
  }
  next.feature_level = std::max(next.feature_level, level_to_keep());
  for (DiskOfMember& member : next.members) {
    member.disk = disk_of(member);
    if (member.address.empty()) {
      member.address = identity_.address_of(member.node, member.disk);
    }
  }
  Proposal proposal{.id = {self_, coordinator_.boot(), ++last_proposal_},
                    .base = base.version,
                    .next = {.now = std::move(next), .left = {}}};
  for (const DiskOfMember& member : base.members) {
    const DiskOfMember* const stays = proposal.next.now.find(member.node);
    if (stays == nullptr || member.node == newcomer) {
      proposal.next.left.push_back(member.node);
      if (is_silent(member.node) || member.node == newcomer) {
        const auto dead = dead_.find(member.node);
        proposal.dead.push_back({member.node, dead == dead_.end() ? boot_ : dead->second});
      }
    }
  }
  proposal_ = {.proposal = std::move(proposal),
               .newcomer = newcomer,
               .progress = now,
               .send_at = now,
               .holds = {},
               .refused = {}};
}

/// All nodes that must promise, except this one.
std::vector<NodeId> MemberChanges::voters() const {
  std::vector<NodeId> voters;
  for (const DiskOfMember& member : now().members) {
    if (member.node != self_ && !proposal_->proposal.is_dead(member.node)) {
      voters.push_back(member.node);
    }
  }
  if (proposal_->has_snapshot) {
    voters.push_back(*proposal_->newcomer);
  }
  return voters;
}

void MemberChanges::advance_proposal(Instant now, bool roles_live, Effects& out) {
  if (const auto why = why_impossible(now)) {
    const Proposal& proposal = proposal_->proposal;
    proposal_->needs_operator |= std::ranges::any_of(proposal.next.left, [&](NodeId node) {
      return is_silent(node) && !proposal.is_dead(node);
    });
    return give_up(now, *why, out);
  }
  const auto mine = roles_live ? state_hash(now, proposal_->proposal.dead) : std::nullopt;
  if (mine && have_all_promised(*mine) && (!proposal_->newcomer || proposal_->has_snapshot)) {
    return commit(now, out);
  }
  if (now < proposal_->send_at) {
    return;
  }
  proposal_->send_at = now + options_.resend_after;
  for (const NodeId voter : voters()) {
    if (!proposal_->holds.contains(voter)) {
      outbox_.send_after_sync(voter, MessageKind::proposal, proposal_->proposal);
    }
  }
}

/// Returns why the change is not possible now, or nothing if it is possible.
std::optional<Error> MemberChanges::why_impossible(Instant now) const {
  if (proposal_->refused) {
    return proposal_->refused;
  }
  for (const NodeId voter : voters()) {
    if (voter != proposal_->newcomer && is_silent(voter)) {
      return error_of(FailureReason::node_is_silent, node_text(voter));
    }
  }
  return now - proposal_->progress >= options_.change_stall
             ? Error{"not all members have promised it"}
             : std::optional<Error>{};
}

bool MemberChanges::have_all_promised(std::uint64_t holds) const {
  return std::ranges::all_of(voters(), [&](NodeId voter) {
    const auto promise = proposal_->holds.find(voter);
    return promise != proposal_->holds.end() && promise->second == holds;
  });
}

std::optional<MemberChanges::Newcomer> MemberChanges::needs_snapshot(Instant now) const {
  if (!proposal_ || !proposal_->newcomer || proposal_->has_snapshot) {
    return std::nullopt;
  }
  const auto mine = state_hash(now, proposal_->proposal.dead);
  return mine && have_all_promised(*mine)
             ? std::optional{Newcomer{*proposal_->newcomer, proposal_->proposal.id}}
             : std::nullopt;
}

void MemberChanges::on_snapshot_progress(Instant now, bool all) {
  if (proposal_) {
    proposal_->has_snapshot = all;
    proposal_->progress = proposal_->send_at = now;
  }
}

/// The record is the commit point. Messages about it wait for the record.
void MemberChanges::commit(Instant now, Effects& out) {
  const ListNews news{.over = proposal_->proposal.id, .now = proposal_->proposal.next};
  for (const NodeId node : news.now.left) {
    if (!proposal_->proposal.is_dead(node)) {
      left_[node] = {this->now().find(node)->address, now + options_.farewell};
    }
  }
  send_to_voters(news);
  proposal_.reset();
  install(news.now);
  if (request_.has_begun()) {
    end(Status::ok, {}, out);
  }
}

void MemberChanges::give_up(Instant now, const Error& why, Effects& out) {
  send_to_voters({.over = proposal_->proposal.id, .now = configured_});
  const bool needs_operator = proposal_->needs_operator;
  proposal_.reset();
  completes_at_ = now + options_.silence;
  if (request_.has_begun()) {
    // Only an operator can say whether a silent node has stopped, not a program that retries.
    end(needs_operator ? Status::aborted : Status::unavailable, why, out);
  }
}

void MemberChanges::send_to_voters(const ListNews& news) {
  for (const NodeId voter : voters()) {
    outbox_.send_after_sync(voter, MessageKind::list_news, news);
  }
}

void MemberChanges::on_promise(Instant now, NodeId from, const Promise& promise) {
  if (proposal_ && promise.id == proposal_->proposal.id) {
    if (!promise.refusal.empty()) {
      proposal_->refused = Error{promise.refusal, reason_in(promise.refusal)};
      std::uint64_t& lived = later_boots_[promise.lived.node];
      lived = std::max(lived, promise.lived.boot);
      proposal_->needs_operator = promise.lived.node.value != 0;
    } else if (promise.holds != 0) {
      std::uint64_t& holds = proposal_->holds[from];
      proposal_->progress = holds == promise.holds ? proposal_->progress : now;
      holds = promise.holds;
    }
  } else if (promise.next <= this->now().version ||
             (promise.id.coordinator == self_ && processes_.is_told(from))) {
    // This replica's own change has ended, and this disk is no older copy that has forgotten it.
    outbox_.send_after_sync(from, MessageKind::list_news,
                            ListNews{.over = promise.id, .now = configured_});
  }
}

// --- proposer and other members ------------------------------------------------------------------

void MemberChanges::install(const Configured& configured) {
  outbox_.record(RecordKind::configured, configured);
  recover(configured);
  new_ = configured;
  if (proposal_) {
    proposal_->refused = Error{"the list of members has changed"};
  }
}

void MemberChanges::recover(const Configured& configured) {
  if (configured.now.members.empty()) {
    return;  // an old snapshot has no list: the founders are the members
  }
  configured_ = configured;
  promises_.clear();
  ++version_;
}

bool MemberChanges::takes_for_dead(NodeId node) const {
  return (proposal_ && proposal_->proposal.is_dead(node)) ||
         std::ranges::any_of(promises_,
                             [&](const Promised& each) { return each.to.is_dead(node); });
}

bool MemberChanges::is_spared(NodeId node) const {
  return !proposal_ && !promises_.empty() && !promises_.back().to.is_dead(node);
}

/// Whether certainly nothing was committed under the promised list, if its proposer is lost:
/// another of its members answers and does not know the list either.
bool MemberChanges::is_certainly_unused(const Promised& promised,
                                        const std::function<bool(NodeId)>& is_there) const {
  const Proposal& proposal = promised.to;
  return std::ranges::any_of(proposal.next.now.members, [&](const DiskOfMember& member) {
    return member.node != proposal.id.coordinator && now().find(member.node) != nullptr &&
           is_there(member.node);
  });
}

/// Whether every member of the promised list waits on another disk than the one in that list.
bool MemberChanges::has_lost_all_disks(Instant now, const Promised& promised) const {
  return std::ranges::all_of(promised.to.next.now.members, [&](const DiskOfMember& member) {
    const std::uint64_t disk = disk_of_applicant(now, member.node);
    return disk != 0 && disk != member.disk;
  });
}

bool MemberChanges::has_promised(const DisksOfCluster& list) const {
  return std::ranges::any_of(
      promises_, [&](const Promised& each) { return each.to.next.now.version == list.version; });
}

bool MemberChanges::has_lost_promise_of(const DisksOfCluster& list) const {
  const DiskOfMember* const member = list.find(self_);
  return list.version > now().version && member != nullptr && member->disk == identity_.disk() &&
         !has_promised(list);
}

bool MemberChanges::is_leaving() const {
  const DiskOfMember* const member = now().find(self_);
  const bool is_listed =
      member != nullptr && (member->disk == 0 || member->disk == identity_.disk());
  return !is_listed || std::ranges::any_of(promises_, [this](const Promised& each) {
    return each.given && each.to.next.now.find(self_) == nullptr;
  });
}

void MemberChanges::tick(Instant now, bool roles_live, Effects& out) {
  if (std::erase_if(left_, [now](const auto& each) { return now >= each.second.until; }) > 0) {
    ++version_;
  }
  complete_list(now);
  // The identity learns only later of a list that came by news.
  const bool is_member = identity_.may_vote() && this->now().find(self_) != nullptr;
  if (request_ && !is_member) {
    end(request_.undecided(), {"this replica is no member"}, out);
  }
  if (request_) {
    advance_request(now, out);
  }
  if (proposal_) {
    advance_proposal(now, roles_live, out);
  }
  if (!promises_.empty()) {
    send_promise(now, roles_live);
  }
  check_at_ = now + options_.resend_after;
}

Instant MemberChanges::wake_at() const {
  const bool is_active = request_ || proposal_ || !left_.empty();
  return std::min(is_active ? check_at_ : never, promises_.empty() ? never : promise_at_);
}

}  // namespace kv::two_phase
