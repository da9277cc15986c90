// How to open a quintet::Node. Each option is a flag of phaseN_server, and errors name that flag.
// Relative paths keep the meaning that they have at open().
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quintet {

enum class Protocol : std::uint8_t { two_phase_commit = 3, paxos, raft };

/// Mutual TLS between the nodes, from PEM files. Give the first three, or none.
struct Tls {
  std::string certificate{};  // this node's, with its chain
  std::string key{};          // its private key
  std::string authority{};    // who signed the certificates of the other nodes
  std::string name{};         // the host name or address that they must have; empty: any
  bool client_certificates_optional = false;  // needs Options::password_file and secret_file
};

/// Each is at most a year.
struct Timeouts {
  /// After this time, an operation ends as `unknown` or `unavailable`. Under overload, a write may
  /// first wait this long in a queue.
  std::chrono::milliseconds answer{5000};
  std::chrono::milliseconds drain{5000};  // for the operations that are open at close()
  /// How long a node hears no leader before it starts an election. Only for Paxos and Raft.
  std::optional<std::chrono::milliseconds> election{};
};

struct Options {
  Protocol protocol = Protocol::raft;
  std::uint32_t number = 1;  // of this node
  /// [HOST:]PORT of every node, with this one; the same at all nodes. Empty: a single node.
  std::map<std::uint32_t, std::string> peers{};
  std::string data{};  // required: the folder for journal and snapshots; created if missing
  /// More flags, as in `phaseN_server --help`: the log (the default is none), a memory limit …
  /// They override the other options. Only a server can --record.
  std::vector<std::string> flags{};

  /// As --join: on a folder without data, the node opens and waits until a member adds it.
  bool join = false;
  Tls tls{};
  bool insecure = false;  // allows peers on other machines without TLS
  Timeouts timeouts{};

  // Hooks are called like callbacks (node.h), possibly before open() has returned.

  /// The disk has failed, and the node has stopped. Its port and its folder are free again. Called
  /// at most once. Without this hook, the reason goes to standard error.
  std::function<void(const std::string& why)> on_failure{};
  /// Trouble that the node survives, or the end of that trouble: a missing peer, a callback that
  /// has thrown. Without this hook, only exceptions go to standard error.
  std::function<void(const std::string& line)> on_warning{};

  std::string password_file{};  // callers of every port with keys must give this password
  std::string secret_file{};    // the cluster's secret, which the nodes prove to each other

  /// As --disk-max: the quota of `data`, in bytes. The node treats that folder as a volume of this
  /// size. 0: no quota.
  std::uint64_t disk_max = 0;
};

}  // namespace quintet
