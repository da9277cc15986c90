#include "common/sim/operator/operator.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/kv/failure_reason.h"
#include "common/replica/members/member_rules.h"

namespace kv::sim {
namespace {

using State = NodeStatus::State;

/// After this many failed commands for a node, the operator tries another way.
constexpr std::uint32_t failures_max = 3;
constexpr Duration command_timeout = std::chrono::seconds{1};
constexpr Duration repair_command_timeout = std::chrono::seconds{2};

/// After the last fault, the operator considers a machine dead if it is down for this long.
constexpr Duration dead_after = std::chrono::seconds{1};

/// This many low bits of a request's number encode the request's purpose. The bits are 0 for a
/// change of the members. For a request that tests a member, the lowest bit is 1 for a write and 0
/// for a read, and the other bits hold the member's number.
constexpr unsigned purpose_bits = 8;

bool has_no_process(const NodeStatus& status) {
  return status.state == State::down || status.state == State::damaged;
}

}  // namespace

Operator::Operator(Console& console, std::uint32_t nodes, const OperatorHabits& habits,
                   Random random)
    : console_(console),
      habits_(habits),
      random_(random),
      nodes_(first_nodes(nodes)),
      known_(nodes) {}

Duration Operator::look(Instant now) {
  using std::chrono::milliseconds;
  now_ = now;
  const Duration soon = random_.between(milliseconds{20}, milliseconds{100});
  survey();
  if (open_ && now < open_->until && !has_no_process(known(leader_).status)) {
    return soon;
  }
  open_.reset();
  if (!stopping_.empty()) {
    restart_resigned();
    return soon;
  }
  if (!choose_leader()) {
    waits_for_ = "a replica that accepts changes of the members";
    return soon;
  }
  std::vector<NodeId> troubled;
  std::ranges::copy_if(nodes_, std::back_inserter(troubled),
                       [this](NodeId node) { return needs_repair(node); });
  if (!troubled.empty() && (repairs_ || random_.chance(0.9))) {
    repair(troubled[next_repair_++ % troubled.size()]);
    return soon;
  }
  if (repairs_) {
    try_members();
    return soon;
  }
  change_at_will();
  return voters() < habits_.members_min ? soon : soon * 2;
}

// --- what the operator sees ----------------------------------------------------------------------

void Operator::survey() {
  for (const NodeId node : nodes_) {
    known(node).status = console_.status(node);
  }
  if (leader_.value == 0) {
    return;
  }
  const std::vector<NodeId>& missing = known(leader_).status.missing;
  for (const NodeId node : nodes_) {
    std::optional<Instant>& since = known(node).missing_since;
    const bool is_missing = std::ranges::contains(missing, node);
    since = is_missing ? std::optional{since.value_or(now_)} : std::nullopt;
    if (node != leader_ && may_lead(leader_) && member_state_of(node) == MemberState::voter) {
      known(node).has_old_directory = false;
    }
  }
}

bool Operator::may_lead(NodeId node) const {
  const Known& seen = known(node);
  return seen.status.state == State::running && seen.status.leader == node && !seen.is_removed;
}

/// Chooses the node that gets the operator's commands, usually the same node as before. A node that
/// may have been removed is the last choice. Returns false if no node can take commands.
bool Operator::choose_leader() {
  const auto is_doubtful = [this](NodeId node) {
    return known(node).unfinished == MemberVerb::remove;
  };
  std::vector<NodeId> leaders;
  std::ranges::copy_if(nodes_, std::back_inserter(leaders),
                       [this](NodeId node) { return may_lead(node); });
  const auto is_former = [this](NodeId node) { return known(node).has_old_directory; };
  if (!repairs_ || !std::ranges::all_of(leaders, is_former)) {
    std::erase_if(leaders, is_former);
  }
  if (!std::ranges::all_of(leaders, is_doubtful)) {
    std::erase_if(leaders, is_doubtful);
  }
  if (leaders.empty()) {
    return false;
  }
  if (!std::ranges::contains(leaders, leader_) || random_.chance(0.25)) {
    leader_ = leaders[random_.below(leaders.size())];
  }
  return true;
}

/// Returns the node's member state at the leader, or nothing if the node is not listed or is
/// leaving.
std::optional<MemberState> Operator::member_state_of(NodeId node) const {
  const std::vector<Member>& members = known(leader_).status.members;
  const auto member = std::ranges::find(members, node, &Member::node);
  const bool is_listed = member != members.end() && member->state != MemberState::leaving;
  return is_listed ? std::optional{member->state} : std::nullopt;
}

std::size_t Operator::voters() const {
  return static_cast<std::size_t>(
      std::ranges::count(known(leader_).status.members, MemberState::voter, &Member::state));
}

bool Operator::needs_repair(NodeId node) const {
  const Known& seen = known(node);
  const std::optional<MemberState> state = member_state_of(node);
  if (!state) {
    return seen.unfinished == MemberVerb::remove;
  }
  if (state != MemberState::voter || seen.status.state == State::refused ||
      seen.status.state == State::damaged || seen.is_blamed) {
    return true;
  }
  return seen.missing_since && (repairs_ || now_ - *seen.missing_since > habits_.missing_max);
}

// --- what the operator does ----------------------------------------------------------------------

/// Takes one step to repair the node. An `add` finishes an interrupted `add`, or replaces a lost
/// disk. Every other repair begins with `remove`.
void Operator::repair(NodeId node) {
  Known& seen = known(node);
  const bool is_dead = repairs_ && seen.status.state == State::down &&
                       now_ - seen.missing_since.value_or(now_) > dead_after;
  const bool is_lost = is_dead || seen.status.state == State::damaged;
  if (is_lost && seen.failures >= failures_max) {
    seen.failures = 0;
    // Removal keeps failing. So start the node on an empty directory, which proves to two-phase
    // commit that the old disk is gone.
    return console_.start_empty(node);
  }
  if (seen.status.state == State::refused && std::exchange(seen.is_refused_removal, false)) {
    // Two-phase commit removes a node by force only after it has stopped.
    return console_.stop(node);
  }
  if (std::exchange(seen.is_blamed, false) && !has_no_process(seen.status)) {
    return console_.stop(node);  // the node is then missing, and is removed like any other
  }
  const bool may_add = member_state_of(node) && !seen.missing_since &&
                       !has_no_process(seen.status) &&
                       seen.failures % (3 * failures_max) < failures_max;
  if (may_add && (seen.unfinished == MemberVerb::add || random_.chance(0.5))) {
    return ask(MemberVerb::add, node);
  }
  ask(MemberVerb::remove, node);
}

void Operator::change_at_will() {
  if (std::exchange(moves_leader_, false)) {
    return move_leader();
  }
  if (habits_.upgrades && !has_raised_ && random_.chance(0.4)) {
    return upgrade();
  }
  const bool may_remove = voters() > habits_.members_min;
  std::vector<NodeId> choice = nodes_;
  std::erase_if(choice, [&](NodeId node) { return !may_remove && member_state_of(node); });
  if (choice.empty() || random_.chance(0.1)) {
    const MemberVerb verb = random_.chance(0.7) ? MemberVerb::transfer : MemberVerb::add;
    const NodeId any = nodes_[random_.below(nodes_.size())];
    return member_state_of(any) && random_.chance(0.5) ? ask(verb, any) : void();
  }
  const NodeId node = choice[random_.below(choice.size())];
  if (known(node).is_removed && random_.chance(0.15)) {
    console_.stop(node);  // by mistake, the old machine boots again
    console_.start(node);
  } else if (!member_state_of(node)) {
    add(node);
  } else {
    ask(MemberVerb::remove, node);
  }
}

/// Takes one step of an upgrade. The first call restarts node 1, because that node runs the old
/// program only until its first restart. Later calls raise the feature level.
void Operator::upgrade() {
  if (std::exchange(has_installed_, true)) {
    return ask(MemberVerb::raise, nodes_.front());
  }
  if (!has_no_process(known(nodes_.front()).status)) {
    console_.stop(nodes_.front());
    console_.start(nodes_.front());
  }
}

/// Moves the leadership by a transfer, or by a resignation as after SIGTERM. Often a second member
/// is asked to resign at the same time.
void Operator::move_leader() {
  const NodeId other = nodes_[random_.below(nodes_.size())];
  const bool is_follower =
      !may_lead(other) && member_state_of(other) && known(other).status.state == State::running;
  if (is_follower && random_.chance(0.4)) {
    return ask(MemberVerb::transfer, other);
  }
  if (is_follower && random_.chance(0.6)) {
    console_.change(other, ++commands_ << purpose_bits,
                    {.verb = MemberVerb::resign, .node = other, .dead = std::vector<NodeId>{}});
    stopping_.push_back(other);
  }
  ask(MemberVerb::resign, leader_);
  stopping_.push_back(leader_);
}

/// Restarts the nodes that were asked to resign, once the leader has answered or has taken too
/// long.
void Operator::restart_resigned() {
  for (const NodeId node : std::exchange(stopping_, {})) {
    console_.stop(node);
    console_.start(node);
  }
}

/// Takes one step to add the node. The node usually needs an empty directory, and the operator
/// empties one only after the cluster has confirmed the node's removal. So the first step may be a
/// `remove`.
void Operator::add(NodeId node) {
  Known& seen = known(node);
  if (!seen.is_removed && (seen.status.state != State::refused || seen.failures >= failures_max)) {
    return ask(MemberVerb::remove, node);
  }
  if (seen.is_removed && seen.status.state != State::damaged && random_.chance(0.3)) {
    console_.start(node);  // a mistake: the operator starts the node on its old directory
    seen.has_old_directory = true;
  } else if (seen.is_removed) {
    console_.start_empty(node);
    seen.has_old_directory = false;
  }
  seen.is_removed = false;
  ask(MemberVerb::add, node);
}

void Operator::ask(MemberVerb verb, NodeId node) {
  // In two-phase commit, a member can't add or remove itself. So send the command to another
  // member.
  const auto other = std::ranges::find_if(nodes_, [&](NodeId each) {
    return each != node && may_lead(each) && member_state_of(each) == MemberState::voter;
  });
  leader_ = leader_ == node && other != nodes_.end() ? *other : leader_;
  const std::string name = "node" + std::to_string(node.value);
  const MemberChange change{.verb = verb,
                            .node = node,
                            .address = verb == MemberVerb::add ? name + ":7111" : "",
                            .dead = dead_for(node),
                            .feature_level = verb == MemberVerb::raise ? newest_feature_level : 0};
  if (verb == MemberVerb::add || verb == MemberVerb::remove) {
    known(node).unfinished = verb;
    ++known(node).failures;
  }
  // A leader that lags may still list a removed node. A repair then adds that node again, although
  // the node still has its old directory.
  if (verb == MemberVerb::add && std::exchange(known(node).is_removed, false)) {
    known(node).has_old_directory = true;
  }
  for (Known& each : known_) {
    each.has_written = each.has_read = false;
  }
  waits_for_ = "the command `" + std::string{command_of(verb)} + "` of " + name + " to succeed" +
               last_refusal_;
  open_ = Open{.number = ++commands_ << purpose_bits,
               .verb = verb,
               .node = node,
               .until = now_ + (repairs_ ? repair_command_timeout : command_timeout)};
  console_.change(leader_, open_->number, change);
}

/// Returns the nodes that have no running process. `quintet ctl` sends this list with a removal, to
/// tell the cluster which nodes are certainly dead. Returns std::nullopt if the operator uses
/// --force instead.
std::optional<std::vector<NodeId>> Operator::dead_for(NodeId removed) {
  if (std::exchange(known(removed).is_refused_removal, false) && habits_.forces && !repairs_) {
    return std::nullopt;
  }
  std::vector<NodeId> dead;
  if (repairs_ || known(leader_).unfinished != MemberVerb::remove) {
    std::ranges::copy_if(nodes_, std::back_inserter(dead),
                         [this](NodeId node) { return has_no_process(known(node).status); });
  }
  return dead;
}

void Operator::try_members() {
  is_done_ = true;
  for (const NodeId node : nodes_) {
    Known& seen = known(node);
    if (!member_state_of(node) || (seen.has_written && seen.has_read)) {
      continue;
    }
    is_done_ = false;
    const bool writes = !seen.has_written;
    waits_for_ = std::string{writes ? "a write" : "a read"} + " at node " +
                 std::to_string(node.value) + " to succeed" + last_refusal_;
    if (now_ < seen.try_ends) {
      // Wait for the open request, because further writes of the key would only queue behind it.
      continue;
    }
    seen.try_ends = now_ + repair_command_timeout;
    Command command;
    command.verb = writes ? Verb::put : Verb::get;
    command.key = "operator" + std::to_string(node.value);
    command.value = writes ? "was here" : "";
    console_.request(node, ++commands_ << purpose_bits | node.value << 1 | (writes ? 1 : 0),
                     command);
  }
}

/// If `refusal` says that a node blocks the change of the members, marks that node for
/// removal. The operator does so only during the final repair. Before that, the blocked change may
/// still finish by itself when a fault ends.
void Operator::find_blamed_node(const Reply& refusal) {
  for (const NodeId node : nodes_) {
    known(node).is_blamed |= repairs_ && refusal.reason == FailureReason::node_blocks_change &&
                             refusal.why.starts_with(node_text(node) + ' ');
  }
}

void Operator::on_answer(std::uint64_t number, const Reply& reply) {
  const bool is_ok = reply.status == Status::ok;
  if (!is_ok) {
    last_refusal_ =
        "; the last refused request got the answer: " + std::string{name_of(reply.status)} + " " +
        reply.why;
  }
  if (const auto purpose = static_cast<std::uint32_t>(number % (1U << purpose_bits));
      purpose != 0) {
    Known& tried = known({purpose >> 1});
    (purpose % 2 == 1 ? tried.has_written : tried.has_read) |= is_ok;
    tried.try_ends = {};
    return;
  }
  if (!open_ || open_->number != number) {
    return;  // the operator has stopped waiting for this answer
  }
  const Open ended = *open_;
  open_.reset();
  find_blamed_node(reply);
  if (ended.verb == MemberVerb::raise) {
    has_raised_ = is_ok;
    return;
  }
  Known& seen = known(ended.node);
  const bool removes = ended.verb == MemberVerb::remove;
  seen.is_refused_removal = removes && reply.status == Status::bad_request;
  moves_leader_ = is_ok && moves_leadership(ended.verb) && random_.chance(0.8);
  if (!is_ok || moves_leadership(ended.verb)) {
    return;
  }
  seen.unfinished.reset();
  seen.failures = 0;
  seen.is_removed = removes;
  if (removes && random_.chance(0.6)) {  // otherwise the operator forgets to stop the node
    console_.stop(ended.node);
  }
}

}  // namespace kv::sim
