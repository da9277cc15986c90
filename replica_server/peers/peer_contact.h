// What a replica's transport knows about the other replicas: who answers, who calls, and why not.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"

namespace kv::rpc {

/// A turn of this length may delay pings, polls and probes so much that a replica seems missing.
inline constexpr Duration stalled_after = std::chrono::milliseconds{400};

/// Why a peer does not answer, if it doesn't.
enum class LinkFault : std::uint8_t {
  unreachable,  // no connection begins
  silent,       // there is a connection, but nothing arrives
  foreign,      // the other side closes it, or does not speak as a replica does
  refused,      // the peer refuses this replica
};

/// What keeps a peer from writing although it answers. `none`: it is healthy.
enum class PeerTrouble : std::uint8_t { none, disk_full, disk_hangs, misses_members, other };
constexpr PeerTrouble last_of(PeerTrouble) {
  return PeerTrouble::other;
}

/// What a replica tells its peers for Sentinel's discovery.
struct RespReport {
  std::string host;        // of --announce, or else where --resp listens; it may be a wildcard
  std::uint16_t port = 0;  // 0: it has no --resp
  bool is_announced = false;
  bool takes_writes = false;

  bool operator==(const RespReport&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("host", self.host);
    visit("port", self.port);
    visit("is_announced", self.is_announced);
    visit("takes_writes", self.takes_writes);
  }
};

/// The last RespReport of a peer, with parts of the introduction that came with it.
struct PeerResp {
  Instant at{};
  std::optional<RespReport> report{};  // absent: it is starting, or of release 0.3.0
  bool takes_writes = false;           // by the report, or else by its PeerTrouble
  std::uint64_t cluster = 0;
  std::uint64_t disk = 0;
  std::string rpc_address{};        // may be empty
  bool lists_this_replica = false;  // its member list has this node at this address
};

/// The connection to one peer.
struct PeerContact {
  NodeId node;
  std::string address;              // where it is called
  bool routed = false;              // the address is from --routes
  Instant heard{};                  // its last sign of life; at first, when the calls began
  Instant connected_since = never;  // never: it is not connected now
  LinkFault fault = LinkFault::unreachable;
  std::string why;           // the last failure; may be empty
  Instant polled{};          // its last poll, while messages go back over its own connection
  Instant answered{};        // as `heard`, but only on this connection: that needs both directions
  Instant port_closed_at{};  // when the port last refused a connection
  Instant refused_at{};      // when a hello last ended in a refusal, by either side
};

/// The last hello from one node, and what its last poll said.
struct PeerCall {
  Instant at{};
  std::string refusal;      // empty: it was accepted
  Instant refused_since{};  // with this refusal
  std::string difference;   // in flags that should be the same; empty: none
  PeerTrouble trouble = PeerTrouble::other;
  Instant trouble_at{};         // when it was last reported
  Instant trouble_since{};      // when it was first reported
  bool has_empty_disk = false;  // at the hello: it waits for a cluster to add it
  std::string
      awaits_restore_of{};  // the backup of the caller, if this node is a founder that it lacks
};

struct PeerContacts {
  std::vector<PeerContact> links;
  std::map<NodeId, PeerCall> calls;  // also of nodes that are no peers
  /// When this replica, and when any replica, was last in a turn of stalled_after or more.
  Instant own_stall_at{};
  Instant any_stall_at{};
  std::map<NodeId, PeerResp> resps{};  // of the nodes that this replica dials
};

}  // namespace kv::rpc
