// Makes one change of a running cluster: add, remove, replace, transfer or upgrade.
//
// change_cluster() checks the request, and sends it to the leader, or in phase 3 to any member. It
// repeats the request, also at the next leader, until the change is done or finally refused. Then
// it waits until the replicas show the result, and until a new member is healthy. Repeating a
// change does no harm.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "tools/remote/change_checks.h"
#include "tools/remote/cluster_client.h"

namespace kv::remote {

/// A change fails after this time without progress.
inline constexpr Duration change_timeout_default = std::chrono::seconds{30};
/// This longer timeout applies once a new member has received data, because the member may be
/// loading a snapshot.
inline constexpr Duration catch_up_timeout_default = std::chrono::seconds{120};
/// How long the change waits for a temporary objection to go away. If the node may be starting, the
/// change waits for its whole timeout instead.
inline constexpr Duration objection_timeout = std::chrono::seconds{2};
/// One slow sync can make a transfer fail. Writes wait during each attempt, so the attempts are
/// few.
inline constexpr int transfer_attempts_max = 3;
/// A new member counts as making progress if it receives this many bytes between two probes.
/// Heartbeats alone are far fewer bytes.
inline constexpr double progress_bytes_min = 16 * 1024;

/// The callbacks of a caller that runs the replicas' processes itself, as in a local cluster.
struct OwnProcesses {
  /// Returns the nodes whose processes the caller has seen end.
  std::function<std::vector<NodeId>()> ended;
  /// Called for add and replace, after the cluster has passed the checks. It ends the node's
  /// process, if there is one, and starts another on an empty disk.
  std::function<Result<>()> start_node;
  /// Whether the caller still has a process or a folder of the node. If so, `remove` is accepted
  /// even if the node is no longer a member.
  bool has_node = false;
};

struct ChangeOutcome {
  Result<> result;
  /// A replica has got the request, and has not finally refused it.
  bool may_have_begun = false;
};

/// A callback that shows the user one line about the change's progress.
using PrintLine = std::function<void(const std::string& line)>;

/// Blocks until the change has ended. `own` is null unless the caller runs the replicas itself. If
/// the request sets a timeout, the change waits that long for a temporary objection to go away.
/// With `own` it also waits for the whole timeout, because the objection may come from an injected
/// fault that will soon end.
ChangeOutcome change_cluster(ClusterClient& client, const ChangeRequest& request,
                             const PrintLine& print_line, const OwnProcesses* own = nullptr);

}  // namespace kv::remote
