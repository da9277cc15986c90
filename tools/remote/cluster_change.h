// Makes one change of a running cluster: add, remove, replace, transfer or upgrade.
//
// It checks the request, and asks the leader, or in phase 3 a member. It repeats the request, also
// at the next leader, until it is done or refused for good. Then it waits until the replicas show
// the result, and until a new member is healthy. Repeating a change does no harm.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "tools/remote/change_checks.h"
#include "tools/remote/cluster_client.h"

namespace kv::remote {

/// A change ends after so long without progress …
inline constexpr Duration change_timeout_default = std::chrono::seconds{30};
/// … or so long, once a new member has got data: it may be loading a snapshot.
inline constexpr Duration catch_up_timeout_default = std::chrono::seconds{120};
/// How long an objection that may pass is given to do so. A node that may be starting has the
/// whole timeout.
inline constexpr Duration objection_timeout = std::chrono::seconds{2};
/// One slow sync can make a transfer fail. Writes wait during each attempt, so there are few.
inline constexpr int transfer_attempts_max = 3;
/// A new member makes progress if it receives so much between two looks. Heartbeats are far less.
inline constexpr double progress_bytes_min = 16 * 1024;

/// What a caller adds that runs the replicas' processes itself.
struct OwnProcesses {
  /// The nodes whose processes it has seen end.
  std::function<std::vector<NodeId>()> ended;
  /// For add and replace, after the cluster's checks: ends the node's process, if there is one, and
  /// starts another on an empty disk.
  std::function<Result<>()> start_node;
  /// Whether it has a process or a folder of the node. Then it may repeat a removal that is done.
  bool has_node = false;
};

struct ChangeOutcome {
  Result<> result;
  bool may_have_begun = false;  // a replica was asked, and has not refused for good
};

/// Receives a line about the progress, for people.
using Tell = std::function<void(const std::string& line)>;

/// Blocks until the change has ended. `own` is null for a cluster that others run. An objection
/// that may pass has the whole timeout if the request sets one. The same holds with `own`, because
/// a fault with a time limit may cause it.
ChangeOutcome change_cluster(ClusterClient& client, const ChangeRequest& request, const Tell& tell,
                             const OwnProcesses* own = nullptr);

}  // namespace kv::remote
