// The transport's knowledge of the other replicas: which replicas answer, which replicas connect to
// this replica, and why a replica does not answer.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"

namespace kv::server {

/// If one turn of a replica's loop takes this long, it may delay pings, polls and probes so much
/// that the replica seems missing.
inline constexpr Duration stalled_after = std::chrono::milliseconds{400};

/// The reason why a peer does not answer. It is meaningless while the peer answers.
enum class LinkFault : std::uint8_t {
  unreachable,  // no connection can be opened
  silent,       // there is a connection, but nothing arrives
  foreign,      // the other side closes the connection, or does not speak the peer protocol
  refused,      // the peer refuses this replica
};

/// The problem that keeps a peer from writing although it answers. `none` means that the peer is
/// healthy.
enum class PeerTrouble : std::uint8_t { none, disk_full, disk_hangs, misses_members, other };
constexpr PeerTrouble last_of(PeerTrouble) {
  return PeerTrouble::other;
}

/// A replica's report to its peers about its Redis port, for Sentinel's discovery.
struct RespReport {
  std::string host;        // from --announce, or else where --resp listens; may be a wildcard
  std::uint16_t port = 0;  // 0 if the replica has no --resp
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

/// The last RespReport of a peer, with parts of the handshake that came with it.
struct PeerResp {
  Instant at{};
  std::optional<RespReport> report{};  // absent if the peer is starting
  bool takes_writes = false;           // from the report, or else from the peer's PeerTrouble
  std::uint64_t cluster = 0;
  std::uint64_t disk = 0;
  std::string rpc_address{};        // may be empty
  bool lists_this_replica = false;  // the peer's member list has this node at this address
};

/// The state of this replica's own connection to one peer.
struct PeerContact {
  NodeId node;
  std::string address;              // the address that is dialled
  bool routed = false;              // the address is from --routes
  Instant heard{};                  // the peer's last sign of life; initially, when dialling began
  Instant connected_since = never;  // `never` while the peer is not connected
  LinkFault fault = LinkFault::unreachable;
  std::optional<Error> failure{};  // the last one
  /// The time of the peer's last poll. The time is set only if this replica sends its messages over
  /// the connection that the peer opened.
  Instant polled{};
  /// The peer's last sign of life on this connection; `heard` also counts the peer's own
  /// connection. An answer on this connection proves that both directions work.
  Instant answered{};
  Instant port_closed_at{};  // when the port last refused a connection
  Instant refused_at{};      // when a hello last ended in a refusal, by either side
};

/// The last hello from one node, and the contents of its last poll.
struct PeerCall {
  Instant at{};
  std::optional<Error> refusal;           // nothing if the hello was accepted
  Instant refused_since{};                // when this refusal was first given
  std::optional<std::string> difference;  // of flags that should be the same
  PeerTrouble trouble = PeerTrouble::other;
  Instant trouble_at{};         // when `trouble` was last reported
  Instant trouble_since{};      // when `trouble` was first reported
  bool has_empty_disk = false;  // at the hello, the caller was waiting to be added to a cluster
  /// The backup that the caller was restored from. Set only while the caller's new cluster still
  /// waits for this node to be restored from the same backup.
  std::string awaits_restore_of{};
};

struct PeerContacts {
  std::vector<PeerContact> links;
  std::map<NodeId, PeerCall> calls;  // includes callers that are not members
  /// When this replica (`own_stall_at`) and when any replica (`any_stall_at`) was last busy with
  /// one turn of its loop for stalled_after or longer.
  Instant own_stall_at{};
  Instant any_stall_at{};
  std::map<NodeId, PeerResp> resps{};  // the reports of the nodes that this replica dials
};

}  // namespace kv::server
