#include "tools/remote/cluster_change.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "common/kv/failure_reason.h"
#include "common/replica/members/damage_reason.h"
#include "common/replica/members/member_rules.h"

namespace kv::remote {
namespace {

constexpr Duration ask_again_after = std::chrono::milliseconds{200};
constexpr Duration transfer_again_after = std::chrono::seconds{1};
constexpr Duration poll_interval = std::chrono::milliseconds{50};
/// How long to wait until the replicas show a change. A replica's status can be a second old.
constexpr Duration result_timeout = std::chrono::seconds{3};
constexpr const char* why_stopped = "the command was stopped";
constexpr const char* may_take_effect = "; it may still take effect";

/// Counters that show how far a new member has caught up.
struct CatchUp {
  double received_bytes = 0;
  double applied_entries = 0;
};

/// A replica whose data is damaged answers `status`, but takes part in nothing else. So the checks
/// may treat it as stopped.
void count_as_stopped_if_damaged(NodeId node, ClusterView& view) {
  const auto member = std::ranges::find(view.members, node, &MemberView::node);
  if (member != view.members.end() && member->answers() &&
      member->probe.status->why_unhealthy.starts_with(why_damaged)) {
    member->probe.status = nullptr;
    member->probe.why_silent = why_damaged;
    member->is_connected = false;
  }
}

class ChangeRun {
 public:
  ChangeRun(ClusterClient& client, ChangeRequest request, const PrintLine& print_line,
            const OwnProcesses* own)
      : client_(client),
        request_(std::move(request)),
        print_line_(print_line),
        own_(own),
        deadline_(client.now() + request_.timeout.value_or(change_timeout_default)) {}

  ChangeOutcome run() {
    Result<> result = prepare();
    if (result) {
      result = carry_out();
    }
    // In a local cluster, the caller runs the processes itself, and undoes an add that fails. By
    // now the new member votes, and must stay. So a local add skips the wait for the member's
    // health, which could fail.
    if (result && change_.verb == MemberVerb::add &&
        (own_ == nullptr || request_.verb == ChangeVerb::replace)) {
      result = await_newcomer();
    }
    if (result) {
      print_result();
    }
    return {.result = std::move(result), .may_have_begun = may_have_begun_};
  }

 private:
  Result<> prepare();
  Result<> await(const std::function<std::optional<Objection>()>& objection);
  std::optional<Objection> check_cluster();
  std::optional<Objection> check_newcomer();
  Result<> prepare_newcomer();
  Result<> choose_level();
  void await_silence();

  Result<> carry_out();
  bool shows_another_cluster() const;
  const MemberView* member_to_ask();
  std::vector<NodeId> dead_nodes() const;
  Reply ask(const MemberView& member);
  bool is_final(const Reply& reply) const;
  bool await_result();
  Result<> await_newcomer();
  bool await_view(const std::function<bool()>& holds);
  void watch_newcomer();
  bool has_own_process_ended() const;
  std::string advice_after_timeout(FailureReason reason) const;
  void print_result();
  void print_progress(const std::string& line);

