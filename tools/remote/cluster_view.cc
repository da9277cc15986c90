#include "tools/remote/cluster_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <tuple>
#include <utility>

#include "common/core/joined.h"
#include "common/core/quorum.h"
#include "common/core/transformed.h"
#include "common/core/utf8.h"
#include "common/replica/members/member_rules.h"

namespace kv::remote {
namespace {

std::optional<double> finite_number_in(const std::string& text) {
  double number = 0;
  const char* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, number);
  return error == std::errc{} && end == last && std::isfinite(number) ? std::optional{number}
                                                                      : std::nullopt;
}

bool runs_on_member_disk(const ServerStatus& status) {
  return status.state == DiskMemberState::member;
}

bool claims_to_lead(const ServerStatus& status) {
  return metric_of(status, "plays_leader").value_or(0) != 0;
}

/// Among the probes for which `counts` is true, returns the first answer with the highest `rank`,
/// or null if there is none.
const ServerStatus* best_answer(const std::vector<Probe>& probes, const auto& counts,
                                const auto& rank) {
  const ServerStatus* best = nullptr;
  for (const Probe& probe : probes) {
    if (probe.status && counts(probe) && (best == nullptr || rank(*probe.status) > rank(*best))) {
      best = probe.status.get();
    }
  }
  return best;
}

/// Decides which cluster the operator means, from the addresses that the operator gave. An address
/// from a member list may belong to another cluster by now.
void identify_cluster(const std::vector<Probe>& probes, ClusterView& view) {
  const auto is_given = [](const Probe& probe) { return probe.is_given; };
  const ServerStatus* const first = best_answer(probes, is_given, [](const ServerStatus& status) {
    return std::pair{runs_on_member_disk(status), status.committed.cluster != 0};
  });
  if (first == nullptr) {
    return;
  }
  view.phase = first->phase;
  view.name = first->cluster;
  view.id = first->committed.cluster;
  for (const Probe& probe : probes) {
    if (view.id == 0 && probe.status && runs_on_member_disk(*probe.status) &&
        !view.is_foreign(*probe.status)) {
      view.id = probe.status->committed.cluster;
    }
  }
  view.is_given = std::ranges::any_of(probes, [&view](const Probe& probe) {
    return probe.is_given && probe.status && !view.is_foreign(*probe.status) &&
           (view.id != 0 ? probe.status->committed.cluster == view.id
                         : runs_on_member_disk(*probe.status));
  });
}

/// Returns the status with the newest member list. Replicas that run on a member's data directory
/// are preferred, because a replica on an empty disk does not list its own node. The cluster must
/// be known.
const ServerStatus& list_source(const std::vector<Probe>& probes, const ClusterView& view) {
  const ServerStatus* const source = best_answer(
      probes, [&view](const Probe& probe) { return !view.is_foreign(*probe.status); },
      [](const ServerStatus& status) {
        return std::tuple{runs_on_member_disk(status), status.committed.version,
                          status.state != DiskMemberState::waiting, claims_to_lead(status)};
      });
  check(source != nullptr);
  return *source;
}

std::vector<std::string> addresses_of_member(const MemberView& member, const ServerStatus& source) {
  std::vector<std::string> addresses;
  if (!member.address.empty()) {
    addresses.push_back(member.address);
  }
  for (const ServerStatus::Peer& peer : source.peers) {
    if (peer.node == member.node) {
      addresses.push_back(peer.address);
    }
  }
  return addresses;
}

/// Two processes can answer as one node, on its old and on its new disk. This function then picks
/// the process whose disk ID is in the member list.
Probe probe_of_member(MemberView member, const std::vector<Probe>& probes, const ClusterView& view,
                      const ServerStatus& source) {
  for (const Probe& probe : probes) {
    if (!member.answers() && probe.status && probe.status->node == member.node &&
        !view.is_foreign(*probe.status)) {
      member.probe = probe;
    }
  }
  if (member.probe.status) {
    return member.probe;
  }
  const std::vector<std::string> addresses = addresses_of_member(member, source);
  for (const std::string& address : addresses) {
    const auto probe = std::ranges::find(probes, address, &Probe::address);
    if (probe == probes.end()) {
      continue;
    }
    if (!probe->status) {
      return *probe;
    }
    return {.address = address,
            .why_silent = "that is " + node_text(probe->status->node) +
                          (view.is_foreign(*probe->status) ? " of another cluster" : "")};
  }
  return {.why_silent =
              addresses.empty()
                  ? "the member list has no address for this node: add its address to --servers"
                  : "its process is not running in this local cluster, or is paused"};
}

void list_members(const std::vector<Probe>& probes, const ServerStatus& source, ClusterView& view) {
  for (const Member& listed : source.members.members) {
    const DiskOfMember* const committed = source.committed.find(listed.node);
    const std::string connected = fmt::format("peer_connected{{peer=\"{}\"}}", listed.node.value);
    MemberView member{.node = listed.node,
                      .address = listed.address,
                      .state = listed.state,
                      .is_member = committed != nullptr || listed.state == MemberState::voter ||
                                   listed.state == MemberState::learner,
                      .listed_disk = committed == nullptr ? 0 : committed->disk,
                      .is_connected = metric_of(source, connected).value_or(0) != 0};
    member.probe = probe_of_member(member, probes, view, source);
    view.members.push_back(std::move(member));
  }
  std::ranges::sort(view.members, {}, &MemberView::node);
}

/// Returns the leader with the highest term or round, because a leader that is cut off may not know
/// yet that it has a successor.
NodeId leader_among(const ClusterView& view, const ServerStatus& source) {
  NodeId leader;
  double latest = -1;
  for (const MemberView& member : view.members) {
    if (member.answers() && claims_to_lead(*member.probe.status)) {
      const ServerStatus& status = *member.probe.status;
      const double term = std::max(metric_of(status, "raft_term").value_or(0),
                                   metric_of(status, "paxos_round").value_or(0));
      if (term > latest) {
        leader = member.node;
        latest = term;
      }
    }
  }
  const MemberView* const named = view.find(source.members.leader);
  const bool is_out_of_reach = named != nullptr && !named->probe.status && named->is_connected;
  return leader == NodeId{} && is_out_of_reach ? named->node : leader;
}

/// Computes each member's skew from the median clock. With an even number of clocks, the caller's
/// own clock breaks the tie. A pause or a slow link delays an answer, which then shows too early a
/// time. So each clock is known only within a range.
void compare_clocks(ClusterView& view) {
  std::vector<std::int64_t> earliest;
  std::vector<std::int64_t> latest;
  for (const MemberView& member : view.members) {
    if (member.probe.status) {
      earliest.push_back(member.probe.clock_ahead_ms);
      latest.push_back(member.probe.clock_ahead_ms + member.probe.took_ms);
    }
  }
  if (earliest.size() % 2 == 0) {
    earliest.push_back(0);
    latest.push_back(0);
  }
  std::ranges::sort(earliest);
  std::ranges::sort(latest);
  const std::size_t middle = earliest.size() / 2;
  for (MemberView& member : view.members) {
    const Probe& probe = member.probe;
    member.clock_skew_ms =
        std::clamp<std::int64_t>(0, probe.clock_ahead_ms - latest[middle],
                                 probe.clock_ahead_ms + probe.took_ms - earliest[middle]);
  }
}

}  // namespace

