// Runs the nodes of a judged program as processes. The class Programs initializes the nodes, writes
// to their input, and reads their messages. It notices when a node crashes, hangs, floods its
// output, or prints a line that is not a message.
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

/// Use this class only from the thread of its event loop.
class Programs final : public cluster::FaultTarget {
 public:
  static constexpr Duration init_timeout = std::chrono::seconds{10};
  /// A running node counts as hung if it gets messages, but prints no line for this time.
  static constexpr Duration silence_max = std::chrono::seconds{12};
  static constexpr std::size_t line_bytes_max = std::size_t{16} * 1024 * 1024;
  // The limits of one node's output. A node that exceeds either limit ends the run.
  static constexpr std::uint64_t lines_a_second_max = 20'000;
  static constexpr std::uint64_t bytes_a_second_max = std::uint64_t{128} * 1024 * 1024;
  /// The limit of the input that a node has not read yet. Further messages to that node are lost.
  static constexpr std::size_t input_bytes_max = std::size_t{32} * 1024 * 1024;
  /// A node's file of standard error is emptied when it grows beyond this size.
  static constexpr std::uint64_t error_bytes_max = std::uint64_t{16} * 1024 * 1024;
  /// If a line of a node's output ends the run, this file gets the whole line.
  static constexpr std::string_view bad_line_file = "bad_line.txt";

  struct Options {
    std::string program;  // the path of the executable
    std::vector<std::string> arguments;
    std::uint32_t nodes = 5;
    std::string dir;  // the folder for nN.err, data/nN and bad_line_file
    /// If true, a node that prints nothing for silence_max does not count as hung.
    bool may_be_silent = false;
  };
  struct Events {
    /// A node has printed a message. A returned error ends the run as that node's failure. The
    /// error's text has no subject, because "line N of the output" is put before it.
    std::function<Result<>(NodeId, const maelstrom::Message&, std::string_view line)> printed;
    /// The run has failed. This is called at most once, and `printed` is not called afterwards.
    std::function<void(const Error&)> failed;
    /// A new process of the node is about to get its `init`. All output of the node's previous
    /// process has been read.
    std::function<void(NodeId)> started = [](NodeId) {};
    /// A fault is deleting a node's data folder.
    std::function<void()> wiped = [] {};
  };

  Programs(host::EventLoop& loop, host::ProcessGuard& guard, host::Log& log,
           cluster::FaultyLinks& links, Options options, Events events);
  ~Programs() override;  // kills the nodes

  /// Writes the line and a line end to the node's input. Returns false if the line is lost, because
  /// the node is down or has too much unread input.
  bool give(NodeId node, std::string_view line);
  /// Call this before a node gets a client's request, so that the node's answer can be checked
  /// against Maelstrom's rules.
  void record_request(const maelstrom::Message& request) { rules_.record_request(request); }
  /// Looks for nodes that hang. Call this often.
  void watch(Instant now);
  /// Lets the running nodes stay silent for `time` longer before they count as hung. The clients
  /// have sent nothing for that time, so a node may have had nothing to print.
  void excuse_silence(Duration time);
  /// Adds `time` to the timeouts of all nodes, including init_timeout, because the machine has
  /// stalled for that time.
  void excuse_stall(Duration time);
  /// Whether the judge could not create a node's folder, pipe or process.
  bool has_failed_to_launch() const { return has_failed_to_launch_; }
  /// Whether all running nodes have answered `init`.
  bool are_ready() const;
  /// Returns lines for the end of the run. The lines describe the stack traces that no error
  /// message has shown yet, and the messages that Maelstrom would reject.
  std::string remarks();

  Result<> kill(NodeId node) override;
  Result<> pause(NodeId node) override;
  Result<> resume(NodeId node) override;
  /// Starts or restarts the node. If the node runs, it is killed first. `done` may be empty.
  void restart(NodeId node, Done done) override;
  Result<> wipe(NodeId node) override;
  bool is_down(NodeId node) const override { return of(node).process->is_ending(); }
  std::vector<NodeId> members() const override;
  std::uint32_t size() const override { return options_.nodes; }
  bool elects() const override { return false; }
  cluster::FaultyLinks* links() override { return &links_; }
  void log_event(Level level, std::string_view fields) override;

 private:
  struct Node {
    NodeId id;
    std::unique_ptr<cluster::ReplicaProcess> process;
    std::unique_ptr<bufferevent, host::Release<bufferevent_free>> input;
    ErrorFile errors;
    bool starts_again = false;
    bool is_ready = false;
    Done when_ready;
    Instant waits_since = never;  // since when the judge has waited for the node's next line
    std::string partial;          // the unfinished line of the node's output
    std::string last_line;        // the beginning of the last complete line
    std::uint64_t lines = 0;      // the lines printed since the node's start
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

  host::EventLoop& loop_;
  host::LogWriter log_;
  cluster::FaultyLinks& links_;
  const Options options_;
  const Events events_;
  std::vector<Node> nodes_;
  MaelstromRules rules_;
  std::set<std::string> reported_reasons_;
  bool has_failed_ = false;
  bool has_failed_to_launch_ = false;
};

}  // namespace kv::judge
