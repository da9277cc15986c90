// What a replica's transport knows about the other replicas: who answers, who calls, and why not.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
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

/// The connection to one peer.
struct PeerContact {
  NodeId node;
  std::string address;              // where it is called
  bool routed = false;              // the address is from --routes
  Instant heard{};                  // its last sign of life; at first, when the calls began
  Instant connected_since = never;  // never: it is not connected now
  LinkFault fault = LinkFault::unreachable;
  std::string why;     // the last failure; may be empty
  Instant polled{};    // its last poll, while messages go back over its own connection
  Instant answered{};  // as `heard`, but only on this connection: that needs both directions
};

/// The last hello from one node, and what its last poll said.
struct PeerCall {
  Instant at{};
  std::string refusal;      // empty: it was accepted
  Instant refused_since{};  // with this refusal
  std::string difference;   // in flags that should be the same; empty: none
  PeerTrouble trouble = PeerTrouble::other;
  Instant trouble_at{};     // when it was last reported
  Instant trouble_since{};  // when it was first reported
};

struct PeerContacts {
  std::vector<PeerContact> links;
  std::map<NodeId, PeerCall> calls;  // also of nodes that are no peers
  /// When this replica, and when any replica, was last in a turn of stalled_after or more.
  Instant own_stall_at{};
  Instant any_stall_at{};
};

}  // namespace kv::rpc