bool MemberView::is_refused() const {
  return probe.status && (probe.status->state == DiskMemberState::waiting ||
                          (listed_disk != 0 && probe.status->disk != listed_disk));
}

std::string MemberView::why_missing() const {
  if (is_refused()) {
    return node_text(node) + " runs on a disk that is not in the member list";
  }
  return fmt::format("{} does not answer{}{}: {}", node_text(node),
                     probe.address.empty() ? "" : " at ", probe.address, probe.why_silent);
}

const MemberView* ClusterView::find(NodeId node) const {
  const auto found = std::ranges::find(members, node, &MemberView::node);
  return found == members.end() ? nullptr : &*found;
}

bool ClusterView::is_member(NodeId node) const {
  const MemberView* const member = find(node);
  return member != nullptr && member->is_member;
}

bool ClusterView::is_foreign(const ServerStatus& status) const {
  return status.phase != phase || status.cluster != name ||
         (id != 0 && status.committed.cluster != 0 && status.committed.cluster != id);
}

std::string_view ClusterView::role_of(const MemberView& member) const {
  if (!member.answers()) {
    return member.is_refused() ? "refused" : "silent";
  }
  if (!has_leaders()) {
    return "member";
  }
  return member.node == leader ? "leader" : "follower";
}

Result<> ClusterView::check_known() const {
  if (is_known()) {
    return {};
  }
  const std::vector<std::string> reasons = transformed(
      others, [](const Probe& probe) { return probe.address + ": " + probe.why_silent; });
  return Error{others.empty()
                   ? "no replica is running: start or resume a replica first"
                   : fmt::format("no replica gives its status. {}", joined(reasons, "; "))};
}

