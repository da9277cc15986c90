// The connections between simulated replicas. Each process has an address, flags, and the real
// PeerTable, which decides which peers the process dials and accepts messages from.
//
// This class drives the PeerTable as server/replica/peers/peer_link.cc and peer_intake.cc do in a
// server, with the same intervals. A hello or a poll takes no time, and only needs an open path.
// Messages travel through the Network, and arrive only if the table then accepts their connection.
//
// The network also has strangers, which are machines that dial the cluster without being members. A
// stranger is a replaced machine that boots again, or a member of a second cluster. A stranger has
// a PeerTable and a handshake, but no replica.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/replica/members/members.h"
#include "common/replica/members/peer_table.h"
#include "common/sim/world.h"

namespace kv::sim {

class Connections {
 public:
  using Connection = PeerTable::Connection;

  struct Callbacks {
    std::function<bool(NodeId)> is_paused;
    /// Delivers a handshake to the replica of `to`, as a message.
    std::function<void(NodeId to, NodeId from, const Handshake&)> send_handshake;
  };

  /// `world` must outlive this object.
  Connections(World& world, std::uint32_t nodes, Callbacks callbacks);

  /// Handles EventKind::connect: dials, polls, and notices lost links.
  void handle(const Event& event);

  // A node's process calls the following functions.

  void open(NodeId node);
  void close(NodeId node);
  void meet(NodeId node, const MemberList& members);
  /// Returns the connection that carries the message. Returns nothing if the message is dropped, or
  /// goes to a machine outside the cluster.
  std::optional<Connection> route(NodeId from, const Send& send) const;
  /// Whether a message that has arrived reaches the replica.
  bool admits(NodeId to, NodeId from, Connection connection, ByteView message);

  // The operator calls the following functions.

  const std::string& address_of(NodeId node) const { return machines_.at(node.value - 1).address; }
  /// Returns a wrong address for the node: its former address, a stranger's, another node's, or one
  /// where nothing runs.
  std::string wrong_address_of(NodeId node);
  /// Sets --peers for the node's next start. A peer that is already in the flags keeps the address
  /// that was first written there.
  void write_flags(NodeId node, const std::vector<NodeId>& peers);
  /// Clears the node's --peers, so that the next write_flags() uses the peers' current addresses.
  void forget_flags(NodeId node) { machines_.at(node.value - 1).flags.clear(); }
  /// Moves the node, which must be down, to another address. The old machine may boot again.
  void replace_machine(NodeId node);
  /// Sets where the data directory for the node's next start comes from. `is_founder` is true for
  /// one of a new cluster's first members, and false for a node that joins later. `restored_from`
  /// names the backup that the directory was restored from, or is empty.
  void set_descent(NodeId node, bool is_founder, std::string restored_from);
  /// Returns why the last attempt of `from` to connect to `to` failed. The text is empty if `from`
  /// is connected, or down.
  std::string why_unreached(NodeId from, NodeId to) const;

 private:
  using Dials = std::map<NodeId, std::vector<std::string>>;

  struct Dial {  // a link, or the attempts to open one
    std::vector<std::string> addresses;
    std::size_t attempts = 0;
    Connection connection = 0;  // 0 while the link is down
    Instant due{};
    Instant answered{};
    std::string last_failure;  // the last reason for a failure that was logged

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
    std::map<Connection, std::string> callers;  // the address of each peer that has called
  };
  struct Machine {
    NodeId node;
    std::string address;
    PeerTable::Addresses flags;
    MemberList members;  // the member list of the machine's last process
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
  Result<> shake_hands(Process& caller, Process& callee, Dial& link);
  void poll(Process& caller, NodeId node, Dial& link);
  void drop_link(Process& caller, NodeId node, Dial& link, const std::string& why);
  void send_handshake(const Process& to, const Process& from);
  PeerTable::Verdict say_hello(const Process& caller, Process& callee, Connection connection);
  void check_polled(const Process& caller, const Process& callee, Connection connection);

  World& world_;
  const Callbacks callbacks_;
  Random random_;
  std::vector<Machine> machines_;    // one for each node
  std::vector<Machine> strangers_;   // machines from outside the cluster that have not booted yet
  std::vector<std::string> unused_;  // addresses that no node has
  std::map<std::string, Process> running_;
  Connection last_connection_ = 0;
};

}  // namespace kv::sim
