// Decides which processes a replica hears, and where its messages for a node go.
//
// A node's number proves nothing: a replaced machine boots again, and every cluster has a node 1.
// So the table knows a process by its cluster, node and disk. A disk is *listed* if the newest
// known member list of this cluster names it for its node. The rules:
//
// 1. Processes of another cluster are refused. Before its first list, a replica may name the disks
//    that it has met. Then a member on another disk is of another cluster. For a restored
//    founder, so is each process that knows another disk of any node that it has met (descent.h).
// 2. Only a listed disk changes the address of its node. While it is reached, other disks with its
//    number are refused.
// 3. A replica that adds a node *invites* the process at the address that the operator gave.
//    Meanwhile that one gets the node's messages, and other unlisted disks are refused.
// 4. A waiting disk without a cluster exchanges only introductions, until a cluster invites it or
//    lists it. From then on it belongs to that cluster.
// 5. Messages go over this replica's own connection to the node: its *link*. If that is down or
//    leads to the wrong disk, they go back over a connection that the node opened: a *return path*.
//    A founding disk gets none, so that a wrong address shows at the first start. But a
//    founder's second disk does, because it must be told to wait.
//
// The class does no I/O and reads no clock. Equal addresses must have the same text.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/members.h"

namespace kv {

class PeerTable {
 public:
  /// The number of a connection that another process opened. Later ones have higher numbers.
  using Connection = std::uint64_t;
  using Addresses = std::map<NodeId, std::string>;

  /// Beyond this number, the caller that was silent longest is forgotten, and must say hello again.
  static constexpr std::size_t callers_max = 256;
  /// A return path closes when its caller was silent for so long.
  static constexpr Duration return_path_timeout = std::chrono::seconds{5};

  /// How many times on_refused() returns true after a link is lost. One signal may not be enough:
  /// the replica can read a last message from the process after the signal, and follow that leader
  /// again.
  static constexpr int refusals_told_max = 3;

  struct Verdict {
    const char* refusal = nullptr;  // null: messages may pass
    bool introduces = true;         // whether the replica gets the introduction
  };

  /// `routes` take precedence over all other addresses.
  PeerTable(NodeId self, Addresses routes) : self_(self), routes_(std::move(routes)) {}

  // What this replica knows.

  /// The addresses from --peers.
  void know(Addresses flags) { flags_ = std::move(flags); }
  /// Its directory was made by `quintet restore`.
  void see_restored() { is_restored_ = true; }
  void meet(const MemberList& members);

  // Connections that others opened. A refused one is forgotten.

  /// `address` is where the caller says that it can be dialled; it may be empty.
  Verdict on_hello(Instant now, Connection connection, NodeId node,
                   const Introduction& introduction, const std::string& address);
  /// The caller repeats its introduction, and offers its connection as a return path. Returns the
  /// refusal, or null.
  const char* on_poll(Instant now, Connection connection, const Introduction& introduction,
                      bool invites);
  /// Messages arrive, or a part of them. Polls may wait behind a long one, in either direction.
  void on_bytes(Instant now, Connection connection);
  /// Closes the return paths that have timed out.
  void tick(Instant now);

  // Links.

  /// The process that was dialled at `address` introduces itself, for the first time or again.
  Verdict on_welcome(NodeId node, const std::string& address, const Introduction& introduction);
  void on_link_lost(NodeId node);
  /// The port at `address` has refused a connection. Returns true if the replica should learn that
  /// the node's process has ended: its last link led there, and it has no return path.
  bool on_refused(NodeId node, const std::string& address);

  // Queries.

  const Introduction& own() const { return own_; }
  /// The nodes to dial, each with the addresses to try in turn: only its route if it has one; else
  /// only the address of an invitation; else what its listed disk says, the member list, --peers.
  /// A replica that has left its own listed address takes --peers instead of the member list.
  std::map<NodeId, std::vector<std::string>> dials() const;
  /// Whether a link to this address invites the process there.
  bool invites(NodeId node, const std::string& address) const;
  /// Rule 4: only introductions may pass, in both directions.
  bool awaits_invitation() const;
  /// Whether messages from `node` may arrive over this connection.
  bool hears(Connection connection, NodeId node) const;
  /// Whether the link to `node` is up, and messages may pass over it.
  bool uses_link(NodeId node) const;
  /// Where messages for `node` go instead of its link.
  std::optional<Connection> return_path(NodeId node) const;
  bool is_return_path(Connection connection) const;
  /// When the return path of `node` was last polled, or brought bytes. Instant{} if it has none.
  Instant polled_at(NodeId node) const;
  /// If this is true, every message may pass, and uses its link if that is up. So a sender need not
  /// ask.
  bool uses_only_links() const;

 private:
  /// The other end of a connection.
  struct Process {
    NodeId node;
    Introduction introduction;
    std::string address;  // what a caller announced, or what a link dialled
  };
  struct Caller {
    Process process;
    Instant heard;
    bool returns = false;  // at its last poll, no link was as good
  };
  struct LostLink {
    std::string address;
    int refusals_told = 0;
  };
  /// The address that a listed disk gave.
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
  const char* refusal_of_cluster(const Process& process) const;
  const char* refusal_of_link(const Process& callee) const;
  const char* refusal_of_caller(const Process& caller) const;
  Verdict verdict(const Process& process, const char* refusal) const;
  bool needs_return_path(const Process& caller) const;
  void store_address(Connection connection, const Process& caller);
  std::vector<std::string> addresses_of(NodeId node) const;

  const NodeId self_;
  const Addresses routes_;
  bool is_restored_ = false;
  Addresses flags_;
  Addresses members_;      // without this replica; an address may be empty
  Addresses invited_;      // the same
  std::string listed_at_;  // this replica's address in the member list
  Introduction own_;
  std::optional<std::uint64_t> joins_;  // the cluster of rule 4; 0: it has no ID yet
  DisksOfCluster newest_;               // of cluster(), from this replica or another one
  std::map<NodeId, StoredAddress> stored_;
  std::map<Connection, Caller> callers_;
  std::map<NodeId, Process> links_;  // those that are up
  std::map<NodeId, LostLink> lost_;  // the last of each node
};

}  // namespace kv
