// Plays the faults of a scenario in a running cluster of processes.
//
// Some faults are impossible for real processes: to stop at a certain point of the work, to run a
// clock wrong, to damage a disk. They are skipped, and the log and the user are told. The beginning
// and end of each fault are logged as in the simulator, so both logs can be read in the same way.
//
// When a fault ends, only this fault is undone: not what was undone before, and not another fault
// that affects the same node or link.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "common/core/random.h"
#include "common/core/result.h"
#include "common/sim/scenario/scenario.h"
#include "common/wire/log_events.h"
#include "tools/cluster/cluster.h"
#include "tools/cluster/faults/fault_target.h"

namespace kv::cluster {

class FaultPlayer {
 public:
  /// Receives a line for the user.
  using PrintLine = std::function<void(const std::string& line)>;
  /// Finds the node with this role and calls with it; 0 if there is none.
  using FindRole = std::function<void(const std::string& role, std::function<void(NodeId)>)>;
  /// Ends one role of a node, or restarts it. Empty: the nodes have no roles.
  using ChangeRole =
      std::function<void(NodeId, const std::string& role, bool kills, const FaultTarget::Done&)>;

  FaultPlayer(host::EventLoop& loop, FaultTarget& cluster, FindRole find_role, std::uint64_t seed,
              ChangeRole change_role = {});
  FaultPlayer(const FaultPlayer&) = delete;
  FaultPlayer& operator=(const FaultPlayer&) = delete;
  ~FaultPlayer();

  /// Starts `fault` now, and ends it after its time, if it has one. Calls `done` when it has
  /// started, or with the reason why it was skipped. If the target is a role, `print_line` first
  /// gets the node. If there is no leader at the moment, it waits for one. Before a success,
  /// `confirm` gets a line that says what has changed.
  void begin(const sim::Fault& fault, Cut how, PrintLine print_line, FaultTarget::Done done,
             PrintLine confirm = {});

  /// Finds the node with this role as begin() does.
  void await_role(const std::string& role, std::function<void(NodeId)> found);

  /// Starts each fault at its time from now on, with the scenario's link faults. Calls `done` when
  /// the last fault has ended, or has started if it has no end. Replicas that it restarted are
  /// ready then. `done` gets an error if no fault was played.
  void play(const sim::Scenario& scenario, PrintLine print_line, FaultTarget::Done done);

  /// `node` is being restarted by a command. No fault keeps it down any more.
  void restarted(NodeId node);

  /// Restarts a killed role, or `all` of them. Fails if there is none.
  void restart_role(NodeId node, const std::string& role, FaultTarget::Done done);
  /// Whether restart_role() has something to undo.
  bool has_killed(NodeId node, const std::string& role) const;

  /// Ends a pause. Fails if the replica is not paused.
  Result<> resume(NodeId node);

  /// Restores all links at once, and ends all faults of links. False if there were none.
  bool heal();

  /// Ends all faults, as if their time were over.
  void end_all();

 private:
  struct Active;  // a fault that runs or waits for its time
  struct Play;

  void find_and_strike(const std::shared_ptr<Active>& active);
  void strike(const std::shared_ptr<Active>& active, NodeId who, NodeId to);
  void on_struck(const std::shared_ptr<Active>& active, const Result<>& struck);
  Result<> check_target(const Active& active, NodeId to) const;
  std::string confirmation_of(const Active& active) const;
  void end_role_kill(const std::shared_ptr<Active>& active);
  void forget_role_kills(NodeId node, const std::string& role);
  bool has_company(const Active& active) const;
  Result<> strike_node(const Active& active);
  Result<> strike_links(const std::shared_ptr<Active>& active, NodeId to);
  void end(const std::shared_ptr<Active>& active);
  void end_links(const std::shared_ptr<Active>& active);
  void heal_one_by_one(const Active& active);
  void end_crash(Active& active);
  std::shared_ptr<Active> begin_network(const sim::NetworkConfig& weather,
                                        const PrintLine& print_line);
  void begin_weather(const std::shared_ptr<Active>& active);
  void end_weather(const std::shared_ptr<Active>& active);
  void resolve(const std::string& who, Instant until, std::function<void(NodeId)> found);
  void find_until(const std::string& role, Instant until, std::function<void(NodeId)> found);
  bool can_repeat() const;
  void log_event(wire::Event event, const Active& active, const std::string& why);
  void after(Duration delay, std::function<void()> task);

  host::EventLoop& loop_;
  FaultTarget& cluster_;
  FindRole find_role_;
  ChangeRole change_role_;
  Random random_;
  std::vector<std::shared_ptr<Active>> in_force_;
  std::vector<std::shared_ptr<Active>> weathers_;  // for all links, the latest last
  std::uint64_t heals_ = 0;                        // how many times heal() was called
  std::size_t links_healing_ = 0;  // their fault has ended, and they return one by one
  std::list<std::shared_ptr<host::Alarm>> alarms_;
};

/// The fault as in a scenario file: "partition 1,2|3,4,5".
std::string describe(const sim::Fault& fault);

}  // namespace kv::cluster