Result<> ClusterView::check_majority(NodeId without) const {
  std::size_t voters = 0;
  std::vector<std::uint32_t> missing;
  for (const MemberView& member : members) {
    if (member.votes() && member.node != without) {
      ++voters;
      if (!member.is_alive()) {
        missing.push_back(member.node.value);
      }
    }
  }
  if (missing.empty() || voters - missing.size() >= majority(voters)) {
    return {};
  }
  return Error{fmt::format("{} {} {} missing, and a majority is {} of {}",
                           missing.size() == 1 ? "node" : "nodes", joined(missing, ", "),
                           missing.size() == 1 ? "is" : "are", majority(voters), voters)};
}

Result<> ClusterView::check_one_cluster() const {
  const std::vector<std::string> replicas = transformed(foreign, [](const Probe& probe) {
    return node_text(probe.status->node) + " at " + probe.address;
  });
  if (replicas.empty()) {
    return {};
  }
  return Error{fmt::format(
      "more than one cluster answers: {} {} the data of another cluster. Stop the replicas of the "
      "wrong cluster, or correct --servers",
      joined(replicas, " and "), replicas.size() == 1 ? "has" : "have")};
}

Result<> ClusterView::check_founders() const {
  const auto is_founding = [](const MemberView& member) {
    return member.answers() && member.probe.status->state == DiskMemberState::founding;
  };
  const auto refused = std::ranges::find_if(
      members, [](const MemberView& member) { return member.is_member && member.is_refused(); });
  if (has_leaders() || id != 0 || refused == members.end() ||
      std::ranges::none_of(members, is_founding)) {
    return {};
  }
  return Error{fmt::format(
      "the cluster can't begin, because {} does not run on a founder's first directory. If that "
      "node has never run as a founder, stop it, and prepare an empty directory for it with "
      "--found or the restore. Otherwise the founders must begin again: stop them, move all their "
      "directories away, and repeat --found or the restore at each",
      node_text(refused->node))};
}

Result<> ClusterView::check_writes() const {
  if (Result<> begins = check_founders(); !begins) {
    return begins;
  }
  if (Result<> enough = is_known() ? check_majority() : check_known(); !enough) {
    return enough;
  }
  if (lost_leader != NodeId{}) {  // the followers report good health until they time out
    return Error{node_text(lost_leader) + " was the leader, and is missing: wait for the election"};
  }
  Result<> result = Error{
      "every voting member is silent, or runs on a data directory that the cluster does not "
      "accept. Check that --servers reaches the members, and that each runs with its original "
      "--data"};
  for (const MemberView& member : members) {
    if (!has_leaders() && member.votes() && !member.is_alive()) {
      return Error{node_text(member.node) +
                   " is missing, and phase 3 needs all members: start that node, or remove it"};
    }
    if (result || !member.votes() || !member.answers()) {
      continue;
    }
    const std::string& why = member.probe.status->why_unhealthy;
    result = why.empty() ? Result<>{} : Error{node_text(member.node) + " says: " + why};
  }
  return result;
}

