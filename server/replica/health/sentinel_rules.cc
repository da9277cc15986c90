#include "server/replica/health/sentinel_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/core/transformed.h"
#include "common/os/sockets/address.h"

namespace kv::server {
namespace {

std::string sentinel_id(NodeId node, std::uint64_t disk) {
  return fmt::format("{:016x}{:024x}", disk, node.value);
}

/// Returns the host in HOST:PORT, or an empty string if `address` is not valid.
std::string host_in(const std::string& address) {
  const auto endpoint = host::read_endpoint(address);
  return endpoint ? endpoint->host : "";
}

bool is_loopback_host(const std::string& name) {
  return name.starts_with("127.") || name == "::1" || name == "localhost";
}

/// Returns the address at which clients reach a peer's Redis port. The peer's machine is taken from
/// its RPC address, but not from a route, because a route may lead to a proxy.
RespAddress resp_address_of(const PeerResp& peer, const PeerContact& link,
                            const std::string& own_machine) {
  using enum RespAddress::Reach;
  if (!peer.report) {
    return {};
  }
  const RespReport& report = *peer.report;
  if (report.is_announced) {
    return {report.host, report.port};
  }
  const std::string machine =
      host_in(peer.rpc_address.empty() && !link.routed ? link.address : peer.rpc_address);
  if (is_loopback_host(report.host)) {
    const bool is_here = is_loopback_host(machine) || (!machine.empty() && machine == own_machine);
    return is_here ? RespAddress{report.host, report.port, this_machine} : RespAddress{};
  }
  const bool takes_only_ipv4 = report.host == "0.0.0.0";
  if (!takes_only_ipv4 && report.host != "::") {
    return {report.host, report.port};
  }
  if (is_loopback_host(machine)) {
    return {"127.0.0.1", report.port, same_host};
  }
  const bool is_ipv6 = machine.contains(':');
  return machine.empty() || (takes_only_ipv4 && is_ipv6) ? RespAddress{}
                                                         : RespAddress{machine, report.port};
}

/// Returns the ID of the cluster whose replicas this replica may name to clients. A replica with an
/// empty disk has no cluster ID yet, and an address in its --peers may belong to another cluster by
/// now. Such a replica uses the cluster ID of the peers whose member list names it. If no peer's
/// list names it, the replica uses the cluster ID of all peers. In both cases the peers must agree.
/// Returns 0 if they disagree, or if the cluster has no ID yet.
std::uint64_t cluster_to_name(const HealthSigns& signs) {
  if (const std::uint64_t own = signs.members.handshake.list.cluster; own != 0) {
    return own;
  }
  std::set<std::uint64_t> heard;
  std::set<std::uint64_t> listing;
  for (const auto& [node, peer] : signs.contacts.resps) {
    if (peer.cluster != 0) {
      (peer.lists_this_replica ? listing : heard).insert(peer.cluster);
    }
  }
  const std::set<std::uint64_t>& believed = listing.empty() ? heard : listing;
  return believed.size() == 1 ? *believed.begin() : 0;
}

/// Whether the voters outside `excluded` form a quorum by themselves.
bool may_serve_without(const std::set<NodeId>& excluded, const ReplicaSetup& setup,
                       const HealthSigns& signs) {
  std::set<NodeId> voters;
  for (const Member& member : signs.members.members) {
    if (member.state >= MemberState::voter) {
      voters.insert(member.node);
    }
  }
  if (voters.empty()) {  // an empty disk has no member list, so use the peers from its flags
    for (const PeerContact& link : signs.contacts.links) {
      voters.insert(link.node);
    }
  }
  const std::size_t all = voters.size();
  std::erase_if(voters, [&excluded](NodeId node) { return excluded.contains(node); });
  return setup.quorum == Quorum::all ? voters.size() == all : 2 * voters.size() > all;
}

/// Guesses which of the `silent` peers accept writes: the peers that did so at their last report.
/// If none did, the peers fell silent during an election or at their start. The guess is then every
/// peer that reported no lasting problem, such as a full disk.
std::set<NodeId> guesses_among(const std::set<NodeId>& silent, const PeerContacts& contacts) {
  std::set<NodeId> healthy;
  std::set<NodeId> untroubled;
  for (const NodeId node : silent) {
    const auto call = contacts.calls.find(node);
    if (contacts.resps.at(node).takes_writes) {
      healthy.insert(node);
    } else if (call == contacts.calls.end() || call->second.trouble == PeerTrouble::other) {
      untroubled.insert(node);
    }
  }
  return healthy.empty() ? untroubled : healthy;
}

std::map<NodeId, OtherReplica> other_replicas(const ReplicaSetup& setup, const HealthSigns& signs) {
  const std::uint64_t cluster = cluster_to_name(signs);
  const Handshake& own = signs.members.handshake;
  std::map<NodeId, OtherReplica> others;
  std::set<NodeId> silent;
  std::set<NodeId> accounted_for{setup.self};
  for (const PeerContact& link : signs.contacts.links) {
    const auto found = signs.contacts.resps.find(link.node);
    if (found == signs.contacts.resps.end() ||
        (found->second.cluster != cluster && found->second.cluster != 0)) {
      continue;
    }
    const PeerResp& peer = found->second;
    if (link.refused_at >= peer.at + stalled_after) {
      continue;  // another process has the peer's RPC address, and perhaps its Redis address
    }
    // A peer may have sent its report before the new cluster had an ID. So the peer also belongs to
    // this cluster if the member list has its disk ID.
    const DiskOfMember* const listed = own.list.find(link.node);
    const bool belongs =
        peer.cluster == cluster || (listed != nullptr && listed->disk == peer.disk);
    // Only a closed port proves that the peer has ended. Mere silence may be this replica's own
    // fault.
    const bool has_ended = !link.routed && link.port_closed_at >= peer.at + stalled_after;
    const bool answers = !has_ended && signs.now - peer.at < setup.silence_max;
    (answers || has_ended || !belongs ? accounted_for : silent).insert(link.node);
    others[link.node] = {.id = sentinel_id(link.node, peer.disk),
                         .address = resp_address_of(peer, link, host_in(own.address)),
                         .answers = answers,
                         .takes_writes = answers && belongs && peer.takes_writes};
  }
  if (may_serve_without(accounted_for, setup, signs)) {
    for (const NodeId node : guesses_among(silent, signs.contacts)) {
      others[node].takes_writes = true;
    }
  }
  return others;
}

/// Returns the replicas that have an address and accept writes, sorted by node. If `answer` is
/// true, the result has the replicas that answer. Otherwise the result has the silent replicas that
/// are guessed to accept writes. An empty element stands for `self`.
std::vector<std::optional<RespAddress>> successors_among(
    const std::map<NodeId, OtherReplica>& others, std::optional<NodeId> self, bool answer) {
  std::map<NodeId, std::optional<RespAddress>> by_node;
  if (self) {
    by_node.try_emplace(*self);
  }
  for (const auto& [node, other] : others) {
    if (other.takes_writes && other.answers == answer && other.address.port != 0) {
      by_node.emplace(node, other.address);
    }
  }
  return transformed(by_node, [](auto& each) { return std::move(each.second); });
}

}  // namespace

void SentinelRules::watch_new_replicas(const HealthSigns& signs, const Others& others) {
  if (!std::exchange(has_looked_, true)) {
    for (const PeerContact& link : signs.contacts.links) {
      watched_[link.node].delay = first_switch_delay;
    }
  }
  for (const auto& [node, other] : others) {
    const std::optional<RespReport>& report = signs.contacts.resps.at(node).report;
    if (report && report->port == 0) {
      watched_.erase(node);  // this peer has no Redis port
    } else if (Watched& watched = watched_[node]; other.address.port != 0) {
      watched.address = other.address;
    }
  }
}

SentinelRules::Verdict SentinelRules::look(const ReplicaSetup& setup, const HealthSigns& signs,
                                           bool takes_writes) {
  const Others others = other_replicas(setup, signs);
  Verdict verdict{.view = {.id = sentinel_id(setup.self, signs.members.handshake.disk)}};
  for (const auto& [node, other] : others) {
    verdict.view.others.push_back(other);
  }
  watch_new_replicas(signs, others);
  watched_.try_emplace(setup.self);
  const auto known =
      successors_among(others, takes_writes ? std::optional{setup.self} : std::nullopt, true);
  // After this process was paused, or a replica's loop was busy for long, peers seem silent
  // although they are not. Give them time to answer.
  const Instant judges_from =
      std::max(signs.history.awake_since, signs.contacts.any_stall_at) + setup.silence_max;
  for (auto& [node, watched] : watched_) {
    const auto other = others.find(node);
    const bool is_self = node == setup.self;
    if (is_self ? takes_writes
                : other != others.end() && other->second.answers && other->second.takes_writes) {
      watched = {.address = watched.address, .delay = switch_delay};
      continue;
    }
    const auto to =
        is_self && known.empty() ? successors_among(others, std::nullopt, false) : known;
    if (watched.delay == Duration{} || to.empty()) {
      watched.switch_at = never;
      continue;
    }
    const bool is_silent = other != others.end() && !other->second.answers;
    // The longer delay is meant for peers that may still be starting. A peer that has answered
    // before and is silent now has failed, so it gets the short delay.
    watched.switch_at =
        std::min(watched.switch_at, signs.now + (is_silent ? switch_delay : watched.delay));
    if (signs.now >= watched.switch_at && (!(is_self || is_silent) || signs.now >= judges_from)) {
      watched = {.address = watched.address, .is_down = true};
      last_from_ = is_self ? std::nullopt : std::optional{watched.address};
      verdict.switches.push_back({.from = last_from_, .to = to});
      repeat_at_ = signs.now + recent_max(setup);
    }
  }
  repeat_if_due(signs, known, verdict);
  return verdict;
}

/// Repeats the last switch if two or more replicas are down. A replica that is cut off may have
/// guessed the other failed replica as the successor. Clients follow the last message, so that
/// message must come from a replica that knows a working successor.
void SentinelRules::repeat_if_due(const HealthSigns& signs, const Successors& known,
                                  Verdict& verdict) {
  if (signs.now < repeat_at_) {
    return;
  }
  repeat_at_ = never;
  // Stop watching the members that have left the cluster.
  std::erase_if(watched_, [&signs](const auto& each) {
    return each.second.is_down &&
           !std::ranges::contains(signs.contacts.links, each.first, &PeerContact::node);
  });
  const auto down =
      std::ranges::count_if(watched_, [](const auto& each) { return each.second.is_down; });
  if (down >= 2 && !known.empty()) {
    verdict.switches.push_back({.from = last_from_, .to = known});
  }
}

}  // namespace kv::server
