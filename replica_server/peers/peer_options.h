// The options and counts of the connections between replicas.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/time.h"
#include "common/os/flags.h"
#include "common/replica/members/cluster_clock.h"
#include "common/replica/members/disk_identity.h"
#include "phase2_rpc/transport/keep_alive.h"
#include "replica_server/peers/peer_contact.h"

namespace boost::asio::ssl {
class context;
}

namespace kv::rpc {

/// Larger messages are not sent, and an error in the log reports them.
inline constexpr std::size_t peer_message_bytes_max = 8 * 1024 * 1024 - 64;

/// A peer and its possible addresses, to be tried in turn.
struct PeerPlaces {
  NodeId node;
  std::vector<host::Endpoint> at;  // at least one

  bool operator==(const PeerPlaces&) const = default;
};

struct PeerCounts {
  std::uint64_t connects = 0;          // to all peers together
  std::uint64_t calls = 0;             // batches that were written, unless a socket was full
  std::uint64_t messages_dropped = 0;  // because there was no connection, or its queue was full
  std::uint64_t batches_refused = 0;   // from strangers, or damaged
};

/// For SecondClusterGuard (second_cluster.h). Called from several threads; each may be empty.
struct AddressHooks {
  std::function<void(const Introduction& own, NodeId node, std::uint64_t disk,
                     const std::string& address)>
      on_welcome;
  std::function<bool(const Introduction& own, NodeId node, const std::string& address)>
      is_listed_at;
  std::function<void(const Introduction& own, const DisksOfCluster& list)> on_listed;
};

struct PeerOptions {
  NodeId self;
  std::string cluster = "quintet";
  std::vector<NodeId> founders;  // of the cluster, sorted; empty: this replica joined later
  std::string choices;           // flags that must be the same at all replicas; empty: none
  /// The addresses for this replica's own connections. They take precedence over all others.
  std::vector<host::Peer> routes;
  std::string address;  // where others reach this replica, as HOST:PORT; empty: not given
  std::string secret;   // of the cluster; empty: no proof is needed
  std::shared_ptr<boost::asio::ssl::context> tls;  // from open_tls(), for a client; null: plain TCP
  std::size_t queue_bytes_max = 32 * 1024 * 1024;  // for each peer, while its socket is full
  Duration retry_first = std::chrono::milliseconds{5};
  Duration retry_max = std::chrono::milliseconds{150};
  /// Until the peer's machine accepts the connection.
  Duration connect_patience = std::chrono::milliseconds{500};
  Duration hello_patience = std::chrono::seconds{2};  // after that, until the peer's welcome
  /// A connection closes if sent data is not acknowledged for so long. After a partition, a new
  /// connection is ready long before TCP would retry on the old one.
  Duration unacknowledged_max = std::chrono::seconds{2};
  /// Pings are frequent, so that a paused peer is missed within a second (PeerContact::heard).
  KeepAlive::Options keep_alive{.silence_max = std::chrono::milliseconds{200},
                                .ping_patience = std::chrono::milliseconds{3800}};
  std::uint64_t seed = 1;
  std::string advised;      // flags that should be the same; a difference is only told
  std::uint32_t phase = 0;  // 3 to 5; 0: not compared
  AddressHooks hooks;
  /// For ClockWatch. Called from several threads.
  std::function<ClockReport()> own_clock = [] { return ClockReport{}; };
  std::function<void(NodeId, const ClockReport&)> on_clock = [](NodeId, const ClockReport&) {};
  /// If set, the secret can change: `secret` was the first one. Called from several threads.
  std::function<std::string()> reloaded_secret = {};

  std::string current_secret() const { return reloaded_secret ? reloaded_secret() : secret; }
  /// For HealthWatch. Called from several threads.
  std::function<PeerTrouble()> own_trouble = [] { return PeerTrouble::none; };
  std::string restored_from{};  // the backup, if this replica's directory was restored from one
  /// As on_clock, and before it, for a report that answers a poll sent at that time.
  std::function<void(NodeId, const ClockReport&, Instant)> on_clock_answer =
      [](NodeId, const ClockReport&, Instant) {};
};

/// Writes a line to the log.
using PeerNotice = std::function<void(Level level, std::string_view fields)>;

}  // namespace kv::rpc
