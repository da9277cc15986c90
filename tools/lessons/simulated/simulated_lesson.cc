#include "tools/lessons/simulated/simulated_lesson.h"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include <boost/json/parse.hpp>

#include "common/sim/note_files.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"

namespace kv::lessons {
namespace {

namespace json = boost::json;

/// As in tools/playground/page/scenario.js.
constexpr std::string_view surroundings =
    "load clients=1 operations=0\nnetwork delay=5ms..10ms\ndisk sync=1ms..3ms\n";

/// From the fields of View::replica().
ReplicaState state_in(const json::object& fields) {
  const auto list = [&fields](std::string_view name) {
    return fields.contains(name) ? fields.at(name).as_array() : json::array{};
  };
  ReplicaState state{.is_up = true,
                     .leads = fields.contains("role") && fields.at("role") == "leader"};
  for (const json::value& entry : list("log")) {
    state.log[entry.at("place").to_number<std::uint64_t>()] = {
        .text = entry.at("text").as_string().c_str(),
        .term = entry.at("term").to_number<std::uint64_t>(),
        .ballot = entry.at("ballot").as_string().c_str(),
        .is_final = entry.at("chosen").as_bool()};
  }
  for (const json::value& lock : list("locks")) {
    state.locked.emplace_back(lock.at("key").as_string().c_str());
  }
  if (const json::value* const store = fields.if_contains("store")) {
    for (const auto& item : store->as_object()) {
      state.store[item.key_c_str()] = item.value().as_string().c_str();
    }
  }
  return state;
}

/// Stands between the simulator and the protocol, and keeps the lines and the states.
class Recorder final : public sim::Protocol, public sim::NoteSink {
 public:
  Recorder(playground::ShownProtocol shown, std::uint32_t phase, const sim::Scenario& scenario)
      : shown_(std::move(shown)), phase_(phase) {
    for (const sim::Asked& asked : scenario.asked) {
      keys_.insert(asked.key);
    }
  }

  LessonRun play(const sim::Scenario& scenario, std::uint64_t seed) {
    sim::Simulator simulator{*this, scenario, seed, this};
    simulator_ = &simulator;
    const sim::Outcome outcome = simulator.run();
    simulator_ = nullptr;
    // A lesson finds and explains the wrong answers in the history itself.
    if (outcome.violation && outcome.violation->invariant != "the_history_is_linearizable") {
      remember(outcome.violation);
    }
    run_.history = simulator.history();
    return std::move(run_);
  }

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
    return shown_.protocol->make(self, nodes, seed);
  }
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override {
    return shown_.protocol->serves_with(up, nodes);
  }
  std::string choices() const override { return shown_.protocol->choices(); }
  std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                      NodeId stepped) override {
    look_at(stepped.value, replicas[stepped.value - 1]);
    if (!run_.broken_invariant) {
      remember(shown_.protocol->check(replicas, stepped));
    }
    return std::nullopt;
  }

  void line(Instant at, NodeId node, Level level, std::string_view fields) override {
    std::string text;
    sim::append_virtual_time(text, at);
    text += fmt::format(" {} phase={} ", name_of(level), phase_);
    text += node.value == 0 ? "" : fmt::format("node={} ", node.value);
    run_.lines.push_back({logged_time(at), text.append(fields)});
  }

  void departs(const sim::Departure& sent) override {
    if (shown_.view->message_name(sent.message) == "accept") {
      wire::JsonObject fields;
      shown_.view->message(sent.from, sent.to, sent.message, fields);
      run_.proposals[sent.msg] = json::parse(fields.text()).at("text").as_string().c_str();
    }
  }

 private:
  logs::Micros logged_time(Instant at) {
    std::string text;
    sim::append_virtual_time(text, at);
    return time_.read(text + ' ').value_or(0);
  }

  void remember(const std::optional<sim::Violation>& violation) {
    if (violation && !run_.broken_invariant) {
      run_.broken_invariant = violation->invariant;
    }
  }

  void look_at(std::uint32_t node, const Replica* replica) {
    ReplicaState state = states_[node];
    state.is_up = false;
    if (replica != nullptr) {
      wire::JsonObject fields;
      shown_.view->replica(*replica, keys_, fields);
      state = state_in(json::parse(fields.text()).as_object());
    }
    if (std::exchange(states_[node], state) != state) {
      run_.changes.push_back({logged_time(simulator_->now()), node, std::move(state)});
    }
  }

  playground::ShownProtocol shown_;
  std::uint32_t phase_;
  std::set<std::string> keys_;
  const sim::Simulator* simulator_ = nullptr;
  logs::TimeReader time_;
  std::map<std::uint32_t, ReplicaState> states_;
  LessonRun run_;
};

}  // namespace

Result<LessonRun> simulate(const Lesson& lesson, playground::ShownProtocol shown) {
  if (shown.protocol == nullptr) {
    return Error{fmt::format("{}: a lesson can't have the flags '{}'", lesson.path, lesson.flags)};
  }
  const auto parsed = sim::parse_scenario(lesson.scenario + std::string{surroundings}, {});
  if (const auto* const error = std::get_if<sim::ScenarioError>(&parsed)) {
    return Error{fmt::format("{}:{}: {}", lesson.path, error->line, error->why)};
  }
  const auto& scenario = std::get<sim::Scenario>(parsed);
  return Recorder{std::move(shown), lesson.phase, scenario}.play(scenario, lesson.seed);
}

}  // namespace kv::lessons
