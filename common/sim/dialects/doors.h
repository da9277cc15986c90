// The simulated client ports of a cluster. Each node has one Door, which is the part of a server
// that talks to Redis clients. The doors run the production code of common/dialects: a Runner for
// each node, and a RespConversation for each client. The doors also supply the nodes' time of day.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/dialects/resp_conversation.h"
#include "common/sim/dialects/clocks.h"
#include "common/sim/guests.h"
#include "common/sim/world.h"

namespace kv::dialects_sim {

/// An answer in RESP2, Redis's wire protocol.
struct Answer {
  char kind = 0;  // the answer's first byte, or 0 for a null answer
  std::string text;
  std::vector<Answer> elements;
};
using Words = std::vector<std::string>;

/// Removes the first answer from `bytes`, and returns it. The answer must be complete, which holds
/// for all output of a conversation.
Answer read_answer(ByteView& bytes);
Bytes requests_of(const std::vector<Words>& commands);

class Doors {
 public:
  /// If a command has no reply after this time, it ends with Status::unknown.
  static constexpr Duration timeout = std::chrono::seconds{2};

  class Connection;
  using Then = std::function<void(const std::vector<Answer>&)>;
  using Observer = std::function<void(const Command&, const Reply&)>;

  /// See Clocks for `faults_end`.
  Doors(sim::World& world, std::uint32_t nodes, Instant faults_end);
  Doors(const Doors&) = delete;
  Doors& operator=(const Doors&) = delete;
  ~Doors();

  Connection& connect(NodeId node);
  /// Connects to the node through a new Door (a simulated client port) that no other client uses.
  /// `observer` sees each command that this Door sends to the replica, with its reply.
  Connection& connect_alone(NodeId node, Observer observer);
  /// Sends the commands as one pipeline, and calls `then` with their answers. A connection may have
  /// only one such call open. The run fails if the answers take longer than the manual allows.
  void ask(Connection& connection, const std::vector<Words>& commands, Then then);
  /// Returns the Runner that executes the node's Redis commands. Classes that implement their own
  /// connections use this function instead of connect().
  dialects::Runner& runner_of(NodeId node);
  /// Sends one command to the node's replica, as a server does for UDP and RPC clients. With
  /// sim::in_process_bit in `id_bits`, commands arrive in order and without loss, as they do from a
  /// connection of the line protocol.
  void submit(NodeId node, const Command& command, Service::Done done, std::uint64_t id_bits = 0);
  struct Process {
    const host::MainLoop* host = nullptr;  // null while the node is down
    std::uint64_t number = 0;              // changes whenever a process of the node starts or ends
  };
  const Process& process_of(NodeId node) { return processes_[node]; }
  const Clocks& clocks() const { return clocks_; }
  void after(Duration delay, std::function<void()> task);
  /// These two functions implement sim::Guests, the simulator's interface to additional clients.
  void handle(const sim::Event& event);
  bool wind_down();
  /// Whether any script has run while the cluster was at feature level 1, the oldest level.
  bool has_met_first_level() const { return has_met_first_level_; }
  bool has_run_script() const { return has_run_script_; }

 private:
  class Door;

  void finish(std::uint64_t request, const Reply& reply);

  sim::World& world_;
  Random random_;
  const std::uint32_t nodes_;
  Clocks clocks_;
  dialects::Server server_;
  std::vector<std::unique_ptr<Door>> doors_;  // one for each node, then those of connect_alone()
  std::vector<std::unique_ptr<Connection>> connections_;
  std::map<std::uint32_t, std::function<void()>> tasks_;
  std::map<std::uint64_t, Service::Done> open_;
  std::map<NodeId, Process> processes_;
  std::uint32_t last_task_ = 0;
  std::uint64_t last_request_ = 0;
  std::size_t asks_open_ = 0;
  bool winds_down_ = false;
  bool has_met_first_level_ = false;
  bool has_run_script_ = false;
};

}  // namespace kv::dialects_sim