ClusterView view_of(const std::vector<Probe>& probes) {
  ClusterView view;
  identify_cluster(probes, view);
  if (view.is_known()) {
    const ServerStatus& source = list_source(probes, view);
    list_members(probes, source, view);
    view.leader = view.has_leaders() ? leader_among(view, source) : NodeId{};
    if (const MemberView* const named = view.find(source.members.leader);
        view.has_leaders() && view.leader == NodeId{} && named != nullptr && !named->is_alive()) {
      view.lost_leader = named->node;
    }
    view.feature_level = source.members.feature_level;
    compare_clocks(view);
  }
  for (const Probe& probe : probes) {
    const auto is_probe_of = [&](const MemberView& member) {
      const ServerStatus* const own = member.probe.status.get();
      return probe.status ? own != nullptr && own->node == probe.status->node &&
                                own->disk == probe.status->disk
                          : member.probe.address == probe.address;
    };
    if (probe.is_given && std::ranges::none_of(view.members, is_probe_of)) {
      view.others.push_back(probe);
    }
    if (probe.status && view.is_known() && view.is_foreign(*probe.status)) {
      view.foreign.push_back(probe);
    }
  }
  return view;
}

std::vector<std::string> addresses_to_ask(const std::vector<Probe>& probes) {
  const ClusterView view = view_of(probes);
  std::vector<std::string> addresses;
  for (const MemberView& member : view.members) {
    if (!member.answers()) {
      std::ranges::move(addresses_of_member(member, list_source(probes, view)),
                        std::back_inserter(addresses));
    }
  }
  return addresses;
}

std::optional<double> metric_of(const ServerStatus& status, std::string_view name) {
  const auto found = std::ranges::find(status.metrics, name, &ServerStatus::Metric::name);
  return found == status.metrics.end() ? std::nullopt : finite_number_in(found->value);
}

std::vector<DeadRole> dead_roles_of(const ServerStatus& status) {
  constexpr std::string_view before = "role_down{role=\"";
  constexpr std::string_view after = "\"}";
  std::vector<DeadRole> roles;
  for (const ServerStatus::Metric& metric : status.metrics) {
    std::string_view name = metric.name;
    const double down = finite_number_in(metric.value).value_or(0);
    if (down != 0 && name.starts_with(before) && name.substr(before.size()).ends_with(after)) {
      name = name.substr(before.size(), name.size() - before.size() - after.size());
      roles.push_back({.name = printable(name),
                       .is_killed = down == static_cast<double>(server::RoleDown::by_operator)});
    }
  }
  return roles;
}

double metric_sum_of(const ServerStatus& status, std::string_view name) {
  double sum = 0;
  for (const ServerStatus::Metric& metric : status.metrics) {
    if (std::string_view{metric.name}.substr(0, metric.name.find('{')) == name) {
      sum += finite_number_in(metric.value).value_or(0);
    }
  }
  return sum;
}

std::string printable(std::string_view text) {
  return escaped(cut_utf8(text, server_text_bytes_max));
}

ServerStatus printable(ServerStatus status) {
  for (std::string* const text :
       {&status.version, &status.cluster, &status.why_unhealthy, &status.address}) {
    *text = printable(*text);
  }
  for (Member& member : status.members.members) {
    member.address = printable(member.address);
  }
  for (ServerStatus::Peer& peer : status.peers) {
    peer.address = printable(peer.address);
  }
  return status;
}

std::string size_text(double bytes) {
  constexpr std::string_view units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
  std::size_t unit = 0;
  for (; bytes >= 1024 && unit + 1 < std::size(units); ++unit) {
    bytes /= 1024;
  }
  return fmt::format("{:.{}f}{}", bytes, unit == 0 ? 0 : 1, units[unit]);
}

bool is_replica(const rpc::MethodList& list) {
  return std::ranges::contains(list.methods, server::server_status.id, &rpc::MethodList::Line::id);
}

}  // namespace kv::remote
