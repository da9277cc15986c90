// The connections between simulated replicas. Each process has an address, flags and the real
// PeerTable, which decides whom it dials and hears.
//
// It is to the table what replica_server/peers/peer_link.cc and peer_intake.cc are in a server,
// with their times. A hello or a poll takes no time, and only needs an open path. Messages travel
// through the Network, and arrive only if the table then accepts their connection.
//
// Strangers are on the network too: a replaced machine that boots again, and a member of a second
// cluster. They have a table and an introduction, but no replica.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/replica/members/members.h"
#include "common/replica/members/peer_table.h"
#include "common/sim/world.h"

namespace kv::sim {

class Connections {
 public:
  using Connection = PeerTable::Connection;

  struct Callbacks {
    std::function<bool(NodeId)> is_paused;
    /// The replica of `to` gets this as a message.
    std::function<void(NodeId to, NodeId from, const Introduction&)> introduce;
  };

  /// `world` must outlive it.
  Connections(World& world, std::uint32_t nodes, Callbacks callbacks);

  /// EventKind::connect: dials, polls, and notices lost links.
  void handle(const Event& event);

  // For a node's process.

  void open(NodeId node);
  void close(NodeId node);
  void meet(NodeId node, const MemberList& members);
  /// Nothing: the message is dropped, or goes to a stranger.
  std::optional<Connection> route(NodeId from, const Send& send) const;
  /// Whether a message that has arrived reaches the replica.
  bool admits(NodeId to, NodeId from, Connection connection, ByteView message);

  // For the operator.

  const std::string& address_of(NodeId node) const { return machines_.at(node.value - 1).address; }
  /// An address that the node had, a stranger's, another node's, or one where nothing runs.
  std::string wrong_address_of(NodeId node);
  /// The --peers of its next start. Their addresses stay as they were first written …
  void write_flags(NodeId node, const std::vector<NodeId>& peers);
  /// … unless this comes in between.
  void forget_flags(NodeId node) { machines_.at(node.value - 1).flags.clear(); }
  /// The node, which is down, moves to another address. The old machine may boot again.
  void replace_machine(NodeId node);
  /// How the directory of its next start began: see descent.h.
  void set_descent(NodeId node, bool is_founder, std::string restored_from);
  /// Why the last attempt of `from` to connect has failed. Empty if it is connected, or down.
  std::string why_unreached(NodeId from, NodeId to) const;

 private:
  using Dials = std::map<NodeId, std::vector<std::string>>;

  struct Dial {  // a link, or the attempts to open one
    std::vector<std::string> addresses;
    std::size_t attempts = 0;
    Connection connection = 0;  // 0: it is down
    Instant due{};
    Instant answered{};
    std::string told;  // the last reason in the log

    const std::string& address() const { return addresses.at(attempts % addresses.size()); }
  };
  struct Descent {
    bool is_founder = false;
    std::string restored_from;
  };
  struct Process {
    NodeId node;
    std::string address;
    Descent descent;
    bool is_stranger = false;
    PeerTable table;
    std::map<NodeId, Dial> dials;
    std::map<Connection, std::string> callers;  // their addresses
  };
  struct Machine {
    NodeId node;
    std::string address;
    PeerTable::Addresses flags;
    MemberList members;  // of its last process
    Descent descent;
  };

  Process& boot(const Machine& machine, bool is_stranger);
  void boot_strangers();
  void look_soon();
  Machine draw_second_cluster();
  Process* process_at(const std::string& address);
  bool has_path(const Process& one, const Process& other) const;
  void update_dials(Process& process);
  void dial(Process& caller, NodeId node, Dial& link);
  std::string greet(Process& caller, Process& callee, Dial& link);
  void poll(Process& caller, NodeId node, Dial& link);
  void lose(Process& caller, NodeId node, Dial& link, const std::string& why);
  void introduce(const Process& to, const Process& from);
  PeerTable::Verdict say_hello(const Process& caller, Process& callee, Connection connection);
  void check_polled(const Process& caller, const Process& callee, Connection connection);

  World& world_;
  const Callbacks callbacks_;
  Random random_;
  std::vector<Machine> machines_;    // of the nodes
  std::vector<Machine> strangers_;   // that have not booted yet
  std::vector<std::string> unused_;  // addresses that no node has
  std::map<std::string, Process> running_;
  Connection last_connection_ = 0;
};

}  // namespace kv::sim
