// What a server tells about itself on /healthz, and to clients that look for a server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace kv {

struct ServerHealth {
  enum class Offer : std::uint8_t { nothing, reads, writes };

  /// Why no write can succeed now, in one line. A healthy server has no reason.
  std::optional<std::string> why{};
  /// What a client may come here for. It can be `writes` despite `why`: a write waits for a short
  /// election, and a full store takes deletes.
  Offer offer = Offer::writes;
  /// It serves nothing, and that has lasted.
  bool is_out = false;
  /// Its clients would do better at another replica.
  bool dismisses_clients = false;
  std::size_t other_voters = 0;
};

/// Where Redis's clients reach a replica.
struct RespAddress {
  enum class Reach : std::uint8_t {
    any_client,
    this_machine,  // a loopback address: only for a client that has come by one
    same_host,     // the replica listens at all addresses of this machine, so `host` is one of many
  };

  std::string host;
  std::uint16_t port = 0;  // 0: the address is not known
  Reach reach = Reach::any_client;
};

/// Another replica of the cluster, as Sentinel's discovery describes it.
struct OtherReplica {
  std::string id;  // as its SENTINEL MYID
  RespAddress address;
  bool answers = false;
  /// By its last report. If it does not answer, this is a guess.
  bool takes_writes = false;
};

/// What a replica knows for Sentinel's discovery.
struct SentinelView {
  std::string id;                      // its own: 40 hexadecimal digits
  std::vector<OtherReplica> others{};  // in the order of their nodes
};

/// Clients must leave a replica. An absent address means the server that tells them.
struct MasterSwitch {
  std::optional<RespAddress> from;
  std::vector<std::optional<RespAddress>> to;  // a client gets the first one that it can reach
};

}  // namespace kv
