// The nodes of a judged program as processes. It initializes them, gives them lines, reads their
// messages, and notices when one crashes, hangs, floods or prints something else.
#pragma once

#include <event2/bufferevent.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/os/log.h"
#include "tools/cluster/faults/fault_target.h"
#include "tools/cluster/replica_process.h"
#include "tools/judge/diagnosis/error_file.h"
#include "tools/judge/diagnosis/maelstrom_rules.h"
#include "tools/maelstrom/message.h"

namespace kv::judge {

/// Use it from its loop's thread.
class Programs final : public cluster::FaultTarget {
 public:
  static constexpr Duration init_timeout = std::chrono::seconds{10};
  /// A running node hangs if it gets messages and prints no line for so long.
  static constexpr Duration silence_max = std::chrono::seconds{12};
  static constexpr std::size_t line_bytes_max = std::size_t{16} * 1024 * 1024;
  // Of one node. More is a flood.
  static constexpr std::uint64_t lines_a_second_max = 20'000;
  static constexpr std::uint64_t bytes_a_second_max = std::uint64_t{128} * 1024 * 1024;
  /// That a node has not read. Further messages to it are lost.
  static constexpr std::size_t input_bytes_max = std::size_t{32} * 1024 * 1024;
  /// A longer file of standard error is emptied.
  static constexpr std::uint64_t error_bytes_max = std::uint64_t{16} * 1024 * 1024;
  /// Gets the whole line that has ended the run.
  static constexpr std::string_view bad_line_file = "bad_line.txt";

  struct Options {
    std::string program;  // a path
    std::vector<std::string> arguments;
    std::uint32_t nodes = 5;
    std::string dir;             // gets nN.err, data/nN and bad_line_file
    bool may_be_silent = false;  // silence_max does not apply
  };
  struct Events {
    /// An error is worded to follow "the line", and is the node's failure.
    std::function<Result<>(NodeId, const maelstrom::Message&, std::string_view line)> printed;
    /// Called once at most. After it, no message is passed on.
    std::function<void(const Error&)> failed;
    /// A new process gets its `init`. The node's last process has printed all its lines.
    std::function<void(NodeId)> started = [](NodeId) {};
    /// A node has lost its folder.
    std::function<void()> wiped = [] {};
  };

  Programs(sockets::EventLoop& loop, cluster::ProcessGuard& guard, host::Log& log,
           cluster::FaultyLinks& links, Options options, Events events);
  ~Programs() override;  // kills them

  /// Adds the line end. False if it is lost, because the node is down or reads too little.
  bool give(NodeId node, std::string_view line);
  /// Call it before a node gets the message of a client.
  void note_request(const maelstrom::Message& request) { rules_.note_request(request); }
  /// Call it often: it looks for nodes that hang.
  void watch(Instant now);
  /// For so long the clients have asked nothing, so a node may have had nothing to print.
  void excuse_silence(Duration time);
  /// For so long the machine has stalled, so a node could not even answer `init`.
  void excuse_stall(Duration time);
  /// The machine has refused a node its folder, pipe or process.
  bool has_failed_to_launch() const { return has_failed_to_launch_; }
  /// Whether all that run have answered `init`.
  bool are_ready() const;
  /// For the end of the run: lines about stack traces that the failure has not shown, and about
  /// messages that Maelstrom would reject.
  std::string remarks();

  Result<> kill(NodeId node) override;
  Result<> pause(NodeId node) override;
  Result<> resume(NodeId node) override;
  /// Also for the first start. `done` may be empty.
  void restart(NodeId node, Done done) override;
  Result<> wipe(NodeId node) override;
  bool is_down(NodeId node) const override { return of(node).process->is_ending(); }
  std::vector<NodeId> members() const override;
  std::uint32_t size() const override { return options_.nodes; }
  bool elects() const override { return false; }
  cluster::FaultyLinks* links() override { return &links_; }
  void note(Level level, std::string_view fields) override;

 private:
  struct Node {
    NodeId id;
    std::unique_ptr<cluster::ReplicaProcess> process;
    std::unique_ptr<bufferevent, sockets::Release<bufferevent_free>> input;
    ErrorFile errors;
    bool starts_again = false;
    bool is_ready = false;
    Done when_ready;
    Instant waits_since = never;  // for its next line
    std::string partial;          // the line that it prints now
    std::string last_line;        // its beginning
    std::uint64_t lines = 0;      // since its start
    Instant second_began{};
    std::uint64_t lines_in_second = 0;
    std::uint64_t bytes_in_second = 0;
  };

  Node& of(NodeId node) { return nodes_.at(node.value - 1); }
  const Node& of(NodeId node) const { return nodes_.at(node.value - 1); }
  std::string data_folder(NodeId node) const;
  Result<> launch(Node& node);
  void start(Node& node);
  void on_output(Node& node, std::string_view bytes);
  Result<> take_line(Node& node, std::string_view line);
  void on_ready(Node& node);
  void on_end(Node& node, const cluster::ReplicaProcess::End& end);
  std::string output_so_far(const Node& node) const;
  std::string keep_bad_line(std::string_view line) const;
  void fail(std::string why);

  sockets::EventLoop& loop_;
  host::LogWriter log_;
  cluster::FaultyLinks& links_;
  const Options options_;
  const Events events_;
  std::vector<Node> nodes_;
  MaelstromRules rules_;
  std::set<std::string> told_reasons_;
  bool has_failed_ = false;
  bool has_failed_to_launch_ = false;
};

}  // namespace kv::judge
