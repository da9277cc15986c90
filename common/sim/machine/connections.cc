#include "common/sim/machine/connections.h"

#include <algorithm>
#include <utility>

#include "common/replica/members/descent.h"
#include "common/replica/members/handshake.h"
#include "common/wire/logfmt.h"

namespace kv::sim {
namespace {

constexpr Duration look_interval = std::chrono::milliseconds{10};
constexpr std::uint32_t repeats = 1;  // Event::item of the event that repeats at look_interval

constexpr Duration redial_max = std::chrono::milliseconds{150};
constexpr Duration connect_timeout = std::chrono::milliseconds{500};
constexpr Duration link_poll_interval = std::chrono::milliseconds{180};
constexpr Duration link_silence_max = std::chrono::seconds{2};

constexpr std::uint64_t second_cluster_id = 0x5ec0d;
constexpr double second_cluster_chance = 0.3;
constexpr double old_machine_boots_chance = 0.6;
// The chance, in each look_interval, that a machine from outside the cluster boots.
constexpr double stranger_boots_chance = 0.05;

std::string address_of_machine(const std::string& name, std::size_t number) {
  return name + std::to_string(number) + ":7111";
}

/// Whether `list` shows that the process with this handshake is not a member: the process belongs
/// to another cluster, or has been replaced.
bool excludes(const DisksOfCluster& list, const Handshake& its) {
  const bool is_listed = std::ranges::contains(list.members, its.disk, &DiskOfMember::disk);
  return list.cluster != 0 && !is_listed &&
         (list.cluster != its.list.cluster || list.version > its.list.version);
}

/// Whether the process with this table may send or receive the message. A joining node exchanges
/// only handshakes until a cluster invites it.
bool passes(const PeerTable& table, ByteView message) {
  return !table.awaits_invitation() || message.starts_with(wire::handshake_tag);
}

}  // namespace

Connections::Connections(World& world, std::uint32_t nodes, Callbacks callbacks)
    : world_(world),
      callbacks_(std::move(callbacks)),
      random_(world.random_for("connections", 0)),
      unused_{address_of_machine("nobody", 1)} {
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    machines_.push_back({.node = {node}, .address = address_of_machine("node", node)});
  }
  world_.after(look_interval, {.kind = EventKind::connect, .item = repeats});
  if (random_.chance(second_cluster_chance)) {
    strangers_.push_back(draw_second_cluster());
    unused_.push_back(strangers_.back().address);
  }
}

// --- machines ------------------------------------------------------------------------------------

void Connections::write_flags(NodeId node, const std::vector<NodeId>& peers) {
  PeerTable::Addresses& flags = machines_.at(node.value - 1).flags;
  PeerTable::Addresses written;
  for (const NodeId peer : peers) {
    written[peer] = flags.contains(peer) ? flags[peer] : address_of(peer);
  }
  flags = std::move(written);
}

void Connections::replace_machine(NodeId node) {
  Machine& machine = machines_.at(node.value - 1);
  if (machine.members.handshake.list.cluster != 0 && random_.chance(old_machine_boots_chance)) {
    strangers_.push_back(machine);
  }
  unused_.push_back(machine.address);
  machine = {.node = node, .address = address_of_machine("spare", unused_.size())};
}

void Connections::set_descent(NodeId node, bool is_founder, std::string restored_from) {
  machines_.at(node.value - 1).descent = {is_founder, std::move(restored_from)};
}

std::string Connections::why_unreached(NodeId from, NodeId to) const {
  const auto process = running_.find(address_of(from));
  const bool dials = process != running_.end() && process->second.dials.contains(to);
  return dials ? process->second.dials.at(to).last_failure : "";
}

std::string Connections::wrong_address_of(NodeId node) {
  const NodeId other{static_cast<std::uint32_t>(random_.between(1, machines_.size()))};
  return other != node && random_.chance(0.3) ? address_of(other)
                                              : unused_.at(random_.below(unused_.size()));
}