  ClusterClient& client_;
  ChangeRequest request_;
  const PrintLine& print_line_;
  const OwnProcesses* const own_;
  Instant deadline_;
  ClusterView view_;
  std::uint64_t cluster_id_ = 0;  // of the cluster that has passed the checks
  MemberChange change_;
  std::string newcomer_address_;  // the address at which this process reaches the new replica
  CatchUp catch_up_;
  int aborted_attempts_ = 0;
  NodeId asked_;  // the member that got the latest request
  std::string asked_address_;
  std::string last_line_;
  bool has_progressed_ = false;  // the new member has got data during the latest request
  /// The member `asked_` may be working on the change, so it also gets the next request.
  bool asked_has_begun_ = false;
  /// A request has ended as `unknown`, so the change may still take effect.
  bool is_in_doubt_ = false;
  bool may_have_begun_ = false;
};

void ChangeRun::print_progress(const std::string& line) {
  if (line != std::exchange(last_line_, line)) {
    print_line_(line);
  }
}

// --- before the first request --------------------------------------------------------------------

Result<> ChangeRun::prepare() {
  if (Result<> possible = await([this] { return check_cluster(); }); !possible) {
    return possible;
  }
  cluster_id_ = view_.id;
  change_.node = request_.node;
  switch (request_.verb) {
    case ChangeVerb::add:
    case ChangeVerb::replace:
      return prepare_newcomer();
    case ChangeVerb::remove:
      change_.verb = MemberVerb::remove;
      await_silence();
      return {};
    case ChangeVerb::transfer:
      change_.verb = MemberVerb::transfer;
      return {};
    case ChangeVerb::upgrade:
      return choose_level();
  }
  return {};
}

/// Asks the replicas for their status again and again, until `objection` finds nothing. Fails if an
/// objection is permanent, or lasts too long.
Result<> ChangeRun::await(const std::function<std::optional<Objection>()>& objection) {
  const Instant soon = client_.now() + objection_timeout;
  Instant until = own_ != nullptr || request_.timeout ? deadline_ : soon;
  while (true) {
    view_ = client_.survey();
    const std::optional<Objection> found = objection();
    if (!found) {
      return {};
    }
    if (found->may_be_starting) {
      until = deadline_;
    }
    if (!found->may_pass || client_.now() >= until) {
      return Error{found->why};
    }
    if (client_.now() >= soon) {
      print_progress("waiting: " + found->why);
    }
    if (!client_.pause(ask_again_after)) {
      return Error{why_stopped};
    }
  }
}

std::optional<Objection> ChangeRun::check_cluster() {
  if (request_.force && view_.has_leaders()) {
    return Objection{.why =
                         "--force is only for phase 3: Paxos and Raft need a majority for every "
                         "change. Repeat the command without --force"};
  }
  if (own_ != nullptr && request_.verb == ChangeVerb::replace) {
    count_as_stopped_if_damaged(request_.node, view_);  // prepare_newcomer() will stop it
    if (const MemberView* const member = view_.find(request_.node);
        member != nullptr && member->answers() && member->votes()) {
      return Objection{
          .why = fmt::format(
              "{} still answers on its disk. Stop it with `kill {}` before you replace it",
              node_text(request_.node), request_.node.value)};
    }
  }
  std::optional<Objection> objection = objection_of_cluster(request_, view_);
  if (!objection && own_ == nullptr && request_.verb == ChangeVerb::transfer &&
      view_.has_leaders() && !view_.find(request_.node)->is_alive()) {
    // A transfer to a silent node would block writes until the leader gives up the transfer.
    const MemberView& successor = *view_.find(request_.node);
    return until_it_answers(successor.probe, successor.why_missing());
  }
  if (objection || (own_ != nullptr && own_->has_node)) {
    return objection;
  }
  return objection_to_stranger(request_, view_);
}

Result<> ChangeRun::prepare_newcomer() {
  change_.verb = MemberVerb::add;
  change_.address = request_.address;
  if (own_ != nullptr) {
    newcomer_address_ = request_.address;
    return own_->start_node();
  }
  if (const MemberView* const member = view_.find(request_.node);
      member != nullptr && change_.address.empty()) {
    change_.address = member->address;
  }
  return await([this] { return check_newcomer(); });
}

std::optional<Objection> ChangeRun::check_newcomer() {
  if (auto objection = objection_of_cluster(request_, view_)) {
    return objection;
  }
  const std::string address = newcomer_address(request_, view_);
  if (address.empty()) {
    return Objection{.why = "the member list has no address for " + node_text(request_.node) +
                            ": give HOST:PORT after the node's number"};
  }
  Probe newcomer = client_.probe(address);
  // Behind NAT, the operator reaches the node at another address than the members do. So if
  // `address` is silent, use the answer of a replica that names `address` as its own.
  const auto take_if_same = [&](const Probe& other) {
    if (!newcomer.status && other.status && other.status->address == address) {
      newcomer = other;
    }
  };
  std::ranges::for_each(view_.others, take_if_same);
  std::ranges::for_each(view_.members, take_if_same, &MemberView::probe);
  newcomer_address_ = newcomer.address;
  if (newcomer.status) {
    catch_up_ = {metric_sum_of(*newcomer.status, "message_bytes_received_total"),
                 metric_of(*newcomer.status, "applied_entries").value_or(0)};
  }
  return objection_to_newcomer(request_, view_, newcomer);
}

Result<> ChangeRun::choose_level() {
  change_ = {.verb = MemberVerb::raise, .feature_level = request_.level};
  if (request_.level != 0) {
    return {};
  }
  const SupportedLevel supported = supported_level(view_);
  change_.feature_level = std::max(supported.by_all, view_.feature_level);
  if (supported.held_back_by.empty()) {
    return {};
  }
  if (supported.by_all <= view_.feature_level) {
    return Error{
        fmt::format("the feature level stays {}: {}. Install the newer version on the nodes with "
                    "the lower level",
                    view_.feature_level, supported.held_back_by)};
  }
  print_progress(supported.held_back_by);
  return {};
}

/// Waits until the members have noticed that the node to remove is silent. Phase 3 aborts a removal
/// if the node falls silent in the middle of it. If the operator has only just stopped the node,
/// the members would notice that during the removal, and abort.
void ChangeRun::await_silence() {
  const auto is_noticed = [this] {
    const MemberView* const gone = view_.find(request_.node);
    return gone == nullptr || !gone->is_member || gone->probe.status ||
           std::ranges::none_of(view_.members, [](const MemberView& member) {
             return member.answers() && metric_of(*member.probe.status, "silent_replicas") == 0.0;
           });
  };
  if (!view_.has_leaders() && !has_own_process_ended() && !is_noticed()) {
    // A timeout is no error: it means that the members still reach the node.
    await_view(is_noticed);
  }
}

// --- the requests --------------------------------------------------------------------------------

Result<> ChangeRun::carry_out() {
  while (true) {
    if (shows_another_cluster()) {
      return Error{
          "another cluster answers now at the given addresses, and got no request" +
          std::string{is_in_doubt_ ? ". The change may still take effect in the first one" : ""}};
    }
    const MemberView* const member = view_.is_given ? member_to_ask() : nullptr;
    Reply reply = member != nullptr
                      ? ask(*member)
                      : Reply{.status = Status::unavailable,
                              .why = "no other member answers (`status` shows which are missing)"};
    if (reply.status == Status::ok) {
      if (await_result()) {
        return {};
      }
      reply = {.status = Status::unknown,
               .why = "the replicas do not show the change yet (check with `status`)"};
    }
    const bool is_aborted = reply.status == Status::aborted;
    aborted_attempts_ += is_aborted ? 1 : 0;
    if (is_final(reply)) {
      may_have_begun_ = reply.status != Status::bad_request;
      return Error{reply.why};
    }
    is_in_doubt_ = is_in_doubt_ || reply.status == Status::unknown;
    if (change_.verb == MemberVerb::add && has_own_process_ended()) {
      return Error{node_text(request_.node) +
                   " ended while it was being added to the cluster. Read its log for the cause, "
                   "and then repeat the command"};
    }
    if (client_.now() >= deadline_) {
      return Error{"not done in time: " + reply.why + advice_after_timeout(reply.reason)};
    }
    if (std::exchange(has_progressed_, false) && client_.probe(asked_address_).status) {
      continue;  // don't pause: a new node gets data only while a request for it is open
    }
    print_progress("waiting: " + reply.why);
    if (!client_.pause(is_aborted && change_.verb == MemberVerb::transfer ? transfer_again_after
                                                                          : ask_again_after)) {
      return Error{std::string{why_stopped} + may_take_effect};
    }
    view_ = client_.survey();
  }
}

/// A replica can be restarted with other data or other --peers while the change runs.
bool ChangeRun::shows_another_cluster() const {
  return view_.id != 0 && cluster_id_ != 0 && view_.id != cluster_id_;
}

/// Returns the member that gets the next request: the leader if it answers, and otherwise each
/// member in turn. In phase 3 any member can make a change. In the other phases, a member that does
/// not lead answers with the reason.
const MemberView* ChangeRun::member_to_ask() {
  if (const MemberView* const leader = view_.find(view_.leader);
      leader != nullptr && leader->answers()) {
    return leader;
  }
  std::vector<const MemberView*> members;
  for (const MemberView& member : view_.members) {
    if (member.votes() && member.answers()) {
      members.push_back(&member);
    }
  }
  // In phase 3 a member can't remove itself, so the node of the request is not asked. The exception
  // is a cluster with a single member, which is asked, and answers that it can't leave.
  if (members.size() > 1 ||
      std::ranges::count_if(view_.members, &MemberView::votes) > std::ssize(members)) {
    std::erase_if(members, [this](const MemberView* member) {
      return !view_.has_leaders() && member->node == request_.node;
    });
  }
  const auto next = std::ranges::find_if(members, [this](const MemberView* member) {
    return asked_has_begun_ ? member->node >= asked_ : member->node > asked_;
  });
  if (next != members.end()) {
    return *next;
  }
  return members.empty() ? nullptr : members.front();
}

/// Returns the nodes that phase 3 may force out if they are silent. --force confirms that for every
/// member, because only the asked replica knows which members are silent.
std::vector<NodeId> ChangeRun::dead_nodes() const {
  std::vector<NodeId> dead;
  if (request_.force) {
    for (const MemberView& member : view_.members) {
      if (member.is_member) {
        dead.push_back(member.node);
      }
    }
  } else if (own_ != nullptr) {
    dead = own_->ended();
    if (request_.verb == ChangeVerb::replace) {
      dead.push_back(request_.node);  // start_node() has ended its old process
    }
  }
  return dead;
}

Reply ChangeRun::ask(const MemberView& member) {
  if (member.node != std::exchange(asked_, member.node)) {
    print_progress("asking " + node_text(member.node) +
                   (member.node == view_.leader ? ", the leader" : ""));
  }
  if (!view_.has_leaders()) {
    change_.dead = dead_nodes();
  }
  may_have_begun_ = true;
  asked_address_ = member.probe.address;
  Reply reply = client_.change(asked_address_, change_, [this] { watch_newcomer(); });
  asked_has_begun_ = reply.status == Status::unknown || has_progressed_;
  if (const MemberView* const leader = view_.find(view_.leader);
      leader != nullptr && !leader->answers() && reply.status == Status::unavailable) {
    reply.why += "; " + leader->why_missing();
  } else if (reply.reason == FailureReason::another_leads) {
    constexpr std::string_view order = words_of(FailureReason::another_leads);
    // Drop the advice to ask the leader, because this command does that by itself.
    reply.why.resize(reply.why.size() - order.size());
  }
  return reply;
}

/// Whether the reply ends the change. A reply of `aborted` usually ends it (see kv::Members), with
/// two exceptions. A removal is retried once the node's process has ended, which proves the node
/// dead. A transfer is retried while the successor is alive, because the successor may only have
/// been slow.
bool ChangeRun::is_final(const Reply& reply) const {
  if (reply.status == Status::aborted && change_.verb == MemberVerb::transfer) {
    const MemberView* const successor = view_.find(request_.node);
    return successor == nullptr || !successor->is_alive() ||
           aborted_attempts_ >= transfer_attempts_max;
  }
  if (reply.status == Status::aborted) {
    return change_.verb != MemberVerb::remove || !has_own_process_ended();
  }
  return reply.status != Status::unavailable && reply.status != Status::unknown;
}

bool ChangeRun::has_own_process_ended() const {
  return own_ != nullptr && std::ranges::contains(own_->ended(), request_.node);
}

bool ChangeRun::await_result() {
  return await_view([this] { return !shows_another_cluster() && shows_result(change_, view_); });
}

/// Waits until the new member is healthy. The wait is needed because the member votes before it has
/// applied all the data that it has received, and an operator may stop the next node as soon as
/// this command prints ok.
Result<> ChangeRun::await_newcomer() {
  const Instant began = client_.now();
  deadline_ = std::max(deadline_, began + request_.timeout.value_or(change_timeout_default));
  while (true) {
    const std::optional<std::string> why = why_not_serving(request_.node, view_);
    if (!why) {
      return {};
    }
    if (client_.now() >= deadline_) {
      return Error{node_text(request_.node) + " is a member now, but is not healthy: " + *why};
    }
    const bool is_slow = client_.now() >= began + objection_timeout;
    if (is_slow) {
      print_progress("waiting until " + node_text(request_.node) + " is healthy");
    }
    if (!client_.pause(is_slow ? ask_again_after : poll_interval)) {
      return Error{why_stopped};
    }
    view_ = client_.survey();
  }
}

bool ChangeRun::await_view(const std::function<bool()>& holds) {
  const Instant until = client_.now() + result_timeout;
  do {
    view_ = client_.survey();
  } while (!holds() && client_.now() < until && client_.pause(poll_interval));
  return holds();
}

/// Extends the deadline and prints the progress if the new member has caught up further. The
/// function checks the received bytes too, because the applied entries stand still while a snapshot
/// arrives.
void ChangeRun::watch_newcomer() {
  const Probe probe = newcomer_address_.empty() ? Probe{} : client_.probe(newcomer_address_);
  if (!probe.status) {
    return;
  }
  const CatchUp now{metric_sum_of(*probe.status, "message_bytes_received_total"),
                    metric_of(*probe.status, "applied_entries").value_or(0)};
  const CatchUp before = std::exchange(catch_up_, now);
  if (now.received_bytes < before.received_bytes + progress_bytes_min &&
      now.applied_entries <= before.applied_entries) {
    return;
  }
  has_progressed_ = true;
  deadline_ = client_.now() + request_.timeout.value_or(catch_up_timeout_default);
  std::string line = fmt::format("{} catches up: {} received", node_text(request_.node),
                                 size_text(now.received_bytes));
  const MemberView* const asked = view_.find(asked_);
  const auto keys = metric_of(*probe.status, "store_items");
  if (const auto all = asked != nullptr && asked->answers()
                           ? metric_of(*asked->probe.status, "store_items")
                           : std::nullopt;
      keys && all) {
    line += fmt::format(", {:.0f} of about {:.0f} keys loaded", *keys, std::max(*keys, *all));
  }
  print_progress(line);
}

std::string ChangeRun::advice_after_timeout(FailureReason reason) const {
  if (is_in_doubt_) {
    return may_take_effect;
  }
  if (!view_.has_leaders() && change_.verb == MemberVerb::remove &&
      reason == FailureReason::node_is_silent) {
    return ". Bring that node back, or remove it too; then repeat this command";
  }
  if (change_.verb == MemberVerb::add && own_ == nullptr &&
      reason == FailureReason::newcomer_is_silent) {
    return ". The new node answers this command, but not the cluster's members. Check that the "
           "members' machines can reach " +
           newcomer_address_ + ", and look for errors in the new node's log (its standard error)";
  }
  return "";
}

void ChangeRun::print_result() {
  const std::string node = node_text(request_.node);
  switch (change_.verb) {
    case MemberVerb::add:
      return print_progress(node + " is a member, and votes");
    case MemberVerb::remove:
      return print_progress(node + " is removed. Stop it, and never start it on its old data");
    case MemberVerb::transfer:
      return print_progress(node + " leads");
    case MemberVerb::raise:
      return print_progress(fmt::format("the feature level is {}", view_.feature_level));
    case MemberVerb::resign:  // only servers request this, and never `ctl`
      return;
  }
}

}  // namespace

ChangeOutcome change_cluster(ClusterClient& client, const ChangeRequest& request,
                             const PrintLine& print_line, const OwnProcesses* own) {
  return ChangeRun{client, request, print_line, own}.run();
}

}  // namespace kv::remote
