#include "phase5_raft/member_changes.h"

#include <algorithm>
#include <utility>

#include "common/wire/introduction.h"

namespace kv::raft {
namespace {

/// A learner that is not further behind gets its vote: it has everything except what is on its way.
constexpr std::uint64_t entries_behind_max = 1024;
constexpr std::size_t address_bytes_max = 256;

const char* refusal_of(const MemberChange& change) {
  if (change.node.value == 0) {
    return "say which node";
  }
  if (change.verb == MemberVerb::add &&
      (change.address.empty() || change.address.size() > address_bytes_max)) {
    return "say where the node's RPC is";
  }
  return nullptr;
}

std::string text_of(NodeId node) {
  return "node " + std::to_string(node.value);
}

Membership without(Membership membership, NodeId node) {
  std::erase(membership.voters, node);
  std::erase(membership.learners, node);
  return membership;
}

}  // namespace

void MemberChanges::ask(Instant now, RequestId id, const MemberChange& change, Effects& out) {
  const auto refuse = [&](Status status, std::string why) {
    out.answers.push_back({id, {.status = status, .value = {}, .why = std::move(why)}});
  };
  if (const char* const why = refusal_of(change)) {
    return refuse(Status::bad_request, why);
  }
  if (!raft_.leads()) {
    const NodeId leader = raft_.leader();
    return refuse(Status::unavailable, leader.value == 0
                                           ? "there is no leader"
                                           : text_of(leader) + " leads: send the request there");
  }
  if (change_ && change_->what != change) {
    return refuse(Status::unavailable, "another change of the members is under way");
  }
  if (!change_) {
    change_ =
        Change{.what = change, .asked = {}, .since = now, .until = now + options_.request_patience};
    if (!raft_.membership().includes(change.node)) {
      strangers_.erase(change.node);  // it may come with another disk than before
    }
    ++version_;
  }
  change_->asked.push_back(id);
  go_on(now, out);
}

/// Tries the next step a few times a second, and whenever a configuration was committed.
void MemberChanges::go_on(Instant now, Effects& out) {
  if (!raft_.leads()) {
    return go_on_without_leadership(now, out);
  }
  std::string why;
  switch (change_->what.verb) {
    case MemberVerb::add:
      why = add(now, out);
      break;
    case MemberVerb::remove:
      why = remove(now, out);
      break;
    case MemberVerb::transfer:
      why = transfer(now, out);
      break;
  }
  if (change_ && now >= change_->until) {
    return end(Status::unknown, why, out);
  }
  if (change_) {
    change_->look_at = now + options_.ask_again_after;
  }
}

void MemberChanges::go_on_without_leadership(Instant now, Effects& out) {
  const NodeId leader = raft_.leader();
  if (change_->what.verb == MemberVerb::transfer && leader == change_->what.node) {
    return end(Status::ok, {}, out);
  }
  if (leader.value == 0 && now < change_->until) {
    change_->look_at = now + options_.ask_again_after;
    return;
  }
  end(Status::unknown,
      leader.value == 0 ? "there is no leader"
                        : text_of(leader) + " leads now: send the request there",
      out);
}

/// Thesis 4.2.1: a new server first catches up as a learner. Returns what the change still waits
/// for.
std::string MemberChanges::add(Instant now, Effects& out) {
  const NodeId node = change_->what.node;
  const Membership& members = raft_.membership();
  if (!raft_.settled() || !raft_.knows_commit()) {
    return "the last change of the members is under way";
  }
  if (has_lost_disk(now, node)) {
    end(Status::aborted, text_of(node) + " is a member with another disk: remove it, then add it",
        out);
    return {};
  }
  Membership next = raft_.completed_membership();
  const auto facts = std::ranges::find(next.facts, node, &MemberFacts::node);
  if (facts != next.facts.end() && members.includes(node) &&
      facts->address != change_->what.address) {
    facts->address = change_->what.address;  // it has moved, with its disk
    return begin(now, next, out);
  }
  if (members.votes(node)) {
    if (!hears(node, change_->since, now)) {
      return text_of(node) + " is a member, but does not answer";
    }
    end(Status::ok, {}, out);
    return {};
  }
  if (members.has_learner(node)) {
    const std::optional<std::uint64_t> behind = raft_.entries_behind(node, now);
    if (!behind || *behind > entries_behind_max) {
      return text_of(node) + " is being brought up to date" +
             (behind ? ": " + std::to_string(*behind) + " entries are missing" : "");
    }
    std::erase(next.learners, node);
    next.voters.push_back(node);
    std::ranges::sort(next.voters);
    return begin(now, next, out);
  }
  join(Member{.node = node, .address = change_->what.address, .standing = MemberStanding::joining});
  Introduction question = identity_.introduction();
  question.asks = true;
  out.sends.push_back({node, wire::encode_introduction(question)});
  const auto disk = strangers_.find(node);
  if (disk == strangers_.end()) {
    return text_of(node) + " was not heard from " + change_->what.address;
  }
  next.learners.push_back(node);
  next.facts.push_back({.node = node, .disk = disk->second, .address = change_->what.address});
  return begin(now, next, out);
}

/// Whether the member's own disk has answered after `since`, and within an election timeout.
bool MemberChanges::hears(NodeId node, Instant since, Instant now) const {
  return raft_.hears_quorum_of(voters_only({node}), since, now);
}

bool MemberChanges::has_lost_disk(Instant now, NodeId node) const {
  const auto heard = strangers_.find(node);
  const std::uint64_t listed = raft_.membership().disk_of(node);
  return heard != strangers_.end() && listed != 0 && heard->second != listed &&
         !hears(node, {}, now);
}

std::string MemberChanges::remove(Instant now, Effects& out) {
  const NodeId node = change_->what.node;
  if (joining_ && joining_->node == node) {
    join(std::nullopt);  // an add that never heard of it
  }
  const Membership next = without(raft_.completed_membership(), node);
  if (next.voters.empty()) {
    end(Status::bad_request, "the last voter cannot leave", out);
    return {};
  }
  if (!raft_.settled() || !raft_.knows_commit()) {
    return "the last change of the members is under way";
  }
  if (!raft_.membership().includes(node)) {
    end(Status::ok, {}, out);
    return {};
  }
  if (!raft_.hears_quorum_of(next, change_->since, now)) {
    return "without " + text_of(node) + " too few of those that are heard would be left";
  }
  if (node == self_) {
    // Raft 6 allows a leader that is no member to continue. With a transfer, nobody has to wait for
    // an election.
    const char* const why = raft_.may_propose() ? raft_.transfer(now, {}, out) : nullptr;
    return why != nullptr ? why : "the leader hands over before it leaves";
  }
  return begin(now, next, out);
}

std::string MemberChanges::transfer(Instant now, Effects& out) {
  const NodeId node = change_->what.node;
  if (node == self_) {
    end(Status::ok, {}, out);
    return {};
  }
  const std::vector<NodeId>& voters = raft_.membership().voters;
  if (std::ranges::find(voters, node) == voters.end()) {
    end(Status::bad_request, text_of(node) + " has no vote, so it cannot lead", out);
    return {};
  }
  if (raft_.may_propose()) {  // not begun, or given up
    if (change_->begun) {
      // Programs must not retry this: during a transfer no writes are possible.
      end(Status::aborted, text_of(node) + " did not take over in time", out);
      return {};
    }
    change_->begun = true;
    if (const char* const why = raft_.transfer(now, node, out)) {
      end(Status::aborted, text_of(node) + ": " + why, out);
      return {};
    }
  }
  return text_of(node) + " has not taken over yet";
}

std::string MemberChanges::begin(Instant now, const Membership& next, Effects& out) {
  const char* const why = raft_.change_membership(now, next, out);
  return why == nullptr ? "it is not committed yet" : why;
}

void MemberChanges::join(std::optional<Member> node) {
  if (joining_ != node) {
    joining_ = std::move(node);
    ++version_;
  }
}

void MemberChanges::on_stranger(NodeId node, std::uint64_t disk) {
  // Removed nodes may have filled the table. The node that is being added always gets a place.
  if (joining_ && joining_->node == node && strangers_.size() >= members_max) {
    strangers_.clear();
  }
  if (disk != 0 && disk == raft_.membership().disk_of(node)) {
    strangers_.erase(node);
  } else if (disk != 0 && (strangers_.size() < members_max || strangers_.contains(node))) {
    strangers_[node] = disk;
  }
}

void MemberChanges::end(Status status, const std::string& why, Effects& out) {
  const Change ended = *std::exchange(change_, std::nullopt);
  ++version_;
  for (const RequestId id : ended.asked) {
    out.answers.push_back({id, {.status = status, .value = {}, .why = why}});
  }
}

void MemberChanges::after_step(Instant now, bool moved, Effects& out) {
  if (moved && raft_.leads()) {
    std::erase_if(strangers_,
                  [this](const auto& each) { return raft_.membership().includes(each.first); });
  }
  if (joining_ && (!raft_.leads() || raft_.membership().includes(joining_->node))) {
    join(std::nullopt);
  }
  if (change_ && (moved || now >= change_->look_at || !raft_.leads())) {
    go_on(now, out);
  }
}

}  // namespace kv::raft
