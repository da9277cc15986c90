// One run of one protocol: the simulator of phaseN_sim, which here takes faults and operations
// while it plays, and reports every event as JSON.
//
// `program --seed SEED --scenario FILE` plays the same run, event by event, if FILE has the same
// actions. Both have the same fingerprint.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/sim/protocol.h"
#include "common/sim/simulator.h"
#include "tools/playground/views/view.h"

namespace kv::playground {

/// The values of so many keys are shown. The protocol serves more.
inline constexpr std::size_t keys_shown_max = 12;

class Run final : private sim::NoteSink {
 public:
  /// `program` is a command without its path: "phase4_sim --leader none". Fails if the program or
  /// a flag is unknown, or the scenario is wrong or has no `end`.
  static Result<std::unique_ptr<Run>> make(std::string_view program, std::string_view scenario,
                                           std::uint64_t seed);
  ~Run() override;

  /// Adds a line of a scenario: `at`, a time in the future, and a fault or an operation.
  Result<> act(std::string_view line);
  /// Ends fault `number` at `at`, a time in the future. The first fault is 0.
  Result<> end_fault(std::uint32_t number, Duration at);

  /// Plays up to `at`, or until an invariant breaks.
  void run_until(Duration at);

  /// All events since forget_events(): objects with commas between them. Each has its time `t` in
  /// microseconds, and its kind `e`:
  ///   send     from, to, msg, arrives (null: lost), and the fields of View::message()
  ///   node     its state has changed: node, up, and the fields of View::replica()
  ///   disk     node, written, synced: records since the node started
  ///   timer    node, due: when it will try to become leader (null: it has no such timer)
  ///   fault    fault (its number), node (0: none), begins (false: it ends)
  ///   cut      fault, from, to, begins: that fault cuts a link in one direction
  ///   ask      asked (the operation's number), node: a new client asks that node
  ///   line     node (0: clients and faults), text: a line of the log
  ///   broken   invariant, detail: the run ends here
  const std::string& events() const { return events_; }
  void forget_events() { events_.clear(); }

  /// As the program prints it.
  std::string fingerprint() const;

 private:
  class Watched;

  Run(std::unique_ptr<sim::Protocol> protocol, std::unique_ptr<View> view, sim::Scenario scenario,
      std::uint64_t seed);

  void line(Instant at, NodeId node, Level level, std::string_view fields) override;
  void departs(const sim::Departure& departure) override;
  void writes(Instant at, NodeId node, std::uint64_t written, std::uint64_t synced) override;
  void strikes(Instant at, std::uint32_t fault, NodeId node, bool begins) override;
  void cuts(Instant at, std::uint32_t fault, sim::Link link, bool begins) override;
  void asks(Instant at, std::uint32_t asked, NodeId node) override;
  void on_timer(NodeId node, const Replica* replica);
  void observe(NodeId node, const Replica* replica);
  void know_key(const std::string& key);
  void report(const wire::JsonObject& event);
  Result<> admit(const sim::Scenario& added) const;

  /// The scenario's lines on which an action depends, such as `network` for a storm.
  const std::string surroundings_;
  std::unique_ptr<View> view_;
  std::unique_ptr<Watched> protocol_;
  std::set<std::string> keys_;
  std::vector<std::string> seen_;  // by node: the last state that was reported
  std::vector<Instant> timers_;    // by node: the same for its timer, by its own clock
  std::vector<bool> open_;         // by fault: it has no end yet
  std::string events_;
  bool told_broken_ = false;
  Instant now_{};
  std::unique_ptr<sim::Simulator> simulator_;
};

}  // namespace kv::playground
