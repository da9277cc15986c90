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
#include "server/replica/peers/peer_contact.h"

namespace boost::asio::ssl {
class context;
}

namespace kv::server {

/// Larger messages are not sent, and an error in the log reports them.
inline constexpr std::size_t peer_message_bytes_max = 8 * 1024 * 1024 - 64;

/// A peer and its possible addresses, in the order in which they are tried.
struct PeerEndpoints {
  NodeId node;
  std::vector<host::Endpoint> at;  // at least one

  bool operator==(const PeerEndpoints&) const = default;
};

struct PeerCounts {
  std::uint64_t connects = 0;          // successful connections, summed over all peers
  std::uint64_t calls = 0;             // batches that were written, or queued behind a full socket
  std::uint64_t messages_dropped = 0;  // dropped for lack of a connection or of queue space
  std::uint64_t batches_refused = 0;   // batches that were damaged or came from unknown callers
};

/// The callbacks of SecondClusterGuard (second_cluster.h). Several threads call them, and each may
/// be empty.
struct AddressHooks {
  std::function<void(const Handshake& own, NodeId node, std::uint64_t disk,
                     const std::string& address)>
      on_welcome;
  std::function<bool(const Handshake& own, NodeId node, const std::string& address)> is_listed_at;
  std::function<void(const Handshake& own, const DisksOfCluster& list)> on_listed;
};

struct PeerOptions {
  NodeId self;
  std::string cluster = "quintet";
  /// The cluster's founders (its first members), sorted; empty if this replica joined later.
  std::vector<NodeId> founders;
  std::string choices;  // flags that must be the same at all replicas; empty: none
  /// The addresses for this replica's own connections. They take precedence over all others.
  std::vector<host::Peer> routes;
  std::string address;  // where others reach this replica, as HOST:PORT; empty: not given
  std::string secret;   // the cluster secret; if empty, no proof is needed
  std::shared_ptr<boost::asio::ssl::context> tls;  // from open_tls(), for a client; null: plain TCP
  /// The most bytes that are queued for one peer while its socket is full.
  std::size_t queue_bytes_max = 32 * 1024 * 1024;
  Duration retry_first = std::chrono::milliseconds{5};
  Duration retry_max = std::chrono::milliseconds{150};
  /// The timeout for the peer's machine to accept a connection.
  Duration connect_timeout = std::chrono::milliseconds{500};
  Duration hello_timeout = std::chrono::seconds{2};  // the timeout for the peer's welcome
  /// A connection closes if sent data is not acknowledged for this time. After a partition, a new
  /// connection is ready long before TCP would retry on the old one.
  Duration unacknowledged_max = std::chrono::seconds{2};
  /// Pings are frequent, so that a paused peer is detected within a second (PeerContact::heard).
  rpc::KeepAlive::Options keep_alive{.silence_max = std::chrono::milliseconds{200},
                                     .ping_timeout = std::chrono::milliseconds{3800}};
  std::uint64_t seed = 1;
  std::string advised;      // flags that should be the same; a difference only causes a warning
  std::uint32_t phase = 0;  // 3 to 5; if 0, the phases are not compared
  AddressHooks hooks;
  /// The callbacks of ClockWatch. Several threads call them.
  std::function<ClockReport()> own_clock = [] { return ClockReport{}; };
  std::function<void(NodeId, const ClockReport&)> on_clock = [](NodeId, const ClockReport&) {};
  /// If set, returns the current secret, which may have been reloaded. `secret` is then only the
  /// initial one. Several threads call this.
  std::function<std::string()> reloaded_secret = {};

  std::string current_secret() const { return reloaded_secret ? reloaded_secret() : secret; }
  /// Returns the problem that keeps this replica from writing, as HealthWatch has found it. Several
  /// threads call this.
  std::function<PeerTrouble()> own_trouble = [] { return PeerTrouble::none; };
  std::string restored_from{};  // the backup, if this replica's directory was restored from one
  /// Called before on_clock for a report that answers a poll. The Instant is the time at which the
  /// poll was sent.
  std::function<void(NodeId, const ClockReport&, Instant)> on_clock_answer =
      [](NodeId, const ClockReport&, Instant) {};
};

/// Writes a line to the log.
using PeerNotice = std::function<void(Level level, std::string_view fields)>;

}  // namespace kv::server