/// Draws a member of a second cluster. That cluster uses the same node numbers. Its --peers has
/// some of this cluster's addresses, as after a typing error, so the member dials our nodes.
Connections::Machine Connections::draw_second_cluster() {
  const NodeId self{static_cast<std::uint32_t>(random_.between(1, machines_.size()))};
  Machine stranger{.node = self, .address = address_of_machine("other", self.value)};
  Handshake& own = stranger.members.handshake;
  own.state = DiskMemberState::member;
  own.list = {.cluster = second_cluster_id, .version = random_.next() >> random_.below(64) | 1};
  for (const Machine& machine : machines_) {
    own.list.members.push_back({.node = machine.node, .disk = random_.next() | 1});
    stranger.members.members.push_back({.node = machine.node});
    stranger.flags[machine.node] =
        random_.chance(0.7) ? machine.address : address_of_machine("other", machine.node.value);
  }
  own.disk = own.list.members.at(self.value - 1).disk;
  return stranger;
}

/// Boots strangers: machines that are not members, but dial this cluster. A simulated stranger has
/// no replica, so it could not act as a member if the cluster accepted it. Therefore a stranger
/// boots only after some node has a member list that excludes the stranger.
void Connections::boot_strangers() {
  std::erase_if(strangers_, [this](const Machine& stranger) {
    const auto is_without_it = [&stranger](const Machine& machine) {
      return excludes(machine.members.handshake.list, stranger.members.handshake);
    };
    if (!std::ranges::any_of(machines_, is_without_it) || !random_.chance(stranger_boots_chance)) {
      return false;
    }
    world_.log_event({0}, Level::warn,
                     wire::LogFields{}
                         .add(wire::Event::stranger)
                         .add("on", stranger.node.value)
                         .add("at", stranger.address)
                         .text());
    Process& process = boot(stranger, true);
    process.table.meet(stranger.members);
    return true;
  });
}

Connections::Process& Connections::boot(const Machine& machine, bool is_stranger) {
  const auto [entry, is_new] =
      running_.try_emplace(machine.address, Process{.node = machine.node,
                                                    .address = machine.address,
                                                    .descent = machine.descent,
                                                    .is_stranger = is_stranger,
                                                    .table = PeerTable{machine.node, {}}});
  check(is_new);
  entry->second.table.know(machine.flags);
  if (!machine.descent.restored_from.empty()) {
    entry->second.table.set_restored();
  }
  return entry->second;
}

void Connections::open(NodeId node) {
  boot(machines_.at(node.value - 1), false);
  look_soon();
}

void Connections::close(NodeId node) {
  running_.erase(address_of(node));
  for (auto& [address, process] : running_) {
    const auto link = process.dials.find(node);
    if (link != process.dials.end() && link->second.connection != 0) {
      // Redial at once, because the kernel closes the connections of an ended process.
      link->second.due = {};
    }
  }
}

void Connections::meet(NodeId node, const MemberList& members) {
  machines_.at(node.value - 1).members = members;
  Process& process = running_.at(address_of(node));
  process.table.meet(members);
  for (const Member& invited : members.invited) {
    if (const auto link = process.dials.find(invited.node); link != process.dials.end()) {
      link->second.due = {};  // poll at once, because a poll carries the invitation
    }
  }
  look_soon();
}

// --- messages ------------------------------------------------------------------------------------

std::optional<Connections::Connection> Connections::route(NodeId from, const Send& send) const {
  const Process& sender = running_.at(address_of(from));
  if (!passes(sender.table, send.message)) {
    return std::nullopt;
  }
  const std::string& receiver = address_of(send.to);
  if (const std::optional<Connection> path = sender.table.return_path(send.to)) {
    return sender.callers.at(*path) == receiver ? path : std::nullopt;
  }
  if (!sender.table.uses_link(send.to)) {
    return std::nullopt;
  }
  const Dial& link = sender.dials.at(send.to);
  return link.address() == receiver ? std::optional{link.connection} : std::nullopt;
}

bool Connections::admits(NodeId to, NodeId from, Connection connection, ByteView message) {
  Process& receiver = running_.at(address_of(to));
  receiver.table.on_bytes(world_.now(), connection);
  const auto link = receiver.dials.find(from);
  const bool returns = link != receiver.dials.end() && link->second.connection == connection;
  return passes(receiver.table, message) &&
         (returns ? receiver.table.uses_link(from) : receiver.table.hears(connection, from));
}

