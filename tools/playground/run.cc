#include "tools/playground/run.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>
#include <variant>

#include "common/replica/loop/traffic.h"
#include "common/sim/scenario/scenario_text.h"

namespace kv::playground {
namespace {

/// Empty if the page does not offer this program with these flags.
ShownProtocol make_protocol(std::string_view program) {
  const std::size_t end = std::min(program.find(' '), program.size());
  const std::string_view name = program.substr(0, end);
  const std::string_view flags = program.substr(std::min(end + 1, program.size()));
  return name == "phase3_sim"                    ? shown_two_phase(flags, Level::info)
         : name == "phase4_sim"                  ? shown_paxos(flags, Level::error)
         : name == "phase5_sim" && flags.empty() ? shown_raft(flags, Level::info)
                                                 : ShownProtocol{};
}

std::string text_of(const sim::ScenarioError& error) {
  return "line " + std::to_string(error.line) + ": " + error.why;
}

std::uint64_t micros(Instant at) {
  return static_cast<std::uint64_t>(at.time_since_epoch().count());
}

}  // namespace

/// Reports each replica after its step, then runs the protocol's own checks.
class Run::Watched final : public sim::Protocol {
 public:
  Watched(Run& run, std::unique_ptr<sim::Protocol> protocol)
      : run_(run), protocol_(std::move(protocol)) {}

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
    return protocol_->make(self, nodes, seed);
  }
  std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                      NodeId stepped) override {
    run_.see(stepped, replicas[stepped.value - 1]);
    return protocol_->check(replicas, stepped);
  }
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override {
    return protocol_->serves_with(up, nodes);
  }
  bool may_lose_disk(NodeId node) override { return protocol_->may_lose_disk(node); }
  void scale_down(std::size_t factor) override { protocol_->scale_down(factor); }
  void note_at_least(Level level) override { protocol_->note_at_least(level); }

 private:
  Run& run_;
  std::unique_ptr<sim::Protocol> protocol_;
};

Result<std::unique_ptr<Run>> Run::make(std::string_view program, std::string_view scenario,
                                       std::uint64_t seed) {
  ShownProtocol made = make_protocol(program);
  if (made.protocol == nullptr) {
    return Error{"the playground can't run '" + std::string{program} + "'"};
  }
  auto parsed = sim::parse_scenario(scenario);
  if (const auto* wrong = std::get_if<sim::ScenarioError>(&parsed)) {
    return Error{text_of(*wrong)};
  }
  auto& whole = std::get<sim::Scenario>(parsed);
  if (!whole.ends) {
    return Error{"the scenario has no 'end' line: without one, a new action would change the past"};
  }
  return std::unique_ptr<Run>{
      new Run{std::move(made.protocol), std::move(made.view), std::move(whole), seed}};
}

Run::Run(std::unique_ptr<sim::Protocol> protocol, std::unique_ptr<View> view,
         sim::Scenario scenario, std::uint64_t seed)
    : surroundings_(sim::format_scenario(
          {.nodes = scenario.nodes, .weather = scenario.weather, .disk = scenario.disk})),
      view_(std::move(view)),
      protocol_(std::make_unique<Watched>(*this, std::move(protocol))),
      seen_(scenario.nodes),
      timers_(scenario.nodes, never) {
  for (const sim::Asked& asked : scenario.asked) {
    know_key(asked.key);
  }
  for (std::uint32_t key = 0; scenario.load.operations > 0 && key < scenario.load.keys; ++key) {
    know_key("k" + std::to_string(key));
  }
  for (const sim::Fault& fault : scenario.faults) {
    open_.push_back(!fault.lasts && fault.when.empty() && fault.until.empty());
  }
  simulator_ = std::make_unique<sim::Simulator>(*protocol_, std::move(scenario), seed,
                                                static_cast<sim::NoteSink*>(this));
}

Run::~Run() = default;

Result<> Run::act(std::string_view line) {
  auto parsed = sim::parse_scenario(surroundings_ + std::string{line});
  if (const auto* wrong = std::get_if<sim::ScenarioError>(&parsed)) {
    return Error{wrong->why};
  }
  const auto& added = std::get<sim::Scenario>(parsed);
  if (Result<> admitted = admit(added); !admitted) {
    return admitted;
  }
  for (const sim::Fault& fault : added.faults) {
    simulator_->add(fault);
    open_.push_back(!fault.lasts);
  }
  for (const sim::Asked& asked : added.asked) {
    know_key(asked.key);
    simulator_->add(asked);
  }
  return {};
}

