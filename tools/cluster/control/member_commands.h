// Changes the members, the leader and the feature level of the cluster that this process runs.
//
// remote::change_cluster() makes the change. This class starts the process of a node before it is
// added, and stops it after it was removed.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "common/core/result.h"
#include "tools/cluster/cluster.h"
#include "tools/cluster/control/local_calls.h"
#include "tools/remote/cluster_change.h"

namespace kv::cluster {

/// Use it from its loop's thread.
class MemberCommands {
 public:
  using FindRole = std::function<void(const std::string& role, std::function<void(NodeId)>)>;
  /// Receives a line for the caller.
  using PrintLine = remote::PrintLine;

  /// `await_role` waits until a node has the role.
  MemberCommands(Cluster& cluster, FindRole await_role)
      : cluster_(cluster), await_role_(std::move(await_role)), calls_(cluster) {}

  // `done` is called once. Only one change at a time; others are refused meanwhile. `who` is a
  // node's number; for `remove` also a role such as `leader`. Without `force`, a minority of
  // phase 3 can only drop members whose processes have ended here.

  /// Starts the node's process with an empty disk. If the cluster does not accept it, the change is
  /// undone and the process ends.
  void add(const std::string& who, bool force, const Cluster::Done& done);
  /// Stops the process when the others work without it, and renames its data folder. It also
  /// removes members that only the replicas know. If `who` is a role, `print_line` first gets the
  /// node.
  void remove(const std::string& who, bool force, const PrintLine& print_line, Cluster::Done done);
  /// For a member that is damaged, or does not answer on its own disk. Stops its process, renames
  /// its data folder, and starts it with an empty one.
  void replace(const std::string& who, bool force, const PrintLine& print_line,
               const Cluster::Done& done);
  void transfer(const std::string& who, const Cluster::Done& done);
  /// `verb` is "raise" or "upgrade". Without a level, it takes the highest that all support.
  /// `print_line` gets the progress, and may be empty.
  void raise_level(const std::string& verb, const std::string& level, const PrintLine& print_line,
                   const Cluster::Done& done);

 private:
  using Ended = std::function<void(const remote::ChangeOutcome&)>;

  /// Fails if the members of this phase are fixed, or another change is under way.
  Result<> admit(const std::string& verb) const;
  /// The same for a change of the node `who`. Returns that node.
  Result<NodeId> admit(const std::string& verb, const std::string& who) const;
  remote::ChangeRequest request_for(remote::ChangeVerb verb, NodeId node, bool force) const;
  /// `print_line` may be empty.
  void begin(const remote::ChangeRequest& request, const PrintLine& print_line, Ended ended);
  remote::OwnProcesses processes_for(const remote::ChangeRequest& request);
  void start_anew(NodeId node, const Cluster::Done& done);
  void take_back(NodeId node, const remote::ChangeOutcome& failed, const Cluster::Done& done);
  void log_end(const remote::ChangeRequest& request, const Result<>& result);

  Cluster& cluster_;
  FindRole await_role_;
  std::optional<remote::ChangeRequest> under_way_;
  LocalCalls calls_;  // last: its threads end first
};

}  // namespace kv::cluster
