// Members: what the learner reports about them, and what an operator wants to change.
#include <algorithm>
#include <utility>

#include "common/replica/members/fresh_id.h"
#include "phase4_paxos/replica/paxos_replica.h"

namespace kv::paxos {
namespace {

/// Boot numbers on a node's later disks are higher than all on its earlier disks, because ballots
/// and batches contain them.
constexpr unsigned boots_of_a_disk_shift = 32;

}  // namespace

std::vector<NodeId> PaxosReplica::founders() const {
  const bool founds = std::ranges::contains(members_, self_);
  return founds ? members_ : std::vector<NodeId>{};
}

/// The voters have changed, or this replica knows more about them, or less after a restart of the
/// learner.
void PaxosReplica::on_voters_changed(Instant now, VotersChanged changed) {
  if (!changed.configurations.known()) {
    return;
  }
  configurations_ = std::move(changed.configurations);
  configurations_slot_ = changed.applied;
  if (waiting_boot_ != 0) {
    start_proposer(now, next_boot());
  }
  disk_.learn(configurations_, configurations_slot_);
  follow_disk_state(now);
}

/// News about disks may allow this replica to vote, or forbid it to serve clients.
void PaxosReplica::follow_disk_state(Instant now) {
  if (may_vote() && !voting_incarnation_ && (has_voted_ || disk_.incarnation() == 0)) {
    begin_voting(now, has_voted_ ? Voted::in_earlier_boots : Voted::never);
  } else if (may_vote() && voting_incarnation_ != disk_.incarnation()) {
    become_member(now);
  }
  if (disk_.waits()) {
    frontend_.abandon("this replica is no member",
                      output_);  // waiting clients would never get an answer
  }
}

/// An older copy of a disk lacks the promises made since. So all roles must fall silent at once.
void PaxosReplica::leave_if_older_copy() {
  if ((frontend_.is_older_copy() || disk_.identity().is_older_copy()) && !diverged_) {
    frontend_.abandon("this replica has an older copy of its disk", output_);
    disk_.disown(fresh_id(random_, now_));
    output_.send_before_sync(self_, pack(Progress{.diverged = true}));
  }
}

/// The log accepts this disk as a member, which it was not before.
void PaxosReplica::become_member(Instant now) {
  last_boot_ = std::max(last_boot_, disk_.incarnation() << boots_of_a_disk_shift);
  frontend_boot_ = next_boot();
  frontend_.start(now, frontend_boot_);
  output_.send_before_sync(self_, pack(AnswerFor{frontend_boot_, frontend_.first_open()}));
  if (!voting_incarnation_) {
    return begin_voting(now, Voted::never);
  }
  // The node was a member before and was removed. Its proposer continues, since no other disk has
  // used this disk's boot numbers in ballots.
  voting_incarnation_ = disk_.incarnation();
  output_.send_before_sync(self_, pack(SetIncarnation{disk_.incarnation()}));
}

/// Returns every other replica that this one has heard of.
std::vector<NodeId> PaxosReplica::peers() const {
  std::vector<NodeId> peers = members_;
  std::ranges::copy(configurations_.nodes(), std::back_inserter(peers));
  for (const DiskOfMember& member : disk_.identity().newest_list().members) {
    peers.push_back(member.node);
  }
  std::ranges::sort(peers);
  peers.erase(std::unique(peers.begin(), peers.end()), peers.end());
  std::erase(peers, self_);
  return peers;
}

/// A waiting node asks to join. The request waits for the disk, so a node whose disk hangs is not
/// admitted. The node also sends itself a copy, whose arrival shows that the request was sent.
void PaxosReplica::ask_to_join(Instant now) {
  if (!disk_.waits() || now < join_request_at_) {
    return;
  }
  join_request_at_ = now + options_.knock_every;
  // The node must know the cluster's feature level before it takes any of its data.
  if (disk_.identity().newest_list().cluster == 0 || !disk_.identity().supports(feature_level())) {
    return;
  }
  const Bytes request = pack(JoinRequest{disk_.identity().disk(), applied_});
  for (const NodeId peer : peers()) {
    output_.send_after_sync(peer, request);
  }
  output_.send_after_sync(self_, request);
  // While the disk holds the request back, the node repeats it only after this long timeout.
  // on_join_request() shortens the wait as soon as the node's own copy arrives.
  join_request_at_ = now + options_.command_timeout;
}

/// A node has caught up if it reports the slots that its peer had when the previous request
/// arrived. Nobody sends those slots to a waiting node. So it asks for them when its request has
/// left, and only then starts the interval to the next request.
void PaxosReplica::on_join_request(Instant now, NodeId from, const JoinRequest& request) {
  if (from != self_) {
    return disk_.identity().applicants().on_progress(from, request.disk, request.applied.value,
                                                     applied_.value);
  }
  join_request_at_ = now + options_.knock_every;
  for (const NodeId peer : peers()) {
    output_.send_before_sync(peer, pack(Learn{applied_ + 1}));
  }
}

// --- for an operator -----------------------------------------------------------------------------

MemberList PaxosReplica::members() const {
  MemberList list{.leader =
                      !diverged_ && frontend_.has_leader(now_) ? frontend_.leader() : NodeId{}};
  const auto add = [&list](const Member& member) {
    const auto at = std::ranges::lower_bound(list.members, member.node, {}, &Member::node);
    if (at == list.members.end() || at->node != member.node) {
      list.members.insert(at, member);
    }
  };
  if (configurations_.known()) {
    for (const Voter& voter : configurations_.latest().voters) {
      add({voter.node, voter.address, MemberState::voter});
    }
  }
  for (const Configuration& each : configurations_.all()) {
    for (const Voter& voter : each.voters) {
      add({voter.node, voter.address, MemberState::leaving});
    }
  }
  for (const Member& member : joining_) {
    add(member);
  }
  disk_.add_missed_members(list.members);
  std::ranges::sort(list.members, {}, &Member::node);
  if (!configurations_.known() || disk_.waits()) {
    for (const NodeId node : members_) {
      add({node, {}, node == self_ ? MemberState::joining : MemberState::voter});
    }
  }
  list.handshake = disk_.identity().handshake_with_founders();
  list.invited = joining_;
  list.feature_level = feature_level();
  return list;
}

/// With Leadership::none, only a command starts the ballot that brings the first list.
bool PaxosReplica::awaits_feature_level() const {
  return disk_.identity().awaits_feature_level() && options_.leadership == Leadership::one &&
         !diverged_;
}

std::uint64_t PaxosReplica::members_version() const {
  const std::uint64_t number = (configurations_.known() ? configurations_.latest().number + 1 : 0) +
                               disk_.identity().newest_list().version + feature_level();
  const auto state = static_cast<std::uint64_t>(disk_.identity().state());
  return (number << 32) + (configurations_.all().size() << 24) + (state << 22) + joining_version_ +
         disk_.identity().disks_noted();
}

void PaxosReplica::change_members(Instant now, RequestId id, const MemberChange& change,
                                  Effects& out) {
  now_ = now;
  output_.begin(out);
  if (diverged_) {
    return output_.answer(id, {.status = Status::unavailable, .why = why_refusing()});
  }
  if (change.verb == MemberVerb::resign && !proposer_) {
    return output_.answer(id, {});
  }
  member_requests_.ask(now, id, change, output_);
}

/// Whether this replica leads and knows more about the members than the list has.
bool PaxosReplica::is_member_list_incomplete() const {
  if (!configurations_.known() || !frontend_.has_leader(now_) || frontend_.leader() != self_) {
    return false;
  }
  const Configuration& last = configurations_.latest();
  return last.cluster == 0 || disk_.knows_more_about(last.voters) ||
         disk_.identity().founding_level(last.voters) > last.feature_level;
}

/// Proposes what the member list lacks. So a new cluster soon has an ID, and an older one gets it
/// soon after its next start.
void PaxosReplica::complete_list(Instant now) {
  if (now < complete_at_ || !is_member_list_incomplete()) {
    return;
  }
  complete_at_ = now + options_.knock_every;
  const Configuration& last = configurations_.latest();
  output_.send_before_sync(
      self_, pack(Complete{{.base = last.number,
                            .before = last.voters,
                            .voters = disk_.with_disks(last.voters),
                            .cluster = last.cluster == 0 ? fresh_id(random_, now_) : last.cluster,
                            .feature_level = disk_.identity().founding_level(last.voters)}}));
}

void PaxosReplica::serve_operator(Instant now) {
  complete_list(now);
  member_requests_.tick(now, disk_.identity(),
                        frontend_.has_leader(now) ? frontend_.leader() : NodeId{}, output_);
  std::vector<Member> joining = member_requests_.joining();
  if (joining != joining_) {
    joining_ = std::move(joining);
    ++joining_version_;
  }
}

}  // namespace kv::paxos
