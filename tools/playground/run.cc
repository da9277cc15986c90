#include "tools/playground/run.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>
#include <variant>

#include "common/replica/loop/traffic.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/wire/log_events.h"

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

wire::JsonObject event_at(Instant at, std::string_view what) {
  return wire::JsonObject{}("t", micros(at))("e", what);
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
    run_.observe(stepped, replicas[stepped.value - 1]);
    return protocol_->check(replicas, stepped);
  }
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override {
    return protocol_->serves_with(up, nodes);
  }
  bool may_lose_disk(NodeId node) override { return protocol_->may_lose_disk(node); }
  void scale_down(std::size_t factor) override { protocol_->scale_down(factor); }
  void set_log_level(Level level) override { protocol_->set_log_level(level); }
  void use_default_timeouts() override { protocol_->use_default_timeouts(); }
  void use_default_limits() override { protocol_->use_default_limits(); }
  void limit_turn_work(std::uint64_t work) override { protocol_->limit_turn_work(work); }
  const Store* store_of(const Replica& replica) const override {
    return protocol_->store_of(replica);
  }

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
  if (std::ranges::any_of(added.faults, sim::Simulator::needs_preparation)) {
    return Error{"only the first scenario may have 'flood', 'damage' and 'disk=older'"};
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
    wire::JsonObject event = event_at(simulator_->now(), "broken");
    report(event("invariant", broken->invariant)("detail", broken->detail));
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

void Run::report(const wire::JsonObject& event) {
  events_ += events_.empty() ? "" : ",\n";
  events_ += event.text();
}

void Run::line(Instant at, NodeId node, Level level, std::string_view fields) {
  if (fields.starts_with(wire::event_field(wire::Event::send)) ||
      fields.starts_with(wire::event_field(wire::Event::receive)) ||
      fields.starts_with(wire::event_field(wire::Event::sync)) ||
      (node.value == 0 && level == Level::debug)) {
    return;  // departs(), writes(), cuts() and asks() report more
  }
  report(event_at(at, "line")("node", node.value)("text", fields));
}

void Run::departs(const sim::Departure& departure) {
  wire::JsonObject event = event_at(departure.at, "send");
  event("from", departure.from.value)("to", departure.to.value)("msg", departure.msg);
  event("arrives", departure.arrives ? std::optional{micros(*departure.arrives)} : std::nullopt);
  if (const std::optional<MessageLabel> label = host::label_of_shared(departure.message)) {
    event("name", label->name)("quiet", true);
  } else {
    event("name", view_->message_name(departure.message));
    view_->message(departure.from, departure.to, departure.message, event);
  }
  report(event);
}

void Run::writes(Instant at, NodeId node, std::uint64_t written, std::uint64_t synced) {
  report(event_at(at, "disk")("node", node.value)("written", written)("synced", synced));
}

void Run::strikes(Instant at, std::uint32_t fault, NodeId node, bool begins) {
  report(event_at(at, "fault")("fault", fault)("node", node.value)("begins", begins));
}

void Run::cuts(Instant at, std::uint32_t fault, sim::Link link, bool begins) {
  wire::JsonObject event = event_at(at, "cut");
  report(event("fault", fault)("from", link.from.value)("to", link.to.value)("begins", begins));
}

void Run::asks(Instant at, std::uint32_t asked, NodeId node) {
  report(event_at(at, "ask")("asked", asked)("node", node.value));
}

void Run::on_timer(NodeId node, const Replica* replica) {
  const Instant local = replica == nullptr ? never : view_->election_at(*replica);
  if (local == std::exchange(timers_[node.value - 1], local)) {
    return;
  }
  const auto due =
      local == never ? std::nullopt : std::optional{micros(simulator_->time_of(node, local))};
  report(event_at(simulator_->now(), "timer")("node", node.value)("due", due));
}

void Run::observe(NodeId node, const Replica* replica) {
  on_timer(node, replica);
  wire::JsonObject shown;
  shown("node", node.value)("up", replica != nullptr);
  if (replica != nullptr) {
    view_->replica(*replica, keys_, shown);
  }
  const std::string state = shown.text();
  std::string& before = seen_[node.value - 1];
  if (state == before) {
    return;
  }
  before = state;
  report(event_at(simulator_->now(), "node")("state", shown));
}

void Run::know_key(const std::string& key) {
  if (keys_.size() < keys_shown_max) {
    keys_.insert(key);
  }
}

}  // namespace kv::playground
