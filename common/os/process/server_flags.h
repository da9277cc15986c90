// The flags that all servers share. Each phase adds its own.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/kv/change.h"
#include "common/os/flags.h"
#include "common/os/sockets/credentials.h"
#include "common/os/sockets/tls.h"

namespace kv::host {

enum class Phase : std::uint8_t { sockets = 1, rpc, two_phase, paxos, raft };

/// The phase's folder, which is also the name of its log folder: "phase1_sockets".
std::string_view folder_of(Phase phase);

/// The values of a server's flags. Fields without a flag in this phase keep their defaults.
struct ServerFlags {
  Endpoint tcp{.host = "127.0.0.1", .port = 1111, .off = false};
  Endpoint udp{.host = "127.0.0.1", .port = 5555, .off = false};
  Endpoint http = endpoint_off;
  Endpoint resp = endpoint_off;
  Endpoint memcache = endpoint_off;
  std::string password_file;  // of their clients; empty: nobody need give one
  Security security;
  TlsPorts tls_ports;
  ByteCount memory_max;               // of the store; 0: no limit
  bool is_memory_max_fitted = false;  // `memory_max` is the default that fit_memory_max() has set
  std::string log;                    // "-" is standard error
  Level log_level = Level::info;
  std::optional<std::uint64_t> seed;  // nothing: draw one and log it

  std::uint32_t threads = 1;  // phases 1 and 2; add_server_flags() sets the default

  Endpoint rpc{.host = "127.0.0.1", .port = 7111, .off = false};  // off in phase 1

  // From phase 3 on:
  NodeId node{1};
  std::vector<Peer> peers;  // empty: only this replica
  bool joins = false;       // this node is not a founder of the cluster
  std::vector<Peer> routes;
  std::string data;
  std::string sync = "always";  // or "never"
  std::vector<RoleFailure> failures;

  Endpoint announce = endpoint_off;  // port 0: the one that the client has reached

  ByteCount history_max{history_bytes_default};
  NoticeChoice notices{};

  bool log_steps = false;  // see Log::Options::steps; then `log_level` is debug

  std::uint32_t reload_pid = 0;  // not 0: call request_reload() instead of serving

  ByteCount read_ahead_max{256 * 1024 * 1024};  // parse() fits this default to the memory

  bool has_port_argument = false;  // as in `phase1_server 32000`

  /// Whether there is a password or TLS. Either one guards every port with keys, and closes UDP.
  bool guards_keys() const { return !password_file.empty() || security.tls.wanted(); }
};

/// Declares the flags of `phase`. After parse(), `log` and `data` are set, and --peers includes
/// --node. --help of --fail lists `roles` and `all`.
void add_server_flags(Flags& flags, Phase phase, ServerFlags& target,
                      const std::vector<std::string>& roles = {});

/// Under a limit of memory, fits the default of --memory-max, and calls guard_memory() unless that
/// flag is 0. Call it after add_server_flags(), in a program whose memory is for its store: not in
/// a gateway or a library.
void fit_memory_max(Flags& flags, Phase phase, ServerFlags& target);

/// The files that these flags name. A replica adds its secret.
CredentialFiles credential_files_of(const ServerFlags& flags);

}  // namespace kv::host
