// A replica of the store inside your program. It only opens a port for its peers.
//
//   std::string why;
//   const auto node = quintet::Node::open({.protocol = quintet::Protocol::raft,
//                                          .number = 1,
//                                          .peers = {{1, "10.0.0.1:7111"},
//                                                    {2, "10.0.0.2:7111"},
//                                                    {3, "10.0.0.3:7111"}},
//                                          .data = "/var/lib/app/node1",
//                                          .flags = {"--insecure"}},
//                                         why);
//   node->put("colour", "deep blue");
//   node->get("colour").value;  // "deep blue", at any of the three
//
// It is the same replica as in phase3_server, phase4_server and phase5_server. So nodes of both
// kinds can form one cluster, and open each other's data.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/kv/command.h"

namespace quintet {

/// The result of an operation: `status`, the `value` that a get found, and the reason `why` it
/// failed.
using kv::Reply;
using kv::Status;

enum class Protocol : std::uint8_t { two_phase_commit = 3, paxos, raft };

struct Options {
  Protocol protocol = Protocol::raft;
  std::uint32_t number = 1;  // of this node
  /// [HOST:]PORT of every node, with this one; the same at all nodes. Empty: a single node.
  std::map<std::uint32_t, std::string> peers;
  std::string data;  // the folder for journal and snapshots; created if missing
  /// More flags of phaseN_server, as in `phaseN_server --help`: TLS, timeouts, the log (the default
  /// is none) …
  std::vector<std::string> flags;
};

/// Thread-safe. Keys have up to 250 bytes, values up to 1 MiB.
class Node {
 public:
  /// Null, with the reason in one line in `why`, if it can't start: its port or folder is in use,
  /// the folder belongs to another node … It does not wait for its peers. Until enough of them are
  /// there, operations end as `unavailable` and are not executed.
  static std::unique_ptr<Node> open(const Options& options, std::string& why);
  /// As --found: once for each founder of a new cluster, before its first open(). From then on give
  /// it the flag `--join`, so that it begins no second cluster if its folder is lost. False, with
  /// the reason in `why`, if the options are wrong, or a node has used the folder.
  static bool found(const Options& options, std::string& why);
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;
  ~Node();  // answers all open requests, then closes

  /// These wait for the reply, which comes within 5 s (`--answer-timeout`).
  Reply get(std::string_view key);
  Reply put(std::string_view key, std::string_view value);
  Reply erase(std::string_view key);
  /// Writes `value` if the key has the value `expected`; otherwise the status is `conflict`.
  Reply compare_and_set(std::string_view key, std::string_view expected, std::string_view value);

  /// Called once, on a thread of the node or during the call. It may start such operations, but
  /// must not wait for one.
  using Done = std::function<void(const Reply& reply)>;
  void get(std::string_view key, Done done);
  void put(std::string_view key, std::string_view value, Done done);
  void erase(std::string_view key, Done done);
  void compare_and_set(std::string_view key, std::string_view expected, std::string_view value,
                       Done done);

  /// Any get, put, erase, compare_and_set or batch, with all that kv::Command offers: a time to
  /// live, guards, and the revision of the key as a fencing token. Without `done` it waits.
  Reply execute(const kv::Command& command);
  void execute(const kv::Command& command, Done done);

  /// Whether a write would succeed now: enough nodes are there, and one leads.
  bool healthy() const;

 private:
  struct Server;
  explicit Node(std::unique_ptr<Server> server);
  std::unique_ptr<Server> server_;
};

}  // namespace quintet
