#include "common/replica/members/peer_table.h"

#include <algorithm>
#include <utility>

#include "common/replica/members/descent.h"

namespace kv {
namespace {

constexpr const char* joins_another_cluster = "another cluster has begun to add the new replica";
constexpr const char* of_another_founding = "they belong to different clusters";
constexpr const char* of_another_restore =
    "the two replicas are of different restores: one founder was restored twice";
constexpr const char* no_peer = words_of(FailureReason::no_peer);
constexpr const char* not_the_listed_disk = "the member list has a different disk ID for that node";
constexpr const char* not_the_invited_disk =
    "that node is being added to the cluster at a different address";
constexpr const char* no_hello = "the connection has no accepted hello";

std::string address_in(const PeerTable::Addresses& addresses, NodeId node) {
  const auto found = addresses.find(node);
  return found == addresses.end() ? std::string{} : found->second;
}

}  // namespace

// --- the cluster and its list --------------------------------------------------------------------

void PeerTable::meet(const MemberList& members) {
  const auto addresses = [this](const std::vector<Member>& some) {
    Addresses all;
    for (const Member& member : some) {
      all[member.node] = member.address;
    }
    all.erase(self_);
    return all;
  };
  members_ = addresses(members.members);
  invited_ = addresses(members.invited);
  const auto own = std::ranges::find(members.members, self_, &Member::node);
  listed_at_ = own == members.members.end() ? std::string{} : own->address;
  own_ = members.handshake;
  learn(own_.list);
}

/// Returns the ID of this replica's cluster, or 0 if it is not known.
std::uint64_t PeerTable::cluster() const {
  return own_.list.cluster != 0 ? own_.list.cluster : joins_.value_or(0);
}

bool PeerTable::awaits_invitation() const {
  if (own_.disk == 0 || own_.state != DiskMemberState::waiting || cluster() != 0) {
    return false;
  }
  // A cluster that has no ID yet may begin to add this replica. But without an ID, this replica
  // can't tell that cluster from others. So as soon as a process with a cluster ID is connected,
  // the replica waits to be invited again.
  const auto has_id = [](const Process& process) { return process.handshake.list.cluster != 0; };
  return !joins_ ||
         std::ranges::any_of(links_, [&](const auto& each) { return has_id(each.second); }) ||
         std::ranges::any_of(callers_,
                             [&](const auto& each) { return has_id(each.second.process); });
}

/// Assigns this replica's disk to a cluster, if the disk waits to be added. The first cluster wins,
/// because some of its data may be on this disk already.
void PeerTable::join(std::uint64_t cluster) {
  if (own_.state == DiskMemberState::waiting && this->cluster() == 0) {
    joins_ = cluster;
  }
}

/// Adopts `list` if it is newer. Handshakes carry only committed lists, so a list from any
/// process of the cluster can be trusted.
void PeerTable::learn(const DisksOfCluster& list) {
  if (list.cluster == 0) {
    return;
  }
  if (const DiskOfMember* const own = list.find(self_); own != nullptr && own->disk == own_.disk) {
    join(list.cluster);
  }
  if (list.cluster == cluster() &&
      (newest_.cluster != list.cluster || list.version > newest_.version)) {
    newest_ = list;
  }
}

/// Returns the node's disk ID in the newest member list. Returns 0 if the list lacks the node or
/// its disk ID.
std::uint64_t PeerTable::listed_disk(NodeId node) const {
  const DiskOfMember* const member = newest_.cluster == cluster() ? newest_.find(node) : nullptr;
  return member == nullptr ? 0 : member->disk;
}

bool PeerTable::is_listed(const Process& process) const {
  const Handshake& its = process.handshake;
  return its.disk != 0 && its.disk == listed_disk(process.node) &&
         (its.list.cluster == 0 || its.list.cluster == cluster());
}

/// True if this replica has no member list yet, and the process's disk ID differs from the first
/// one that this replica recorded for that node.
bool PeerTable::has_met_another_disk(const Process& process) const {
  const DiskOfMember* const met = own_.list.find(process.node);
  return own_.list.cluster == 0 && met != nullptr && met->disk != 0 &&
         met->disk != process.handshake.disk;
}

// --- refusals ------------------------------------------------------------------------------------

std::optional<std::string_view> PeerTable::refusal_of_cluster(const Process& process) const {
  if (own_.list.cluster == 0 && cluster() != 0 && process.handshake.list.cluster != cluster() &&
      !is_listed(process)) {
    return joins_another_cluster;
  }
  const Handshake& its = process.handshake;
  if (is_restored_ && has_met_other_disks(self_, own_, process.node, its)) {
    return of_another_restore;
  }
  if (its.list.cluster == 0 && own_.state != DiskMemberState::waiting &&
      its.state == DiskMemberState::member && has_met_another_disk(process)) {
    return of_another_founding;
  }
  return refusal_between(process.node, its, self_, own_);
}

bool PeerTable::reaches_listed_disk(NodeId node) const {
  const auto link = links_.find(node);
  return (link != links_.end() && is_listed(link->second)) ||
         std::ranges::any_of(callers_, [&](const auto& each) {
           const Caller& caller = each.second;
           return caller.returns && caller.process.node == node && is_listed(caller.process);
         });
}

std::optional<std::string_view> PeerTable::refusal_of_link(const Process& callee) const {
  if (const auto why = refusal_of_cluster(callee); why || is_listed(callee)) {
    return why;
  }
  if (invited_.contains(callee.node)) {
    return invites(callee.node, callee.address) ? std::nullopt
                                                : std::optional{not_the_invited_disk};
  }
  // This process's disk ID is not in the member list. If the node has more addresses, refuse the
  // process, so that the link tries the next address: the real member may be there.
  const bool tries_next = listed_disk(callee.node) != 0 && addresses_of(callee.node).size() > 1;
  return tries_next || reaches_listed_disk(callee.node) ? std::optional{not_the_listed_disk}
                                                        : std::nullopt;
}

std::optional<std::string_view> PeerTable::refusal_of_caller(const Process& caller) const {
  if (const auto why = refusal_of_cluster(caller); why || is_listed(caller)) {
    return why;
  }
  const Handshake& its = caller.handshake;
  if (invited_.contains(caller.node) && uses_link(caller.node) &&
      links_.at(caller.node).handshake.disk == its.disk) {
    return std::nullopt;
  }
  if (!address_in(invited_, caller.node).empty()) {
    return not_the_invited_disk;
  }
  if (reaches_listed_disk(caller.node)) {
    return not_the_listed_disk;
  }
  // Accept any member of this cluster, even if this replica's member list lacks it. The members may
  // have changed without this replica's knowledge.
  const bool is_guest =
      cluster() != 0 && its.list.cluster == cluster() && its.state != DiskMemberState::waiting;
  const bool is_waiting = own_.disk != 0 && own_.state == DiskMemberState::waiting;
  return members_.contains(caller.node) || is_guest || is_waiting ? std::nullopt
                                                                  : std::optional{no_peer};
}

/// Decides whether the replica still gets the handshake of a refused process. The
/// handshake is useful if it brings a newer member list, or shows that this replica must not
/// vote. But it is withheld while that node is being added, because the replica could mistake the
/// refused process for the new member.
PeerTable::Verdict PeerTable::verdict(const Process& process,
                                      std::optional<std::string_view> refusal) const {
  if (!refusal) {
    return {};
  }
  const FailureReason reason = refusal == no_peer ? FailureReason::no_peer : FailureReason::other;
  if (refusal == joins_another_cluster || refusal == of_another_restore ||
      invited_.contains(process.node)) {
    return {.refusal = refusal, .delivers_handshake = false, .reason = reason};
  }
  const DisksOfCluster& list = process.handshake.list;
  const bool is_newer = list.cluster != 0 && list.version > own_.list.version;
  return {refusal, is_newer || refusal_of_cluster(process), reason};
}

// --- callers -------------------------------------------------------------------------------------

PeerTable::Verdict PeerTable::on_hello(Instant now, Connection connection, NodeId node,
                                       const Handshake& handshake, const std::string& address) {
  callers_.erase(connection);
  learn(handshake.list);
  const Process caller{.node = node, .handshake = handshake, .address = address};
  if (const auto why = refusal_of_caller(caller)) {
    return verdict(caller, why);
  }
  if (callers_.size() >= callers_max) {
    callers_.erase(
        std::ranges::min_element(callers_, {}, [](const auto& each) { return each.second.heard; }));
  }
  callers_[connection] = {.process = caller, .heard = now};
  store_address(connection, caller);
  return {};
}

std::optional<std::string_view> PeerTable::on_poll(Instant now, Connection connection,
                                                   const Handshake& handshake, bool invites) {
  const auto found = callers_.find(connection);
  if (found == callers_.end()) {
    return no_hello;
  }
  Caller& caller = found->second;
  caller.process.handshake = handshake;
  caller.heard = now;
  if (invites) {
    join(handshake.list.cluster);
  }
  learn(handshake.list);
  if (const auto why = refusal_of_caller(caller.process)) {
    callers_.erase(found);
    return why;
  }
  caller.returns = needs_return_path(caller.process);
  store_address(connection, caller.process);
  return std::nullopt;
}

void PeerTable::on_bytes(Instant now, Connection connection) {
  if (const auto caller = callers_.find(connection); caller != callers_.end()) {
    caller->second.heard = now;
  }
}

void PeerTable::tick(Instant now) {
  for (auto& [connection, caller] : callers_) {
    caller.returns = caller.returns && now - caller.heard < return_path_timeout;
  }
}

bool PeerTable::hears(Connection connection, NodeId node) const {
  const auto caller = callers_.find(connection);
  return caller != callers_.end() && caller->second.process.node == node &&
         !refusal_of_caller(caller->second.process);
}

// --- where messages go ---------------------------------------------------------------------------

PeerTable::Verdict PeerTable::on_welcome(NodeId node, const std::string& address,
                                         const Handshake& handshake) {
  links_.erase(node);
  learn(handshake.list);
  const Process callee{.node = node, .handshake = handshake, .address = address};
  const auto why = refusal_of_link(callee);
  if (!why) {
    links_[node] = callee;
    for (auto& [connection, caller] : callers_) {
      caller.returns = caller.returns && needs_return_path(caller.process);
    }
  }
  return verdict(callee, why);
}

void PeerTable::on_link_lost(NodeId node) {
  if (const auto link = links_.extract(node)) {
    lost_[node] = {.address = link.mapped().address};
  }
}

bool PeerTable::on_refused(NodeId node, const std::string& address) {
  const auto lost = lost_.find(node);
  if (lost == lost_.end() || lost->second.address != address ||
      lost->second.refusals_told == refusals_told_max || return_path(node)) {
    return false;
  }
  ++lost->second.refusals_told;
  return true;
}

bool PeerTable::uses_link(NodeId node) const {
  const auto link = links_.find(node);
  return link != links_.end() && !refusal_of_link(link->second);
}

bool PeerTable::needs_return_path(const Process& caller) const {
  const Handshake& its = caller.handshake;
  if (its.disk != 0 && its.state == DiskMemberState::founding && !has_met_another_disk(caller)) {
    return false;
  }
  return !uses_link(caller.node) || (is_listed(caller) && !is_listed(links_.at(caller.node)) &&
                                     !invited_.contains(caller.node));
}

std::optional<PeerTable::Connection> PeerTable::return_path(NodeId node) const {
  // Choose the newest connection, because older connections are usually dead.
  std::optional<Connection> latest;
  for (const auto& [connection, caller] : callers_) {
    if (caller.returns && hears(connection, node) && needs_return_path(caller.process)) {
      latest = connection;
    }
  }
  return latest;
}

bool PeerTable::is_return_path(Connection connection) const {
  const auto caller = callers_.find(connection);
  return caller != callers_.end() && caller->second.returns &&
         return_path(caller->second.process.node) == connection;
}

Instant PeerTable::polled_at(NodeId node) const {
  const std::optional<Connection> path = return_path(node);
  return path ? callers_.at(*path).heard : Instant{};
}

bool PeerTable::uses_only_links() const {
  return !awaits_invitation() &&
         std::ranges::none_of(callers_, [](const auto& each) { return each.second.returns; }) &&
         std::ranges::all_of(links_, [this](const auto& each) { return uses_link(each.first); });
}

// --- addresses -----------------------------------------------------------------------------------

/// Stores the address that a caller announces, if the member list names the caller's disk. Two
/// processes have the same disk ID if one runs on a copy of the other's directory. The address from
/// the later connection wins. Otherwise each poll of the two processes would change the address.
void PeerTable::store_address(Connection connection, const Process& caller) {
  if (!is_listed(caller) || caller.address.empty()) {
    return;
  }
  StoredAddress& stored = stored_[caller.node];
  const auto earlier = callers_.find(stored.connection);
  if (connection >= stored.connection || earlier == callers_.end() ||
      !is_listed(earlier->second.process)) {
    stored = {.disk = caller.handshake.disk, .connection = connection, .address = caller.address};
  }
}

std::vector<std::string> PeerTable::addresses_of(NodeId node) const {
  for (const Addresses* const alone : {&routes_, &invited_}) {
    if (const std::string address = address_in(*alone, node); !address.empty()) {
      return {address};
    }
  }
  std::vector<std::string> addresses;
  const auto add = [&addresses](const std::string& address) {
    if (!address.empty() && !std::ranges::contains(addresses, address)) {
      addresses.push_back(address);
    }
  };
  const auto stored = stored_.find(node);
  if (stored != stored_.end() && stored->second.disk == listed_disk(node)) {
    add(stored->second.address);
  }
  // If this replica's address has changed, prefer --peers to the member list: all members may have
  // moved together, and another cluster may now use their old addresses.
  const std::string own_flag = address_in(flags_, self_);
  const bool has_moved = !own_flag.empty() && !listed_at_.empty() && own_flag != listed_at_;
  if (!has_moved || !flags_.contains(node)) {
    add(address_in(members_, node));
  }
  add(address_in(flags_, node));
  if (addresses.empty() && invited_.contains(node)) {
    // The operator gave no address, and no list or flag has one. So use the address that the new
    // node announced itself.
    for (const auto& [connection, caller] : callers_) {
      add(caller.process.node == node ? caller.process.address : std::string{});
    }
  }
  return addresses;
}

std::map<NodeId, std::vector<std::string>> PeerTable::dials() const {
  std::map<NodeId, std::vector<std::string>> dials;
  for (const auto& [node, address] : members_) {
    if (std::vector<std::string> addresses = addresses_of(node); !addresses.empty()) {
      dials[node] = std::move(addresses);
    }
  }
  return dials;
}

bool PeerTable::invites(NodeId node, const std::string& address) const {
  return invited_.contains(node) && std::ranges::contains(addresses_of(node), address);
}

}  // namespace kv
