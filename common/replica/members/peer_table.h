// Decides from which processes a replica accepts messages, and over which connection it sends its
// messages to each node.
//
// A node's number alone does not identify a process: a replaced machine may boot again, and every
// cluster has a node 1. So the table identifies a process by its cluster, node and disk. A disk is
// *listed* if the newest known member list of this cluster names it for its node. The rules:
//
// 1. Processes of another cluster are refused. Before its first member list, a replica may have
//    recorded the disk IDs of some nodes. A member with a different disk ID then counts as part of
//    another cluster. A restored founder also refuses each process that knows a different disk for
//    any node that the founder has recorded (descent.h).
// 2. Only a listed disk can change the address of its node. While the listed disk is reachable,
//    other disks that claim the same node are refused.
// 3. A replica that adds a node *invites* the process at the address that the operator gave.
//    Meanwhile the invited process gets the node's messages, and other unlisted disks are refused.
// 4. A waiting disk without a cluster exchanges only handshakes, until a cluster invites it or
//    lists it. From then on it belongs to that cluster.
// 5. Messages go over the connection that this replica opened to the node: its *link*. If the link
//    is down or leads to the wrong disk, they go back over a connection that the node opened: a
//    *return path*. A founder (one of the cluster's first members) gets no return path until it may
//    vote, so that a wrong address is noticed at the first start. The exception is a founder that
//    comes back with a new disk ID: it must be told that it may not vote.
//
// The class does no I/O and reads no clock. Equal addresses must have the same text.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/failure_reason.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/members.h"

namespace kv {

class PeerTable {
 public:
  /// Identifies a connection that another process, the *caller*, opened. Later connections have
  /// higher numbers.
  using Connection = std::uint64_t;
  using Addresses = std::map<NodeId, std::string>;

  /// The table holds at most this many callers. To make space for a new caller, the table forgets
  /// the caller that has been silent longest, which must then say hello again.
  static constexpr std::size_t callers_max = 256;
  /// A caller's connection stops carrying this replica's messages (as a return path) when the
  /// caller has been silent for this time.
  static constexpr Duration return_path_timeout = std::chrono::seconds{5};

  /// After a link is lost, the replica is told at most this many times that the peer's process has
  /// ended (see on_refused()). Once may not be enough: the replica can still read a last message
  /// from its dead leader afterwards, and would then follow that leader again.
  static constexpr int refusals_told_max = 3;

  struct Verdict {
    std::optional<std::string_view> refusal{};    // nothing if messages may pass
    bool delivers_handshake = true;               // whether the replica gets the handshake
    FailureReason reason = FailureReason::other;  // the code of `refusal`
  };

  /// `routes` are the addresses from --routes, which take precedence over all other addresses.
  PeerTable(NodeId self, Addresses routes) : self_(self), routes_(std::move(routes)) {}

  // This replica's own configuration and member list.

  /// Sets the addresses from --peers.
  void know(Addresses flags) { flags_ = std::move(flags); }
  /// Records that this replica's directory was made by `quintet restore`.
  void set_restored() { is_restored_ = true; }
  void meet(const MemberList& members);

  // Connections that other processes opened. The table forgets a connection that it refuses.

  /// Handles the first message on a connection. `address` is the address at which the caller says
  /// that it listens, and may be empty.
  Verdict on_hello(Instant now, Connection connection, NodeId node, const Handshake& handshake,
                   const std::string& address);
  /// Handles a poll, in which the caller repeats its handshake and offers its connection as a
  /// return path. Returns the reason for a refusal.
  std::optional<std::string_view> on_poll(Instant now, Connection connection,
                                          const Handshake& handshake, bool invites);
  /// Call it when messages, or parts of one, arrive. They count as a sign of life, because polls
  /// may wait behind a long message in either direction.
  void on_bytes(Instant now, Connection connection);
  /// Closes the return paths that have timed out.
  void tick(Instant now);

  // Links: the connections that this replica opened.

