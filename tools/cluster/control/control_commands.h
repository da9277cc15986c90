// Executes the commands of `quintet ctl` in a running cluster.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "tools/cluster/cluster.h"
#include "tools/cluster/control/control_server.h"
#include "tools/cluster/control/local_calls.h"
#include "tools/cluster/control/member_commands.h"
#include "tools/cluster/faults/fault_player.h"

namespace kv::cluster {

class ControlCommands {
 public:
  /// `stop` stops the cluster and calls its argument when no replica is left.
  ControlCommands(Cluster& cluster, FaultPlayer& player, MemberCommands& members,
                  std::function<void(std::function<void()>)> stop)
      : cluster_(cluster),
        player_(player),
        members_(members),
        stop_(std::move(stop)),
        calls_(cluster) {}

  void handle(const std::shared_ptr<ControlCall>& call, const ControlRequest& request);

 private:
  using Call = std::shared_ptr<ControlCall>;

  void fault(const Call& call, const ControlRequest& request);
  void restart(const Call& call, const std::string& who);
  void restart_role(const Call& call, const std::string& who, const std::string& role);
  void resume(const Call& call, const std::string& who);
  void play(const Call& call, const std::string& text);
  void status(const Call& call, bool json);

  Cluster& cluster_;
  FaultPlayer& player_;
  MemberCommands& members_;
  std::function<void(std::function<void()>)> stop_;
  LocalCalls calls_;
};

/// The scenario line for a fault command. `kill 3` becomes `crash 3`, `kill 3 acceptor` becomes
/// `kill acceptor of 3`, and `partition 1,2 3,4,5` becomes `partition 1,2|3,4,5`. The fault has no
/// end, unless the command begins with `for TIME`.
std::string fault_line(const std::vector<std::string>& words);

/// One line: "node 1 tcp=127.0.0.1:17001 udp=… pid=…".
std::string address_line(const Cluster& cluster, NodeId node);

}  // namespace kv::cluster
