// A replica of the store inside your program. It only opens a port for its peers.
//
//   const quintet::Options options{.protocol = quintet::Protocol::raft,
//                                  .number = 1,
//                                  .peers = {{1, "10.0.0.1:7111"},
//                                            {2, "10.0.0.2:7111"},
//                                            {3, "10.0.0.3:7111"}},
//                                  .data = "/var/lib/app/node1",
//                                  .join = true,
//                                  .insecure = true};
//   if (the operator creates a new cluster) { … quintet::Node::found(options) … }
//   auto opened = quintet::Node::open(options);
//   if (!opened) { … opened.error().message … }
//   quintet::Node& node = **opened;
//   node.put("colour", "deep blue");
//   node.get("colour").value;  // "deep blue", at any of the three
//
// It is the same replica as in phase3_server, phase4_server and phase5_server. So nodes of both
// kinds can form one cluster, and open each other's data. docs/LIBRARY.md is the manual.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/kv/command.h"
#include "quintet/options.h"
#include "quintet/transaction.h"
#include "quintet/watch.h"

namespace quintet {

/// The result of an operation: `status`, the `value` that a get found, and the reason `why` it
/// failed.
using kv::Reply;
using kv::Result;
using kv::Status;

/// Asks for one page of keys.
struct Scan {
  std::string prefix{};
  std::uint64_t from = 0;       // 0: the beginning; else `next` of the page before, from any node
  std::size_t keys_max = 1000;  // how many keys to look at, roughly: 1 to 1,000
};

struct ScanPage {
  Status status = Status::ok;
  std::string why{};
  std::vector<std::string> keys{};  // in no useful order; a page may have none
  std::uint64_t next = 0;           // 0: this was the last page
};

struct Member {
  std::uint32_t number = 0;
  std::string address{};
  bool votes = true;  // false while it catches up

  bool operator==(const Member&) const = default;
};

class EmbeddedServer;

/// Thread-safe. Keys have 1 to 4,096 bytes, values up to 1 MiB. Its threads block the program's
/// signals. It may be a global. In a forked child its operations end as `bad_request`, and closing
/// it there leaves the parent's node alone.
class Node {
 public:
  /// Fails if the node can't start: its port or folder is in use, the folder belongs to another
  /// node … A node with peers also refuses a folder without data, unless it has Options::join or
  /// found() has prepared the folder. It does not wait for its peers. Until enough of them are
  /// there, operations end as `unavailable` and are not executed.
  static Result<std::unique_ptr<Node>> open(const Options& options);
  /// This overload returns null on failure, with the reason in `why`.
  static std::unique_ptr<Node> open(const Options& options, std::string& why);
  /// As --found: once for each founder of a new cluster, before its first open(). Never call it at
  /// every start: after the loss of the folders, that would begin a second cluster. Fails if the
  /// options are wrong, or a node has used the folder.
  static Result<> found(const Options& options);
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;
  ~Node();  // as close()

  /// A leader first hands over, within a second. Then it answers all open operations, frees port
  /// and folder, and waits for the callbacks. Inside a callback, the first close() calls the
  /// remaining ones. Later operations end as `bad_request`.
  void close();

  /// As SIGHUP for a server: reopens the log, and reads certificates, password and secret again.
  /// Open connections stay. If it refuses a file, all old values stay. It also fails if only the
  /// log can't be reopened.
  Result<> reload();

  // --- These wait for the reply: see Timeouts::answer. ---

  Reply get(std::string_view key);
  /// As get(), and the reply has the key's revision, also if the key is absent.
  Reply read(std::string_view key);
  Reply put(std::string_view key, std::string_view value);
  /// The status is `conflict` if the key exists. Otherwise the reply has its new revision.
  Reply put_if_absent(std::string_view key, std::string_view value);
  Reply erase(std::string_view key);
  /// Writes `value` if the key has the value `expected`; otherwise the status is `conflict`.
  Reply compare_and_set(std::string_view key, std::string_view expected, std::string_view value);
  /// If it succeeds, the reply has the new revision of the keys that it put.
  Reply commit(const Transaction& transaction);
  /// The pages of a scan have every key that exists from its beginning to its end, at least once.
  ScanPage scan(const Scan& scan);

  // --- These return at once. ---

  /// See watch.h.
  Watch watch(const WatchOptions& options);

  /// Called once, on the node's callback thread, one at a time. It may use the node in any way,
  /// block, or throw; the replica continues meanwhile. It must not wait for another callback of
  /// this node. If the node is closed, or too many callbacks wait, it gets a refusal during the
  /// call. It may be empty.
  using Done = std::function<void(const Reply& reply)>;
  void get(std::string_view key, Done done);
  void read(std::string_view key, Done done);
  void put(std::string_view key, std::string_view value, Done done);
  void put_if_absent(std::string_view key, std::string_view value, Done done);
  void erase(std::string_view key, Done done);
  void compare_and_set(std::string_view key, std::string_view expected, std::string_view value,
                       Done done);
  void commit(const Transaction& transaction, Done done);

  // --- The cluster ---

  /// Whether a write would succeed now, by the rules of /healthz (docs/operations/monitoring.md).
  bool healthy() const;
  /// Why the node has stopped by itself (Options::on_failure); nothing if it has not. From then on
  /// operations end as `unavailable`.
  std::optional<std::string> failure() const;
  /// As this node knew them about a second ago. Two-phase commit has no leader. A node that has
  /// stopped knows nothing.
  std::optional<std::uint32_t> leader() const;
  std::vector<Member> members() const;

  /// These wait until the change is done. Call them at the leader, if there is one, and repeat them
  /// after `unavailable` or `unknown`. The new node runs at `address`, with Options::join and an
  /// empty folder. Neither change is ever forced. A node with neither Options::join nor another
  /// peer refuses add_member().
  Reply add_member(std::uint32_t number, std::string_view address);
  Reply remove_member(std::uint32_t number);
  Reply transfer_leadership(std::uint32_t number);

 private:
  explicit Node(std::shared_ptr<EmbeddedServer> server);

  std::shared_ptr<EmbeddedServer> server_;
};

}  // namespace quintet