// --- links ---------------------------------------------------------------------------------------

void Connections::look_soon() {
  world_.after(random_.between(std::chrono::microseconds{50}, std::chrono::milliseconds{1}),
               {.kind = EventKind::connect});
}

void Connections::handle(const Event& event) {
  if (event.item == repeats) {
    world_.after(look_interval, event);
    boot_strangers();
  }
  for (auto& [address, process] : running_) {
    if (!process.is_stranger && callbacks_.is_paused(process.node)) {
      continue;
    }
    process.table.tick(world_.now());
    update_dials(process);
    for (auto& [node, link] : process.dials) {
      if (world_.now() >= link.due && link.connection == 0) {
        dial(process, node, link);
      } else if (world_.now() >= link.due) {
        poll(process, node, link);
      }
    }
  }
}

void Connections::update_dials(Process& process) {
  auto wanted = process.table.dials();
  std::erase_if(process.dials, [&](const auto& each) {
    const auto addresses = wanted.find(each.first);
    const bool goes = addresses == wanted.end() || addresses->second != each.second.addresses;
    if (goes) {
      process.table.on_link_lost(each.first);
    }
    return goes;
  });
  for (auto& [node, addresses] : wanted) {
    process.dials.try_emplace(node, Dial{.addresses = std::move(addresses)});
  }
}

Connections::Process* Connections::process_at(const std::string& address) {
  const auto found = running_.find(address);
  return found == running_.end() ? nullptr : &found->second;
}

/// Whether the two processes can reach each other. The scenario's faults strike only the cluster's
/// own nodes, and never a machine from outside (`is_stranger`).
bool Connections::has_path(const Process& one, const Process& other) const {
  if (!other.is_stranger && callbacks_.is_paused(other.node)) {
    return false;
  }
  return one.is_stranger || other.is_stranger ||
         (world_.network.open({one.node, other.node}) &&
          world_.network.open({other.node, one.node}));
}

void Connections::dial(Process& caller, NodeId node, Dial& link) {
  Process* const callee = process_at(link.address());
  const bool is_silent = callee != nullptr && !has_path(caller, *callee);
  const auto try_to_connect = [&]() -> Result<> {
    if (callee == nullptr || is_silent) {
      return Error{"no process answers at the peer's address"};
    }
    if (callee->node != node) {
      return Error{"a different node answers at the peer's address"};
    }
    return shake_hands(caller, *callee, link);
  };
  const Result<> connected = try_to_connect();
  if (connected) {
    link.last_failure.clear();
    if (!caller.is_stranger) {
      world_.log_event(caller.node, Level::debug,
                       wire::LogFields{}
                           .add(wire::Event::peer_connected)
                           .add("peer", node.value)
                           .add("at", link.address())
                           .text());
    }
    // The caller may be adding this node to the cluster. The poll tells the node so, and the node
    // must know that before the caller's first message arrives.
    return poll(caller, node, link);
  }
  drop_link(caller, node, link, connected.error().message);
  ++link.attempts;
  link.due += is_silent ? connect_timeout : Duration{};
}

/// Performs the handshake: the caller sends a hello, and the callee answers with a welcome. Returns
/// the reason as an error if either side refuses.
Result<> Connections::shake_hands(Process& caller, Process& callee, Dial& link) {
  const auto descent_of = [](const Process& process) {
    return PeerDescent{process.node, process.descent.is_founder, process.descent.restored_from,
                       process.table.own()};
  };
  if (const Result<> same = check_same_backup(descent_of(caller), descent_of(callee)); !same) {
    return Error{"node " + std::to_string(caller.node.value) + same.error().message};
  }
  const Connection connection = ++last_connection_;
  const PeerTable::Verdict hello = say_hello(caller, callee, connection);
  if (hello.delivers_handshake) {
    send_handshake(callee, caller);
  }
  if (!hello.refusal) {
    callee.callers[connection] = caller.address;
  }
  const PeerTable::Verdict welcome =
      caller.table.on_welcome(callee.node, callee.address, callee.table.own());
  if (welcome.delivers_handshake) {
    send_handshake(caller, callee);
  }
  link.connection = connection;
  const auto refusal = hello.refusal ? hello.refusal : welcome.refusal;
  return refusal ? Error{std::string{*refusal}} : Result<>{};
}

