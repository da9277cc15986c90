// The front doors of a simulated cluster, with the production code of common/dialects: a Runner for
// each node, and a RespConversation for each client. They also give the nodes their time of day.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/dialects/resp_conversation.h"
#include "common/replica/members/cluster_clock.h"
#include "common/sim/guests.h"

namespace kv::commands_sim {

/// An answer in RESP2.
struct Answer {
  char kind = 0;  // its first byte; 0: null
  std::string text;
  std::vector<Answer> elements;
};
using Words = std::vector<std::string>;

/// Takes one from the front. A conversation writes only whole answers.
Answer read_answer(ByteView& bytes);
Bytes requests_of(const std::vector<Words>& commands);

class Doors {
 public:
  /// The right clocks differ by so much at most. Those of a minority are wrong by up to two days.
  static constexpr Duration skew_max = std::chrono::milliseconds{4};
  /// A command without a reply ends as unknown after this time.
  static constexpr Duration timeout = std::chrono::seconds{2};

  class Connection;
  using Then = std::function<void(const std::vector<Answer>&)>;
  using Observer = std::function<void(const Command&, const Reply&)>;

  Doors(sim::World& world, std::uint32_t nodes);
  Doors(const Doors&) = delete;
  Doors& operator=(const Doors&) = delete;
  ~Doors();

  Connection& connect(NodeId node);
  /// To a door of its own. `observer` sees each command that this door sends, with its reply.
  Connection& connect_alone(NodeId node, Observer observer);
  /// Sends the commands at once. One call at a time for each connection. The run fails if they
  /// take longer than the manual says.
  void ask(Connection& connection, const std::vector<Words>& commands, Then then);
  /// For a connection that another class owns.
  commands::Runner& runner_of(NodeId node);
  /// As UDP and RPC do. With sim::in_process_bit, as a connection of the line protocol does.
  void submit(NodeId node, const Command& command, Service::Done done, std::uint64_t id_bits = 0);
  struct Process {
    const host::HostCore* host = nullptr;  // null while the node is down
    std::uint64_t number = 0;              // changes at each start and each end
  };
  const Process& process_of(NodeId node) { return processes_[node]; }
  void after(Duration delay, std::function<void()> task);
  /// See sim::Guests.
  void handle(const sim::Event& event);
  bool wind_down();
  /// Whether a script has run at the first feature level.
  bool has_met_first_level() const { return has_met_first_level_; }
  bool has_run_script() const { return has_run_script_; }

 private:
  class Door;

  Stamp stamp();
  void finish(std::uint64_t request, const Reply& reply);

  sim::World& world_;
  Random random_;
  Duration utc_at_start_;  // after a restore, the cluster already has a time
  commands::Server server_;
  ClusterClock clock_;
  std::vector<Duration> skews_;               // of each node
  std::size_t wrong_clocks_;                  // the first so many jump now and then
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

}  // namespace kv::commands_sim