  /// Call it whenever the process that was dialled at `address` sends its handshake.
  Verdict on_welcome(NodeId node, const std::string& address, const Handshake& handshake);
  void on_link_lost(NodeId node);
  /// Call it when the port at `address` has refused a connection. Returns true if the replica
  /// should be told that the node's process has ended. That is the case if the last link to the
  /// node led to this address, and the node has no return path.
  bool on_refused(NodeId node, const std::string& address);

  // Queries.

  const Handshake& own() const { return own_; }
  /// Returns the nodes to dial, each with the addresses to try in order. A node with a route has
  /// only that address. Otherwise an invited node has only the address of the invitation. Any other
  /// node has the address that its listed disk announced, then the one in the member list, then the
  /// one in --peers. If this replica has itself moved away from its listed address, --peers
  /// replaces the member list.
  std::map<NodeId, std::vector<std::string>> dials() const;
  /// Whether this replica is adding `node` to its cluster, and expects the node at `address`.
  bool invites(NodeId node, const std::string& address) const;
  /// True while this replica waits for a cluster to add it (rule 4 above). Meanwhile only
  /// handshakes may pass, in both directions.
  bool awaits_invitation() const;
  /// Whether messages from `node` may arrive over this connection.
  bool hears(Connection connection, NodeId node) const;
  /// Whether the link to `node` is up, and messages may pass over it.
  bool uses_link(NodeId node) const;
  /// Returns the connection that carries the messages for `node` instead of the link, if there is
  /// one.
  std::optional<Connection> return_path(NodeId node) const;
  bool is_return_path(Connection connection) const;
  /// Returns when a poll or other bytes last arrived on the return path of `node`. Returns
  /// Instant{} if the node has no return path.
  Instant polled_at(NodeId node) const;
  /// True in the usual case: no invitation is awaited, no peer needs a return path, and every link
  /// may be used. The sender then need not query the table for each message.
  bool uses_only_links() const;

 private:
  /// The other end of a connection.
  struct Process {
    NodeId node;
    Handshake handshake;
    std::string address;  // the address that a caller announced, or that a link dialled
  };
  struct Caller {
    Process process;
    Instant heard;
    /// True if this connection was needed as a return path when the caller last polled.
    bool returns = false;
  };
  struct LostLink {
    std::string address;
    int refusals_told = 0;
  };
  /// The address that a node has announced. It is stored only if the member list has the node's
  /// disk ID.
  struct StoredAddress {
    std::uint64_t disk = 0;
    Connection connection = 0;
    std::string address;
  };

  std::uint64_t cluster() const;
  void learn(const DisksOfCluster& list);
  void join(std::uint64_t cluster);
  std::uint64_t listed_disk(NodeId node) const;
  bool is_listed(const Process& process) const;
  bool has_met_another_disk(const Process& process) const;
  bool reaches_listed_disk(NodeId node) const;
  std::optional<std::string_view> refusal_of_cluster(const Process& process) const;
  std::optional<std::string_view> refusal_of_link(const Process& callee) const;
  std::optional<std::string_view> refusal_of_caller(const Process& caller) const;
  Verdict verdict(const Process& process, std::optional<std::string_view> refusal) const;
  bool needs_return_path(const Process& caller) const;
  void store_address(Connection connection, const Process& caller);
  std::vector<std::string> addresses_of(NodeId node) const;

  const NodeId self_;
  const Addresses routes_;
  bool is_restored_ = false;
  Addresses flags_;
  Addresses members_;      // the other members' addresses, which may be empty
  Addresses invited_;      // the addresses of the nodes being added, which may be empty
  std::string listed_at_;  // this replica's address in the member list
  Handshake own_;
  /// The ID of the cluster that has invited or listed this waiting disk (rule 4). 0 if that cluster
  /// has no ID yet.
  std::optional<std::uint64_t> joins_;
  DisksOfCluster newest_;  // the newest known list of cluster(), from any replica
  std::map<NodeId, StoredAddress> stored_;
  std::map<Connection, Caller> callers_;
  std::map<NodeId, Process> links_;  // the links that are up
  std::map<NodeId, LostLink> lost_;  // the last link that was lost, for each node
};

}  // namespace kv
