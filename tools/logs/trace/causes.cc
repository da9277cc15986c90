#include "tools/logs/trace/causes.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "common/core/joined.h"
#include "common/core/utf8.h"
#include "common/kv/names.h"
#include "tools/logs/model/intervals.h"

namespace kv::logs {
namespace {

constexpr std::size_t parts_shown_max = 5;
/// An election is blamed on a fault of the old leader if it begins during that fault, or at most
/// this long after the fault's end.
constexpr Micros noticed_within = 1'000'000;

constexpr std::string_view paxos_leader_rule =
    "one distinguished proposer, for progress: Paxos Made Simple, 2.4";
constexpr std::string_view raft_leader_rule =
    "only a leader takes writes, and a majority must elect it: Raft, 5.2";
constexpr std::string_view doubt_rule =
    "a replica that has voted yes must wait for the outcome: Mohan, Lindsay and Obermarck 1986";

/// Formats a time since the start of the run. The time can be negative, because a fault, or the
/// request of a client without a log, can precede that start.
std::string at_text(Micros at) {
  constexpr Micros rounded_away = 5'000;
  return fmt::format("{:.2f} s{}", static_cast<double>(at < 0 ? -at : at) * 1e-6,
                     at <= -rounded_away ? " before the start" : "");
}

std::string length_text(Micros micros) {
  return fmt::format("{:.{}f} ms", static_cast<double>(micros) * 1e-3, micros < 10'000 ? 2 : 0);
}

std::string end_text(const Notable& operation) {
  const std::string status{name_of(operation.status)};
  return is_good(operation.status)             ? "answered " + status
         : operation.status == Status::unknown ? "unknown: it may or may not have been executed"
                                               : status + ": certainly not done";
}

/// Returns the key from the operation's description, which has the form "put KEY".
std::string_view key_of(const Notable& operation) {
  const std::string_view what = operation.what;
  return what.substr(std::min(what.find(' ') + 1, what.size()));
}

Interval time_of(const Notable& operation, const std::vector<Step>& steps) {
  Interval when{operation.call, std::max(operation.call, operation.end)};
  if (operation.status == Status::unknown) {  // the client saw no end, so use the last step
    for (const Step& step : steps) {
      when.end = step.node > 0 ? std::max(when.end, step.at) : when.end;
    }
  }
  return when;
}

void add_to(std::vector<Part>& parts, Part part) {
  const auto same = std::ranges::find(parts, part.what, &Part::what);
  if (same == parts.end()) {
    return parts.push_back(std::move(part));
  }
  same->length += part.length;
  same->why_length += part.why_length;
  if (same->why.empty() || part.why_length > same->why_length - part.why_length) {
    same->why = std::move(part.why);
  }
}

bool is_in_gap(const std::vector<Interval>& gaps, const Interval& when) {
  return std::ranges::any_of(gaps, [&when](const Interval& gap) { return overlap(gap, when); });
}

bool fill_half_of(const std::vector<Interval>& times, const Interval& when) {
  Micros filled = 0;
  for (auto each = std::ranges::upper_bound(times, when.begin, {}, &Interval::end);
       each != times.end() && each->begin < when.end; ++each) {
    filled += std::min(each->end, when.end) - std::max(each->begin, when.begin);
  }
  return filled >= (when.end - when.begin) / 2;
}

/// Returns the times in which all running nodes stalled together, sorted and without overlaps.
/// Replicas on one machine share its disk and its cores, so during such a stall the node that
/// answers last is not to blame.
///
/// A node stalls while it waits long for its disk, or has a long queue. Its stall counts as shared
/// if at least one other node runs, and each other running node stalls for at least half of that
/// time.
std::vector<Interval> shared_stalls(const Timeline& timeline, std::uint32_t nodes,
                                    const std::vector<Wait>& waits) {
  std::map<std::uint32_t, std::vector<Interval>> stalled;
  std::map<std::uint32_t, std::vector<Interval>> down;
  std::vector<Interval> stalls;
  for (const Wait& wait : waits) {
    if (wait.kind == Wait::Kind::disk || wait.kind == Wait::Kind::queue) {
      stalled[wait.node].push_back(stalls.emplace_back(wait.when));
    }
  }
  for (const Trouble& trouble : timeline.faults()) {
    if (trouble.fault.stops_node()) {
      down[trouble.node].push_back(trouble.when);
    }
  }
  for (auto* const by_node : {&stalled, &down}) {
    for (auto& [node, times] : *by_node) {
      times = merged(std::move(times));
    }
  }
  const auto is_shared = [&](const Interval& when) {
    std::uint32_t stalling = 0;
    for (const std::uint32_t node : timeline.members_at(when.begin, nodes)) {
      if (fill_half_of(stalled[node], when)) {
        ++stalling;
      } else if (!fill_half_of(down[node], when)) {
        return false;
      }
    }
    return stalling >= 2;
  };
  std::erase_if(stalls, [&](const Interval& when) { return !is_shared(when); });
  return merged(std::move(stalls));
}

}  // namespace

// --- the state of the cluster --------------------------------------------------------------------

Causes::Causes(Run run) : run_(std::move(run)) {
  stalls_ = shared_stalls(run_.timeline, run_.nodes, run_.waits);
  events_ = {run_.timeline.troubles(), {}, run_.doubts, run_.waits};
  if (run_.phase >= 4) {
    find_elections();
  }
}

/// Finds the interval of each election. An election lasts from the fault that caused it until there
/// is a new leader. If that fault is not known, the election begins with the winner's campaign.
void Causes::find_elections() {
  Leadership last;
  for (const Leadership& next : run_.timeline.leaders()) {
    Election election{.when = next.election, .what = "for an election: "};
    if (const Trouble* const why = trouble_of_leader(last, next.election.begin)) {
      election.when.begin = why->when.begin;
      election.what += "the leader, " + node_text(last.node) + ", " + state_of(*why) + "; ";
      election.lost = last.node;
    }
    election.what +=
        node_text(next.node) + " led from " + at_text(next.election.end - run_.zero) + " on";
    events_.elections.push_back(std::move(election));
    last = next;
  }
}

/// Returns the latest fault that stopped `leader`, or cut it off from a majority, before the next
/// leader's campaign began at `campaign`. Returns null if there is none. The fault may already be
/// over by then, because the other nodes notice it late.
const Trouble* Causes::trouble_of_leader(const Leadership& leader, Micros campaign) const {
  const Trouble* latest = nullptr;
  for (const Trouble& trouble : events_.troubles) {
    const bool ends_it = trouble.fault.stops_node() || trouble.fault.kills(Role::proposer) ||
                         trouble.fault.kills(Role::raft) || trouble.fault.kills(Role::leader);
    const bool meant =
        (trouble.node == leader.node && ends_it) || keeps_from_majority(trouble, leader.node);
    if (leader.node != 0 && meant && trouble.when.begin <= campaign &&
        trouble.when.end > std::max(leader.election.end, campaign - noticed_within) &&
        (latest == nullptr || trouble.when.begin > latest->when.begin)) {
      latest = &trouble;
    }
  }
  return latest;
}

bool Causes::keeps_from_majority(const Trouble& trouble, std::uint32_t node) const {
  const NodeSet members = run_.timeline.members_at(trouble.when.begin, run_.nodes);
  const auto reaches = [&](std::uint32_t other) { return !trouble.fault.is_between(node, other); };
  const auto reached = std::ranges::count_if(members, reaches);
  return trouble.fault.kind == Fault::Kind::partition && 2 * reached <= std::ssize(members);
}

std::uint32_t Causes::leader_at(Micros at) const {
  const auto& leaders = run_.timeline.leaders();
  const auto next = std::ranges::upper_bound(
      leaders, at, {}, [](const Leadership& each) { return each.election.end; });
  return next == leaders.begin() ? 0 : std::prev(next)->node;
}

Causes::Events Causes::Events::during(const Interval& when) const {
  const auto pick = [&when]<typename Item>(const std::vector<Item>& all) {
    std::vector<Item> some;
    std::ranges::copy_if(all, std::back_inserter(some), [&when](const Item& each) {
      return each.when.begin < when.end && each.when.end > when.begin;
    });
    return some;
  };
  return {pick(troubles), pick(elections), pick(doubts), pick(waits)};
}

std::string Causes::interval_text(const Interval& when) const {
  return "from " + at_text(when.begin - run_.zero) +
         (when.end == INT64_MAX ? " on" : " to " + at_text(when.end - run_.zero));
}

/// Describes the trouble as the state of its node: "was down from 1.02 s to 1.21 s".
std::string Causes::state_of(const Trouble& trouble) const {
  if (trouble.fault.kind == Fault::Kind::kill) {
    return fmt::format("had a dead {} {}", name_of(trouble.fault.role),
                       interval_text(trouble.when));
  }
  if (!trouble.fault.stops_node()) {
    return "was cut off (" + trouble.what + ") " + interval_text(trouble.when);
  }
  return (trouble.fault.kind == Fault::Kind::crash ? "was down " : "was paused ") +
         interval_text(trouble.when);
}

/// Says why the node `waits` had to wait for `for_node`: ": node 4 was down from …". Returns an
/// empty string if the logs show no reason.
std::string Causes::reason(const Moment& moment, std::uint32_t waits,
                           std::uint32_t for_node) const {
  for (const Trouble& trouble : moment.now.troubles) {
    const Fault& fault = trouble.fault;
    const bool of_link = fault.kind != Fault::Kind::partition && fault.is_between(waits, for_node);
    const bool of_node = fault.kind == Fault::Kind::kill || fault.stops_node();
    if (of_link) {
      return ": the link between them was " + std::string{fault.cuts() ? "cut " : "slow "} +
             interval_text(trouble.when);
    }
    if (of_node && for_node != 0 && trouble.node == for_node) {
      return ": " + node_text(for_node) + " " + state_of(trouble);
    }
  }
  return disk_reason(moment, for_node);
}

NodeSet Causes::slow_disks(const Moment& moment) {
  NodeSet slow;
  for (const Wait& wait : moment.now.waits) {
    if (wait.kind == Wait::Kind::disk) {
      slow.insert(wait.node);
    }
  }
  return slow;
}

/// If the disk of `node` was slow at this moment, returns a text that names all disks that were
/// slow then. Otherwise returns an empty string.
std::string Causes::disk_reason(const Moment& moment, std::uint32_t node) {
  const NodeSet slow = slow_disks(moment);
  if (!slow.contains(node)) {
    return {};
  }
  return slow.size() == 1
             ? ": the disk of " + node_text(node) + " was slow"
             : fmt::format(": the disks of nodes {} were slow together", joined(slow, ", "));
}

// --- what the operation waited for ---------------------------------------------------------------

/// Tests whether all nodes stalled, or were paused, together. A single node that is down or paused
/// is usually the better explanation, so a stall counts only while every node runs. With
/// `despite_stopped`, a stall of the remaining nodes counts too.
std::optional<Part> Causes::by_stall(const Moment& moment, bool despite_stopped) const {
  NodeSet stopped;
  NodeSet paused;
  for (const Trouble& trouble : moment.now.troubles) {
    if (trouble.fault.stops_node()) {
      (trouble.fault.kind == Fault::Kind::crash ? stopped : paused).insert(trouble.node);
    }
  }
  const bool all_run = stopped.empty() && paused.empty();
  if (run_.nodes > 1 && paused.size() >= run_.timeline.members_at(moment.at, run_.nodes).size()) {
    return Part{.what = "while all nodes were paused together"};
  }
  if ((all_run || despite_stopped) && covers(stalls_, {moment.at, moment.at + 1})) {
    return Part{.what = all_run ? "while all nodes stalled together"
                                : "while all running nodes stalled together"};
  }
  return std::nullopt;
}

std::optional<Part> Causes::by_asked_node(const Moment& moment) const {
  for (const Trouble& trouble : moment.now.troubles) {
    const bool stopped = trouble.node == moment.asked &&
                         (trouble.fault.stops_node() || trouble.fault.kills(Role::learner));
    if (moment.asked != 0 &&
        (stopped || (run_.phase >= 4 && keeps_from_majority(trouble, moment.asked)))) {
      return Part{.what = "for " + node_text(moment.asked) +
                          ", which had been sent the request and " + state_of(trouble),
                  .rule = stopped ? "" : agreement_rule(run_.phase),
                  .node = moment.asked};
    }
  }
  return std::nullopt;
}

std::optional<Part> Causes::by_election(const Moment& moment) const {
  if (moment.now.elections.empty()) {
    return std::nullopt;
  }
  return Part{.what = moment.now.elections.front().what,
              .rule = run_.phase == 4 ? paxos_leader_rule : raft_leader_rule,
              .node = moment.now.elections.front().lost};
}

/// Two-phase commit needs the vote of every node, so any stopped node, dead role or cut link delays
/// a write.
std::optional<Part> Causes::by_vote(const Moment& moment) const {
  const auto& troubles = moment.now.troubles;
  const auto missing = std::ranges::find_if(troubles, [](const Trouble& each) {
    return each.fault.stops_node() || each.fault.kind == Fault::Kind::kill || each.fault.cuts();
  });
  if (run_.phase != 3 || !moment.writes || missing == troubles.end()) {
    return std::nullopt;
  }
  const std::string what =
      missing->node == 0
          ? "for votes that did not get through: " + missing->what + " " +
                interval_text(missing->when)
          : fmt::format("for {0}'s vote: {0} {1}", node_text(missing->node), state_of(*missing));
  return Part{.what = what, .rule = agreement_rule(run_.phase), .node = missing->node};
}

/// Tests whether the key was locked by an earlier write that was still undecided. That write's
/// coordinator may itself have waited for the vote of a node that had a fault or was slow.
std::optional<Part> Causes::by_doubt(const Moment& moment) const {
  const auto& doubts = moment.now.doubts;
  const auto doubt = std::ranges::find_if(doubts, [&](const KeyInDoubt& each) {
    return each.key == moment.key && each.op != moment.op &&
           (moment.writes || each.node == moment.asked);
  });
  if (doubt == doubts.end()) {
    return std::nullopt;
  }
  Part part{.what = "for an earlier write of the key, whose outcome " +
                    node_text(doubt->coordinator) + " had not announced",
            .why = reason(moment, moment.asked, doubt->coordinator),
            .rule = doubt_rule,
            .node = doubt->coordinator};
  const auto vote = by_vote({moment.meanwhile, moment.now, moment.at, moment.asked, true});
  if (part.why.empty() && vote) {
    part.node = vote->node;
    part.why = ", because that earlier write waited " + vote->what;
  }
  const auto& waits = moment.meanwhile.waits;
  const auto last = std::ranges::find_if(waits, [&](const Wait& wait) {
    return wait.kind == Wait::Kind::votes && !wait.op.empty() && wait.op == doubt->op;
  });
  if (part.why.empty() && last != waits.end()) {
    part.node = last->last;
    part.why = ", because that earlier write waited for the vote of " + node_text(part.node);
  }
  return part;
}

/// Tests whether a server has logged a long wait that explains this moment: in its queue, for its
/// disk, for another write of the key, or for votes.
std::optional<Part> Causes::by_wait(const Moment& moment) const {
  for (const Wait& wait : moment.now.waits) {
    const bool mine = wait.op.empty() ? run_.phase != 3 : wait.op == moment.op;
    if (wait.kind == Wait::Kind::queue && wait.node == moment.asked) {
      return Part{
          .what = "in the queue of " + node_text(wait.node), .node = wait.node, .waits = wait.node};
    }
    if (wait.kind == Wait::Kind::disk && wait.node == moment.asked && !moment.writes) {
      return Part{.what = "for the disk of " + node_text(wait.node) +
                          ", because an answer is sent only after earlier records are synced",
                  .node = wait.node};
    }
    if (wait.kind == Wait::Kind::turn && mine) {
      return Part{.what = "for its turn at the key", .node = wait.node, .waits = wait.node};
    }
    if (wait.kind == Wait::Kind::votes && mine && moment.writes) {
      return last_vote(run_.phase, wait.node, wait.last);
    }
  }
  return std::nullopt;
}

/// Tests whether slow disks explain this moment. A write in two-phase commit needs the disk of
/// every node. Paxos and Raft need a majority of the disks, even for reads, because a replica may
/// confirm a read only after its earlier records are synced.
std::optional<Part> Causes::by_disks(const Moment& moment) const {
  const NodeSet slow = slow_disks(moment);
  const bool enough_without =
      run_.phase == 3 ? slow.empty()
                      : 2 * slow.size() <= run_.timeline.members_at(moment.at, run_.nodes).size();
  if (run_.phase < 3 || (run_.phase == 3 && !moment.writes) || enough_without) {
    return std::nullopt;
  }
  return Part{.what = (slow.size() == 1 ? "for the disk of node " : "for the disks of nodes ") +
                      joined(slow, ", "),
              .rule = agreement_rule(run_.phase),
              .node = *slow.begin()};
}

/// In Paxos and Raft, a request that has left the queue of its node waits for the leader, and the
/// leader waits for a majority.
std::optional<Part> Causes::by_leader(const Moment& moment) const {
  const std::uint32_t leader = leader_at(moment.at);
  if (run_.phase < 4 || leader == 0 || moment.asked == 0) {
    return std::nullopt;
  }
  const bool leads = leader == moment.asked;
  const std::string what = fmt::format(
      "for {}the leader, {}, to {}", leads ? "a majority to answer " : "", node_text(leader),
      moment.writes ? "get the write stored" : "confirm that the read is up to date");
  return Part{.what = what, .node = leads ? 0 : leader, .waits = moment.asked};
}

/// Sets `part.why` to the reason why the node `part.waits` waited. The first choice is a fault or
/// slow disk of the awaited node, or a fault of the link to that node. A wait for votes (a part
/// with a `rule`) can have no other reason. Any other wait can also be blamed on the waiting node's
/// own disk, or on the slow disks that the protocol needs.
void Causes::add_reason(const Moment& moment, Part& part) const {
  part.why = reason(moment, part.waits, part.node);
  if (!part.why.empty() || !part.rule.empty()) {
    return;
  }
  part.why = disk_reason(moment, part.waits);
  if (!part.why.empty()) {
    part.node = part.waits;
  } else if (const auto disks = by_disks(moment); disks && part.node == 0) {
    part.node = disks->node;
    part.why = ", because the cluster was waiting " + disks->what;
  } else {
    part.node = 0;
  }
}

/// Returns the first cause that fits, or else the usual wait of the stretch.
Part Causes::cause_at(const Moment& moment, const Stretch& stretch) const {
  std::optional<Part> cause = by_stall(moment, false);
  if (!stretch.decided) {
    cause = cause.or_else([&] { return by_asked_node(moment); })
                .or_else([&] { return by_election(moment); })
                .or_else([&] { return by_vote(moment); })
                .or_else([&] { return by_doubt(moment); });
  }
  cause = cause.or_else([&] { return by_stall(moment, true); });
  if (!stretch.usual.logged) {
    cause = cause.or_else([&] { return by_wait(moment); })
                .or_else([&] { return by_disks(moment); })
                .or_else([&] { return by_leader(moment); });
  }
  if (!cause && stretch.is_on_the_way && is_in_gap(run_.gaps, stretch.when)) {
    return {.what = "not logged", .logged = false};  // a server may have had another attempt
  }
  Part part = cause.value_or(stretch.usual);
  if (part.waits != 0 && part.waits != part.node) {
    add_reason(moment, part);
  }
  return part;
}

std::vector<Part> Causes::divide(const Notable& operation, const std::vector<Step>& steps) const {
  const Interval whole = time_of(operation, steps);
  const Events meanwhile = events_.during(whole);
  std::vector<Micros> changes;
  const auto add_changes = [&changes](const auto& list) {
    for (const auto& each : list) {
      changes.insert(changes.end(), {each.when.begin, each.when.end});
    }
  };
  add_changes(meanwhile.troubles);
  add_changes(meanwhile.elections);
  add_changes(meanwhile.doubts);
  add_changes(meanwhile.waits);
  for (const Interval& calm : without({whole}, stalls_)) {
    changes.insert(changes.end(), {calm.begin, calm.end});
  }
  std::ranges::sort(changes);
  std::vector<Part> parts;
  for (const Stretch& stretch : way_of(run_.phase, whole, steps)) {
    Moment moment{.meanwhile = meanwhile,
                  .at = stretch.when.begin,
                  .asked = run_.nodes == 1 ? 1 : stretch.asked,
                  .writes = !names_read_of_key(operation.what.substr(0, operation.what.find(' '))),
                  .key = key_of(operation),
                  .op = operation.op};
    while (moment.at < stretch.when.end) {
      const auto change = std::ranges::upper_bound(changes, moment.at);
      const Micros end =
          change == changes.end() ? stretch.when.end : std::min(*change, stretch.when.end);
      moment.now = meanwhile.during({moment.at, moment.at + 1});
      Part part = cause_at(moment, stretch);
      part.length = end - moment.at;
      part.why_length = part.why.empty() ? 0 : part.length;
      add_to(parts, std::move(part));
      moment.at = end;
    }
  }
  std::ranges::stable_sort(parts, [](const Part& one, const Part& other) {
    return one.logged != other.logged ? one.logged : one.length > other.length;
  });
  return parts;
}

std::string Causes::explain(const Notable& operation, const std::vector<Step>& steps) const {
  std::string text =
      fmt::format("{}{}, sent at {}", escaped(operation.what),
                  operation.client ? " of client " + std::to_string(*operation.client) : "",
                  at_text(operation.call - run_.zero));
  if (operation.status != Status::unknown) {
    text += ", took " + length_text(static_cast<Micros>(operation.latency_ns / 1000));
  }
  text += ": " + end_text(operation) + ".";
  Micros rest = 0;
  Micros not_logged = 0;
  std::size_t shown = 0;
  std::string_view rule;
  const Interval whole = time_of(operation, steps);
  for (const Part& part : divide(operation, steps)) {
    if (!part.logged) {
      not_logged += part.length;
    } else if (shown == parts_shown_max || part.length < (whole.end - whole.begin) / 100) {
      rest += part.length;
    } else {
      text += (shown++ == 0 ? " It waited " : "; ") + length_text(part.length) + " " + part.what;
      text += 2 * part.why_length >= part.length ? part.why : "";
      text += part.rule.empty() || part.rule == rule ? "" : " (" + std::string{part.rule} + ")";
      rule = part.rule.empty() ? rule : part.rule;
    }
  }
  if (rest > 0) {
    text += (shown++ == 0 ? " It waited " : "; ") + length_text(rest) + " for shorter steps";
  }
  text += shown > 0 ? "." : "";
  text += not_logged >= 5 ? " Not logged: " + length_text(not_logged) + "." : "";
  const auto is_request = [](const Step& step) {
    return step.node > 0 && step.duty == Duty::request;
  };
  if (is_in_gap(run_.gaps, whole) && std::ranges::none_of(steps, is_request)) {
    text += " The request is not logged by any server: their logs have a gap at that time.";
  }
  return text;
}

}  // namespace kv::logs