void Connections::poll(Process& caller, NodeId node, Dial& link) {
  link.due = world_.now() + link_poll_interval;
  Process* const callee = process_at(link.address());
  if (callee != nullptr && !has_path(caller, *callee)) {
    if (world_.now() - link.answered >= link_silence_max) {
      drop_link(caller, node, link, "the peer has not answered for too long");
    }
    return;
  }
  if (callee == nullptr) {
    return drop_link(caller, node, link, "the peer has closed the connection");
  }
  link.answered = world_.now();
  auto why = callee->table.on_poll(world_.now(), link.connection, caller.table.own(),
                                   caller.table.invites(node, callee->address));
  if (!why) {
    why = caller.table.on_welcome(node, callee->address, callee->table.own()).refusal;
  }
  if (why) {
    return drop_link(caller, node, link, std::string{*why});
  }
  check_polled(caller, *callee, link.connection);
}

void Connections::drop_link(Process& caller, NodeId node, Dial& link, const std::string& why) {
  caller.table.on_link_lost(node);
  link.connection = 0;
  link.due = world_.now() + random_.between(Duration{}, redial_max);
  if (!caller.is_stranger && std::exchange(link.last_failure, why) != why) {
    world_.log_event(caller.node, Level::debug,
                     wire::LogFields{}
                         .add(wire::Event::peer_unreachable)
                         .add("peer", node.value)
                         .add("at", link.address())
                         .add("why", why)
                         .text());
  }
}

void Connections::send_handshake(const Process& to, const Process& from) {
  if (!to.is_stranger && from.table.own().disk != 0) {
    callbacks_.send_handshake(to.node, from.node, from.table.own());
  }
}

// --- invariants ----------------------------------------------------------------------------------

/// Delivers the caller's hello to the callee. A non-member must not be able to redirect the callee.
/// So the run fails if a hello from a non-member changes the addresses that the callee dials.
PeerTable::Verdict Connections::say_hello(const Process& caller, Process& callee,
                                          Connection connection) {
  const bool is_excluded = caller.is_stranger && !callee.is_stranger &&
                           excludes(callee.table.own().list, caller.table.own());
  const auto dials = [&] { return is_excluded ? callee.table.dials() : Dials{}; };
  const Dials before = dials();
  const PeerTable::Verdict verdict = callee.table.on_hello(world_.now(), connection, caller.node,
                                                           caller.table.own(), caller.address);
  if (dials() != before) {
    world_.fail("only_a_listed_disk_moves_an_address",
                "node " + std::to_string(callee.node.value) +
                    " changed the addresses that it dials after a hello from a non-member at " +
                    caller.address +
                    "; only the first message (hello) of a member's connection may change a peer's "
                    "address");
  }
  return verdict;
}

/// Called when the callee has accepted the caller's poll, so that the caller would now send
/// messages. The run fails if the callee accepts messages from another cluster, or from a member
/// that it has no connection to answer on.
void Connections::check_polled(const Process& caller, const Process& callee,
                               Connection connection) {
  if (callee.is_stranger || !admits(callee.node, caller.node, connection, {})) {
    return;
  }
  const Handshake& its = caller.table.own();
  const std::string what =
      "node " + std::to_string(callee.node.value) + " accepts messages from " + caller.address;
  if (its.list.cluster == second_cluster_id) {
    world_.fail("a_replica_hears_only_its_own_cluster",
                what + ", which belongs to another cluster");
  } else if (its.state == DiskMemberState::member && !callee.table.uses_link(caller.node) &&
             !callee.table.return_path(caller.node)) {
    world_.fail("a_replica_can_answer_whom_it_hears",
                what + ", but has no connection on which it could answer");
  }
}

}  // namespace kv::sim