Result<> Run::admit(const sim::Scenario& added) const {
  if (added.faults.size() + added.asked.size() != 1) {
    return Error{"an action must be one line that begins with 'at'"};
  }
  if (sim::has_triggers(added)) {
    return Error{"only the first scenario may have 'when' and 'until'"};
  }
  const Duration at = added.faults.empty() ? added.asked.front().at : added.faults.front().at;
  if (Instant{} + at <= now_) {
    return Error{"the action's time has passed: choose a later one"};
  }
  return {};
}

Result<> Run::end_fault(std::uint32_t number, Duration at) {
  if (number >= open_.size() || !open_[number]) {
    return Error{"the fault does not exist, or already has an end"};
  }
  if (Instant{} + at <= now_) {
    return Error{"the action's time has passed: choose a later one"};
  }
  open_[number] = false;
  simulator_->end(number, at);
  return {};
}

void Run::run_until(Duration at) {
  now_ = std::max(now_, Instant{} + at);
  simulator_->run_until(now_);
  const std::optional<sim::Violation>& broken = simulator_->violation();
  if (broken && !std::exchange(told_broken_, true)) {
    JsonObject event = begin(simulator_->now(), "broken");
    event("invariant", broken->invariant)("detail", broken->detail).end();
  }
}

std::string Run::fingerprint() const {
  std::array<char, 20> text{};
  std::snprintf(
      text.data(), text.size(), "%016llx",
      static_cast<unsigned long long>(sim::add_fingerprint(0, simulator_->fingerprint())));
  return text.data();
}

// --- events

JsonObject Run::begin(Instant at, const char* what) {
  events_ += events_.empty() ? "" : ",\n";
  JsonObject event{events_};
  event("t", micros(at))("e", what);
  return event;
}

void Run::line(Instant at, NodeId node, Level level, std::string_view fields) {
  if (fields.starts_with("event=send") || fields.starts_with("event=receive") ||
      fields.starts_with("event=sync") || (node.value == 0 && level == Level::debug)) {
    return;  // departs(), writes(), cuts() and asks() report more
  }
  begin(at, "line")("node", node.value)("text", fields).end();
}

void Run::departs(const sim::Departure& departure) {
  JsonObject event = begin(departure.at, "send");
  event("from", departure.from.value)("to", departure.to.value)("msg", departure.msg);
  event("arrives", departure.arrives ? std::optional{micros(*departure.arrives)} : std::nullopt);
  if (const std::optional<MessageLabel> label = host::label_of_shared(departure.message)) {
    event("name", label->name)("quiet", true);
  } else {
    event("name", view_->message_name(departure.message));
    view_->message(departure.from, departure.to, departure.message, event);
  }
  event.end();
}

void Run::writes(Instant at, NodeId node, std::uint64_t written, std::uint64_t synced) {
  begin(at, "disk")("node", node.value)("written", written)("synced", synced).end();
}

void Run::strikes(Instant at, std::uint32_t fault, NodeId node, bool begins) {
  begin(at, "fault")("fault", fault)("node", node.value)("begins", begins).end();
}

void Run::cuts(Instant at, std::uint32_t fault, sim::Link link, bool begins) {
  JsonObject event = begin(at, "cut");
  event("fault", fault)("from", link.from.value)("to", link.to.value)("begins", begins).end();
}

void Run::asks(Instant at, std::uint32_t asked, NodeId node) {
  begin(at, "ask")("asked", asked)("node", node.value).end();
}

void Run::see_timer(NodeId node, const Replica* replica) {
  const Instant local = replica == nullptr ? never : view_->election_at(*replica);
  if (local == std::exchange(timers_[node.value - 1], local)) {
    return;
  }
  const auto due =
      local == never ? std::nullopt : std::optional{micros(simulator_->time_of(node, local))};
  begin(simulator_->now(), "timer")("node", node.value)("due", due).end();
}

void Run::see(NodeId node, const Replica* replica) {
  see_timer(node, replica);
  std::string state;
  JsonObject shown{state};
  shown("node", node.value)("up", replica != nullptr);
  if (replica != nullptr) {
    view_->replica(*replica, keys_, shown);
  }
  shown.end();
  std::string& before = seen_[node.value - 1];
  if (state == before) {
    return;
  }
  before = state;
  JsonObject event = begin(simulator_->now(), "node");
  event.key("state") += state;
  event.end();
}

void Run::know_key(const std::string& key) {
  if (keys_.size() < keys_shown_max) {
    keys_.insert(key);
  }
}

}  // namespace kv::playground
