// Plays a script on a new cluster, and prints each line with its result.
//
// A real client sends each operation, to the leader or to the key's coordinator. So no replica
// forwards it, wherever chance has put the leader. The clients log into the cluster's client.log.
// After each line, the cluster logs `script_line`, from which `quintet compare` makes its table.
// That event has no key and no value, because other users can read the cluster's log.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "tools/cluster/cluster.h"
#include "tools/cluster/control/control_commands.h"
#include "tools/cluster/faults/fault_player.h"
#include "tools/cluster/script/script.h"

namespace kv::cluster {

/// Use it from its loop's thread. Destroy it after the loop has ended.
class ScriptPlayer {
 public:
  /// Calls `done` after the last line, or with the line that could not be played. An operation
  /// that fails is a result like any other.
  ScriptPlayer(Script script, Cluster& cluster, host::ProcessGuard& guard, FaultPlayer& faults,
               ControlCommands& commands, Cluster::Done done);

  /// Call it when the cluster is ready.
  void start();
  /// Plays no further line, and never calls `done`.
  void cancel() { done_ = {}; }

 private:
  struct Kill {
    NodeId node;  // 0: there was nothing to kill
    bool is_of_acceptor = false;
  };

  const ScriptLine& line() const { return script_.at(played_ - 1); }
  void play_next();
  void play(NodeId leader);
  void ask(NodeId node);
  void on_client_end(const ReplicaProcess::End& end);
  void kill(Kill victim);
  void restart();
  void control(std::string verb, Kill target);
  void settle();
  void report(const std::string& result);
  void log_line(std::string_view kind, std::size_t up, std::string_view note = {});
  void log_fault(Kill target);
  void end(const Result<>& result);

  bool can_write() const;
  std::string missing_quorum() const;
  std::string default_transport() const;
  std::vector<NodeId> running() const;
  std::vector<NodeId> unharmed() const;
  NodeId running_or_other(NodeId wanted) const;
  NodeId coordinator_of(const std::string& key) const;
  NodeId follower_of(NodeId leader) const;

  const Script script_;
  Cluster& cluster_;
  FaultPlayer& faults_;
  ControlCommands& commands_;
  Cluster::Done done_;
  ReplicaProcess client_;
  RollCall roll_call_;
  host::Alarm pause_;
  std::size_t played_ = 0;  // the lines that have begun
  std::string transport_;   // "tcp", "udp" or "rpc"
  std::string last_key_;
  std::string client_output_;
  std::vector<Kill> kills_;  // that no restart has undone, the latest last
};

}  // namespace kv::cluster
