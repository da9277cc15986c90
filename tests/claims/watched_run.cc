#include "tests/claims/watched_run.h"

#include <fmt/format.h>

#include <utility>

#include "common/sim/note_files.h"
#include "common/sim/operator/operated_protocol.h"
#include "common/sim/simulator.h"
#include "tools/logs/files/log_lines.h"

namespace kv::claims {
namespace {

/// The time that a log has for this instant.
Micros logged_time(Instant at) {
  return run_start + at.time_since_epoch().count();
}

/// It looks at a replica after each of its steps, and also within a step.
class Watcher final : public sim::OperatedProtocol, public sim::NoteSink {
 public:
  Watcher(sim::OperatedProtocol& protocol, WatchedRun& run)
      : OperatedProtocol(protocol.operated()),
        protocol_(protocol),
        run_(run),
        truth_(run.truth),
        decoder_(decoder_of(truth_.phase)) {
    protocol.take_flags_from(
        [this](NodeId self, std::uint64_t seed) { return flags_of(self, truth_.nodes, seed); });
  }

  void watch(const sim::Simulator& simulator) { simulator_ = &simulator; }

  /// The IDs of client 7 begin with "c7." or "c7-".
  void take_history() {
    for (const checker::Operation& operation : simulator_->history()) {
      const auto time_of = [](checker::HistoryTime at) {
        return logged_time(std::chrono::time_point_cast<Duration>(at));
      };
      const Micros at = time_of(operation.call);
      for (auto [name, end] = names_.equal_range(at); name != end; ++name) {
        const std::string& id = name->second;
        if (id.substr(0, id.find_first_of(".-")) == fmt::format("c{}", operation.client)) {
          truth_.calls.emplace(id, truth_.history.size());
        }
      }
      truth_.history.push_back(
          {operation, {at, is_unknown(operation) ? INT64_MAX : time_of(operation.returned)}});
    }
  }

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
    return protocol_.make(self, nodes, seed);
  }
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override {
    return protocol_.serves_with(up, nodes);
  }
  bool may_lose_disk(NodeId node) override { return protocol_.may_lose_disk(node); }
  void will_be_reached(NodeId node) override { protocol_.will_be_reached(node); }
  std::vector<DisksOfCluster> voters_in_use(const Replica& replica) const override {
    return protocol_.voters_in_use(replica);
  }
  bool needs_majority() const override { return protocol_.needs_majority(); }
  bool reads_alone(const Replica& replica) const override { return protocol_.reads_alone(replica); }
  std::string choices() const override { return protocol_.choices(); }
  std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                      NodeId stepped) override {
    look_at(stepped);
    return protocol_.check(replicas, stepped);
  }

  /// Only the names of operations come from the log, since a history has none.
  void line(Instant at, NodeId node, Level level, std::string_view fields) override {
    std::string text;
    sim::append_virtual_time(text, at);
    text += fmt::format(" {} phase={} ", name_of(level), truth_.phase);
    text += node.value == 0 ? "" : fmt::format("node={} ", node.value);
    run_.lines.push_back({logged_time(at), text.append(fields)});
    if (node.value == 0 && fields.starts_with("event=request ")) {
      names_.emplace(logged_time(at), logs::text_in(fields, "op"));
    } else if (node.value != 0 && !fields.starts_with("event=crash") &&
               !fields.starts_with("event=refused why")) {
      look_at(node);
    }
  }
  void departs(const sim::Departure& message) override {
    const Micros at = logged_time(message.at);
    truth_.sent[message.msg] = {at, message.from.value, message.to.value,
                                decoder_.items_in(message.message, at, truth_)};
  }
  void arrives(Instant at, NodeId node, std::uint64_t msg) override {
    look_at(node);
    truth_.arrivals.emplace(logged_time(at), node.value);
    if (const auto sent = truth_.sent.find(msg); sent != truth_.sent.end()) {
      sent->second.arrived_at = sent->second.arrived_at.value_or(logged_time(at));
    }
  }
  void records(Instant at, NodeId node, std::uint64_t number, ByteView record) override {
    for (auto& [kind, position] : decoder_.facts_in(record, logged_time(at), truth_)) {
      const RecordOfNode fact{node.value, kind, std::move(position)};
      truth_.written.try_emplace(fact, logged_time(at));
      unsynced_[node].emplace(number, fact);
    }
  }
  void writes(Instant at, NodeId node, std::uint64_t /*written*/, std::uint64_t synced) override {
    auto& records = unsynced_[node];
    for (; !records.empty() && records.begin()->first < synced; records.erase(records.begin())) {
      truth_.durable.try_emplace(records.begin()->second, logged_time(at));
    }
  }
  void cuts(Instant at, std::uint32_t /*fault*/, sim::Link link, bool begins) override {
    truth_.cuts[{logged_time(at), {link.from.value, link.to.value}}] |= begins;
  }

 private:
  /// A crash may keep records that were not synced.
  void look_at(NodeId node) {
    if (simulator_ == nullptr) {
      return;
    }
    const Replica* const replica = simulator_->replica(node);
    const Micros now = logged_time(simulator_->now());
    NodeState state = replica == nullptr ? NodeState{} : decoder_.state_of(*replica, now, truth_);
    if (replica == nullptr) {
      writes(simulator_->now(), node, 0, UINT64_MAX);
    }
    auto& states = truth_.states[node.value];
    if (states.empty() || states.back().second != state) {
      states.emplace_back(now, std::move(state));
    }
  }

  sim::OperatedProtocol& protocol_;
  WatchedRun& run_;
  Truth& truth_;
  const Decoder decoder_;
  const sim::Simulator* simulator_ = nullptr;
  std::map<NodeId, std::multimap<std::uint64_t, RecordOfNode>> unsynced_;
  std::multimap<Micros, std::string> names_;
};

}  // namespace

WatchedRun watch_run(sim::Protocol& protocol, std::uint32_t phase, const sim::Scenario& scenario,
                     std::uint64_t seed) {
  WatchedRun run{.lines = {},
                 .truth = {.phase = phase,
                           .nodes = scenario.nodes,
                           .is_leaderless = protocol.choices().ends_with("leader none"),
                           .is_diskless = protocol.choices().starts_with("acceptor diskless")}};
  for (std::uint32_t node = 1; node <= scenario.nodes; ++node) {
    run.truth.states[node].emplace_back(logged_time({}), NodeState{.is_up = true});
  }
  Watcher watcher{dynamic_cast<sim::OperatedProtocol&>(protocol), run};
  sim::Simulator simulator{watcher, scenario, seed, &watcher};
  watcher.watch(simulator);
  run.violation = simulator.run().violation;
  run.truth.damaged_frames = simulator.counts().flips_caught;
  watcher.take_history();
  return run;
}

}  // namespace kv::claims
