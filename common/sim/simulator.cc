#include "common/sim/simulator.h"

#include <algorithm>
#include <utility>

#include "common/checker/linearizability.h"
#include "common/checker/proof.h"
#include "common/core/check_argument.h"
#include "common/kv/items/budget.h"
#include "common/replica/members/handshake.h"
#include "common/replica/members/members.h"
#include "common/sim/clients.h"
#include "common/sim/machine/ailments.h"
#include "common/sim/machine/flood.h"
#include "common/sim/machine/node.h"
#include "common/sim/machine/volumes.h"
#include "common/sim/operator/operator_driver.h"
#include "common/sim/scenario/scenario_values.h"
#include "common/sim/triggers.h"
#include "common/sim/world.h"
#include "common/wire/logfmt.h"

namespace kv::sim {
namespace {

/// A new cluster needs at most this long until it can serve.
constexpr Duration time_to_begin = std::chrono::seconds{1};
/// An operator changes the members for at least this long, even in a run without faults.
constexpr Duration operated_min = std::chrono::milliseconds{1500};
constexpr std::uint64_t judging_steps_max = 20'000'000;  // about two seconds

// The ranks of planned events: see EventQueue.
constexpr std::uint64_t first_fault = nodes_max + 1;
constexpr std::uint64_t first_asked = first_fault + 2 * faults_max;
static_assert(first_asked + asked_max < planned_ranks);

/// Returns the replica's handshake. Its disk ID is 0 if the replica is down, or has no handshake.
Handshake handshake_of(const Replica* replica) {
  const auto* const members = dynamic_cast<const Members*>(replica);
  return members != nullptr && members->may_change() ? members->members().handshake : Handshake{};
}

std::string first_line_of(const Protocol& protocol, const Scenario& scenario) {
  wire::LogFields fields;
  fields.add(wire::Event::simulated)
      .add("nodes", scenario.nodes)
      .add("choices", protocol.choices());
  const auto* const operable = dynamic_cast<const OperatedProtocol*>(&protocol);
  if (operable != nullptr && operable->operated()) {
    fields.add("operated", "yes");
  }
  return std::move(fields).text();
}

/// Whether `time` is not negative, and so small that adding several such times can't overflow.
bool is_in_reach(Duration time) {
  return time >= Duration::zero() && time <= Duration::max() / 4;
}

void check_time(Duration at, Instant now) {
  check_argument(is_in_reach(at) && Instant{} + at >= now,
                 "the time `at` must be between the run's current time and Duration::max() / 4");
}

/// Checks that `who` names an existing node, if `who` is a node number; it may also be a role, or
/// empty. The check is skipped for an event that may never happen, because it waits for a trigger
/// or comes after the run's end. If such an event does happen, resolve() checks its node.
void check_node(std::string_view who, const auto& event, const Scenario& scenario) {
  const bool will_happen = event.when.empty() && (!scenario.ends || event.at <= *scenario.ends);
  if (NodeId node; will_happen && text::read_node(who, node)) {
    check_argument(node.value <= scenario.nodes,
                   "a node number in `who` or `to` must not exceed the scenario's `nodes`");
  }
}

void check_playable(const Asked& asked, const Scenario& scenario, Instant now) {
  check_node(asked.who, asked, scenario);
  check_time(asked.at, now);
}

void check_playable(const Fault& fault, const Scenario& scenario, Instant now) {
  check_node(fault.who, fault, scenario);
  check_node(fault.to, fault, scenario);
  check_time(fault.at, now);
  check_argument(!fault.lasts || is_in_reach(*fault.lasts),
                 "`lasts` must be from 0 to Duration::max() / 4, or empty for an endless fault");
  check_argument(fault.kind != FaultKind::flood || is_playable_flood(fault), why_flood_is_wrong);
}

/// Validates the scenario, because a program can build one that parse_scenario() would refuse.
Scenario playable(Scenario scenario) {
  check_argument(scenario.nodes > 0, "a scenario's `nodes` must be at least 1");
  check_argument(scenario.ends || !has_triggers(scenario),
                 "a scenario that uses `when` or `until` must set its end time, `ends`");
  for (const Fault& fault : scenario.faults) {
    check_playable(fault, scenario, {});
  }
  for (const Asked& asked : scenario.asked) {
    check_playable(asked, scenario, {});
  }
  return scenario;
}

void prepare_ailments(const Scenario& scenario, Protocol& protocol, World& world) {
  if (scenario.has_default_timeouts) {
    protocol.use_default_timeouts();
  }
  if (std::ranges::contains(scenario.faults, FaultKind::flood, &Fault::kind)) {
    protocol.use_default_limits();
  }
  if (const Duration read_kib = scenario.host.read_kib; read_kib > Duration{}) {
    // A real server begins no more reads in a turn once they have cost turn_work_default units of
    // work, which take about 6 ms (core/turn_budget.h). Here a KiB takes `read_kib` to read, so
    // set the limit to the work of as many bytes as can be read in the same 6 ms.
    constexpr Duration turn = std::chrono::milliseconds{6};
    const auto bytes = static_cast<std::uint64_t>(1024 * turn / read_kib);
    protocol.limit_turn_work(1 + bytes / commands::Budget::bytes_in_work);
  }
  // Replicas notice damaged memory by comparing their stores' checksums. Only the results of
  // commands with a timestamp enter that checksum. So these runs give each command a timestamp.
  if (std::ranges::contains(scenario.faults, FaultKind::damage, &Fault::kind)) {
    world.stamp = [](auto&&...) { return Stamp{.now_ms = 1'000'000}; };
  }
}

/// Whether anything depends on the moment at which the last fault has ended.
bool needs_calm(const Scenario& scenario) {
  return !scenario.ends || scenario.expect.answers_within || scenario.load.after > 0 ||
         scenario.disk.limit == SpaceLimit::hidden_quota;
}

/// Plans the end of the last fault, unless a fault still waits for a trigger.
void plan_calm(const Scenario& scenario, World& world) {
  const auto waits = [](const Fault& fault) { return !fault.when.empty() || !fault.until.empty(); };
  if (std::ranges::none_of(scenario.faults, waits)) {
    world.after(
        scenario.faults.empty() ? time_to_begin : Instant{} + calm_after(scenario) - world.now(),
        {.kind = EventKind::calm});
  }
}

/// Returns the history after a restore that ended at `restored`. The restore may have lost any
/// earlier write, so the earlier answers prove nothing.
std::vector<checker::Operation> after_restore(std::vector<checker::Operation> history,
                                              Instant restored) {
  for (checker::Operation& operation : history) {
    if (operation.call < restored) {
      operation.result = Status::unknown;
      operation.returned = checker::never_returned;
    }
  }
  return history;
}

}  // namespace

Simulator::Simulator(Protocol& protocol, Scenario scenario, std::uint64_t seed, NoteSink* notes,
                     Progress* progress)
    : scenario_(playable(std::move(scenario))),
      triggers_(std::make_unique<Triggers>(notes)),
      world_(std::make_unique<World>(scenario_, seed,
                                     has_triggers(scenario_) ? triggers_.get() : notes)),
      protocol_(protocol),
      progress_(progress),
      random_(world_->random_for("faults", 0)),
      clients_(std::make_unique<Clients>(*world_, scenario_)),
      replicas_(scenario_.nodes),
      active_(scenario_.faults.size()) {
  if (has_triggers(scenario_)) {
    protocol.set_log_level(Triggers::level_min);
  }
  if (scenario_.disk.snapshot_min > 0) {
    protocol.scale_down(scale_of(scenario_.disk));
  }
  prepare_ailments(scenario_, protocol, *world_);
  world_->trace({0}, Level::debug, first_line_of(protocol, scenario_));
  for (std::uint32_t i = 1; i <= scenario_.nodes; ++i) {
    nodes_.push_back(std::make_unique<Node>(*world_, protocol, scenario_, NodeId{i}));
    world_->plan(Duration{}, {.kind = EventKind::start, .target = i}, i);
  }
  scenario_.follows_restore ? begin_restore(seed) : begin_scenario(seed);
}

Simulator::~Simulator() = default;

Instant Simulator::now() const {
  return world_->now();
}

const std::optional<Violation>& Simulator::violation() const {
  return world_->violation();
}

const Counts& Simulator::counts() const {
  return world_->counts;
}

const Marks& Simulator::marks() const {
  return world_->marks;
}

std::uint64_t Simulator::fingerprint() const {
  return world_->fingerprint();
}

const std::vector<checker::Operation>& Simulator::history() const {
  return clients_->history();
}

const Replica* Simulator::replica(NodeId node) const {
  return nodes_.at(node.value - 1)->replica();
}

Instant Simulator::time_of(NodeId node, Instant local) const {
  return now() + nodes_.at(node.value - 1)->until(local);
}

/// Restores all nodes from `backup`, which the run's additional clients (Guests) supply. Does
/// nothing if the run may lose a disk, because a restored cluster can begin only if all its first
/// members still have their disks.
void Simulator::restore(const RestoredState* backup) {
  const auto harms_disk = [](const Fault& fault) { return fault.damage != DiskDamage::none; };
  if (backup == nullptr || world_->has_operator ||
      std::ranges::any_of(scenario_.faults, harms_disk)) {
    return;
  }
  // Don't restore if a disk stays slow forever. The cluster would keep the backup's feature level,
  // and below level 3, replicas don't report slow disks. So an election might never succeed.
  const auto stays_slow = [](const Fault& fault) {
    return fault.kind == FaultKind::disk && fault.state == DiskState::slow && !fault.lasts;
  };
  if (!has(backup->feature_level, Feature::slow_disk_reports) && scenario_.has_default_timeouts &&
      std::ranges::any_of(scenario_.faults, stays_slow)) {
    return;
  }
  std::vector<Bytes> chunks;
  protocol_.write_first_snapshot(*backup, [&chunks](ByteView each) { chunks.emplace_back(each); });
  for (std::size_t i = 0; i < nodes_.size() && !chunks.empty(); ++i) {
    nodes_[i]->restore(chunks);
  }
}

void Simulator::plan_scenario() {
  for (std::uint32_t i = 0; i < scenario_.faults.size(); ++i) {
    plan_fault(i);
  }
  for (std::uint32_t i = 0; i < scenario_.asked.size(); ++i) {
    plan_ask(i);
  }
  if (waiting_scenario_ || needs_calm(scenario_)) {
    plan_calm(scenario_, *world_);
  }
}

void Simulator::plan_fault(std::uint32_t index) {
  const Fault& fault = scenario_.faults[index];
  const Event begins{.kind = EventKind::fault_begins, .item = index};
  if (!fault.when.empty()) {
    return triggers_->arm(fault.when, Instant{} + fault.at, begins);
  }
  world_->plan(fault.at, begins, first_fault + 2 * std::uint64_t{index});
  plan_end(index);
}

void Simulator::plan_end(std::uint32_t index) {
  const Fault& fault = scenario_.faults[index];
  if (fault.lasts) {
    world_->plan(fault.at + *fault.lasts, {.kind = EventKind::fault_ends, .item = index},
                 first_fault + 2 * std::uint64_t{index} + 1);
  }
}

void Simulator::plan_ask(std::uint32_t index) {
  const Asked& asked = scenario_.asked[index];
  const Event asks{.kind = EventKind::ask, .item = index};
  if (!asked.when.empty()) {
    return triggers_->arm(asked.when, Instant{} + asked.at, asks);
  }
  clients_->await_ask();
  world_->plan(asked.at, asks, first_asked + index);
}

/// Schedules the events whose triggers have fired. In the scenario, each such trigger is replaced
/// by the time at which its event is due. So the run is the same as if the scenario had contained
/// these times from the beginning.
void Simulator::plan_triggered() {
  for (const Event& event : triggers_->take_fired()) {
    const Duration at = event.at.time_since_epoch();
    if (event.kind == EventKind::ask) {
      scenario_.asked[event.item].at = at;
      scenario_.asked[event.item].when = {};
      plan_ask(event.item);
      continue;
    }
    if (event.kind == EventKind::fault_begins) {
      scenario_.faults[event.item].at = at;
      scenario_.faults[event.item].when = {};
      plan_fault(event.item);
    } else {
      scenario_.faults[event.item].until = {};
      end(event.item, at);
    }
    if (needs_calm(scenario_)) {
      plan_calm(scenario_, *world_);
    }
  }
}

bool Simulator::needs_preparation(const Fault& fault) {
  return fault.kind == FaultKind::flood || fault.kind == FaultKind::damage ||
         fault.damage == DiskDamage::older;
}

std::uint32_t Simulator::add(const Fault& fault) {
  check_argument(!needs_preparation(fault),
                 "the faults `flood`, `damage` and `disk=older` can't be added during a run");
  check_argument(scenario_.faults.size() < faults_max,
                 "a scenario may have at most 10,000 faults (`faults_max`)");
  check_argument(fault.when.empty() && fault.until.empty(),
                 "a fault that is added during a run can't use `when` or `until`");
  check_playable(fault, scenario_, now());
  const auto index = static_cast<std::uint32_t>(scenario_.faults.size());
  scenario_.faults.push_back(fault);
  active_.emplace_back();
  plan_fault(index);
  return index;
}

void Simulator::end(std::uint32_t fault, Duration at) {
  Fault& ending = scenario_.faults.at(fault);
  check_argument(
      !ending.lasts && ending.when.empty() && ending.until.empty() && at > ending.at,
      "end() can't end this fault: the fault must begin before the end time `at`, and must not "
      "have `lasts`, `when` or `until` set");
  check_time(at, now());
  ending.lasts = at - ending.at;
  plan_end(fault);
}

void Simulator::add(const Asked& asked) {
  check_argument(scenario_.asked.size() < asked_max,
                 "a scenario may have at most 10,000 operations in `asked` (`asked_max`)");
  check_argument(asked.when.empty(), "an operation that is added during a run can't use `when`");
  check_playable(asked, scenario_, now());
  const auto index = static_cast<std::uint32_t>(scenario_.asked.size());
  scenario_.asked.push_back(asked);
  plan_ask(index);
}

Outcome Simulator::run() {
  run_until(scenario_.ends ? Instant{} + *scenario_.ends : never);
  if (!violation() && !is_void()) {
    clients_->check_open_operations();
  }
  if (!violation()) {
    count_left_out();
  }
  if (has_volumes(scenario_.disk) && !scenario_.ends) {
    judge_volumes();
  }
  if (!violation()) {
    judge_history();
  }
  if (auto wrong = !violation() && protocol_.guests && !is_void() ? protocol_.guests->judge()
                                                                  : std::nullopt) {
    world_->fail(wrong->invariant, std::move(wrong->detail));
  }
  return {.violation = violation(),
          .ended = now(),
          .counts = counts(),
          .fingerprint = world_->fingerprint(),
          .excuse = operated_ ? operated_->excuse() : Excuse::none};
}

/// Counts the parts of the scenario that have had no effect by the end of the run.
void Simulator::count_left_out() {
  const Scenario& whole = waiting_scenario_ ? *waiting_scenario_ : scenario_;
  const auto never_began = [&](const auto& event) {
    return waiting_scenario_ || !event.when.empty() || Instant{} + event.at > now();
  };
  Counts& counts = world_->counts;
  counts.operations_left_out += clients_->operations_left();
  counts.operations_left_out +=
      static_cast<std::uint64_t>(std::ranges::count_if(whole.asked, never_began));
  for (std::uint32_t i = 0; i < whole.faults.size(); ++i) {
    const auto awaits_point = [i](const auto& each) { return each->awaits_point_of(i); };
    counts.faults_skipped +=
        never_began(whole.faults[i]) || std::ranges::any_of(nodes_, awaits_point) ? 1 : 0;
  }
  const Expectations& expect = whole.expect;
  const auto is_unused = [this](Duration after) {
    return history().empty() || history().back().call < Instant{} + after;
  };
  for (const bool is_skipped : {expect.answers_within && !clients_->has_timed_answer(),
                                expect.same_leader_after && lasting_leader_ == NodeId{},
                                expect.successes_after && is_unused(*expect.successes_after)}) {
    counts.expectations_skipped += is_skipped ? 1 : 0;
  }
}

bool Simulator::run_until(Instant end) {
  while (!ended_) {
    const std::optional<Event> event = world_->next(end);
    if (!event) {
      return true;
    }
    step(*event);
    if (triggers_->has_fired()) {
      plan_triggered();
    }
    if (progress_ != nullptr) {
      *progress_ = {.now = now(), .steps = world_->counts.steps};
    }
    ended_ = (clients_->done() && (!flood_ || flood_->is_over()) &&
              (!protocol_.guests || protocol_.guests->wind_down())) ||
             world_->violation().has_value() || is_void();
  }
  return false;
}

void Simulator::step(const Event& event) {
  if (event.target == guest_client) {
    return protocol_.guests->handle(event);
  }
  if (event.target == flood_client) {
    return flood_->handle(event);
  }
  if (event.target == ailing_client) {
    return event.kind == EventKind::issue ? expose_damage() : world_->tells.give(event.item);
  }
  switch (event.kind) {
    case EventKind::message:
    case EventKind::request:
    case EventKind::run:
    case EventKind::sync_done:
    case EventKind::wake:
    case EventKind::snapshot:
    case EventKind::segment:
    case EventKind::start:
    case EventKind::busy:
      return step_node(event);
    case EventKind::connect:
      return (ended_drill_ ? ended_drill_ : operated_)->handle(event);
    case EventKind::operate:
      return operated_->handle(event);
    case EventKind::answer:
      return event.target == operator_client ? operated_->handle(event) : clients_->handle(event);
    case EventKind::issue:
    case EventKind::timeout_check:
      return clients_->handle(event);
    case EventKind::fault_begins:
      return begin_fault(event.item);
    case EventKind::fault_ends:
      return end_fault(event.item);
    case EventKind::link_heals:
      return heal_late(healing_[event.item]);
    case EventKind::calm:
      return become_calm();
    case EventKind::ask:
      return ask(event.item);
  }
}

/// Sends the scenario's operation. If it is addressed to a role that no node has now, it is
/// skipped.
void Simulator::ask(std::uint32_t index) {
  const Asked& asked = scenario_.asked[index];
  const NodeId node = resolve(asked.who);
  if (node.value != 0 && world_->logs()) {
    world_->notes().asks(now(), index, node);
  }
  clients_->ask(node, asked);
}

void Simulator::step_node(const Event& event) {
  Node& stepped = node({event.target});
  if (event.kind == EventKind::start) {
    stepped.start();
  } else {
    stepped.handle(event);
  }
  check_cluster(stepped.id());
}

void Simulator::check_cluster(NodeId stepped) {
  const Replica* const before =
      std::exchange(replicas_[stepped.value - 1], node(stepped).replica());
  if (before == nullptr && node(stepped).up()) {
    for (const auto& each : nodes_) {
      connect(stepped, each->id());
    }
  }
  if (operated_) {
    operated_->observe(stepped);
  }
  if (world_->violation() ||
      (operated_ && (operated_->is_void() || !operated_->has_one_cluster()))) {
    return;
  }
  check_damage(node(stepped));
  if (auto violation = ended_drill_ ? std::nullopt : check_sound_replicas(stepped)) {
    world_->fail(violation->invariant, std::move(violation->detail));
  }
  check_leader();
}

void Simulator::check_leader() {
  const std::optional<Duration>& after = scenario_.expect.same_leader_after;
  if (!after || now() < Instant{} + *after) {
    return;
  }
  if (lasting_leader_ == NodeId{}) {
    lasting_leader_ = resolve("leader");
    return;
  }
  for (const auto& each : nodes_) {
    if (each->plays("leader") != (each->id() == lasting_leader_)) {
      world_->fail(
          "the_leader_stays",
          "node " + std::to_string(each->id().value) +
              (each->plays("leader") ? " has become leader, although the leader must not change"
                                     : " has stepped down, although the leader must not change"));
    }
  }
}

bool Simulator::has_connections() const {
  return ended_drill_ || (operated_ && operated_->has_connections());
}

/// Gives each of the two nodes the other's handshake, as a new socket connection would.
void Simulator::connect(NodeId one, NodeId other) {
  if (has_connections()) {
    return;
  }
  for (const auto& [from, to] : {std::pair{one, other}, std::pair{other, one}}) {
    const Handshake handshake = handshake_of(node(from).replica());
    if (from != to && handshake.disk != 0) {
      world_->send(from, {.to = to, .message = wire::encode_handshake(handshake)});
    }
  }
}

// --- the end -------------------------------------------------------------------------------------

/// True if the run has had worse faults than the manual promises to survive. Such a run proves
/// nothing, so it ends early.
bool Simulator::is_void() const {
  return has_damaged_majority_ || (operated_ && operated_->is_void());
}

std::uint32_t Simulator::nodes_up() const {
  return static_cast<std::uint32_t>(std::ranges::count_if(nodes_, [](const auto& each) {
    return each->up() && !each->held_down() && !each->busy() && !each->is_damaged() &&
           each->verdict() != DataVerdict::damaged;
  }));
}

/// Called when the last fault has ended. From now on the clients must get answers, if enough nodes
/// remain. With an operator, that requirement begins only when the repair is over.
void Simulator::become_calm() {
  for (const auto& each : nodes_) {
    each->lift_hidden_quota();
  }
  if (operated_ && now() < began_ + operated_min) {
    return world_->after(began_ + operated_min - now(), {.kind = EventKind::calm});
  }
  if (operated_) {
    return operated_->begin_repair(scenario_.expect.answers_within.value_or(Duration{}));
  }
  const bool serves = protocol_.serves_with(nodes_up(), scenario_.nodes);
  if (!serves && now() < began_ + time_to_begin) {  // the nodes may still be starting
    return world_->after(began_ + time_to_begin - now(), {.kind = EventKind::calm});
  }
  demand_answers(serves);
}

void Simulator::demand_answers(bool serves) {
  world_->log_event({0}, Level::info,
                    wire::LogFields{}
                        .add(wire::Event::calm)
                        .add("up", nodes_up())
                        .add("serves", serves ? "yes" : "no")
                        .text());
  clients_->calm(serves, scenario_.expect.answers_within);
}

/// Lets the nodes run without clients for a while (a rest), and then checks their disk usage. A
/// node may still be catching up when the clients end. So a failed check is repeated after a second
/// rest, and after further rests as long as a disk keeps syncing.
void Simulator::judge_volumes() {
  constexpr int rests_max = 6;
  const auto is_running = [this] { return !violation() && !is_void(); };
  const auto count_syncs = [this] {
    std::uint64_t syncs = 0;
    for (const auto& each : nodes_) {
      syncs += each->disk_syncs();
    }
    return syncs;
  };
  // Runs the cluster for `length`. Returns whether any disk has synced meanwhile.
  const auto rest = [&](Duration length) {
    const std::uint64_t syncs = count_syncs();
    const Instant end = now() + length;
    while (const std::optional<Event> event = is_running() ? world_->next(end) : std::nullopt) {
      step(*event);
    }
    return count_syncs() != syncs;
  };
  std::optional<Violation> wrong;
  for (int rests = 1; rests <= rests_max; ++rests) {
    const bool has_worked = rest(volumes_rest);
    wrong.reset();
    for (const auto& each : nodes_) {
      wrong = wrong ? wrong : each->judge_volume();
    }
    if (!wrong || (rests > 1 && !has_worked)) {
      break;
    }
  }
  if (wrong && is_running()) {
    world_->fail(wrong->invariant, wrong->detail);
  }
  // Check that idle nodes take no more space. Once all disks are idle, assume that another program
  // needs the rest of the shared quota. The run fails if the nodes' files grow after that.
  // A slow disk can work for seconds on one step, whose syncs are counted at once.
  const auto is_slow = [](const Fault& fault) {
    return fault.kind == FaultKind::disk && fault.state == DiskState::slow && !fault.lasts;
  };
  Duration quiet = volumes_rest / 2;
  if (std::ranges::any_of(scenario_.faults, is_slow)) {
    quiet = 3 * volumes_rest;
    rest(quiet);
  }
  if (scenario_.disk.limit != SpaceLimit::volume && !rest(quiet)) {
    for (const auto& each : nodes_) {
      each->leave_rest_to_neighbour();
    }
    rest(quiet);
  }
}

void Simulator::judge_history() {
  const auto* const operable = dynamic_cast<const OperatedProtocol*>(&protocol_);
  const bool may_lose_writes =
      operable != nullptr && operable->restores() && !scenario_.expect.linearizable;
  const std::vector<checker::Operation> eased =
      may_lose_writes
          ? after_restore(history(), clients_->calm_since().value_or(now() + Duration{1}))
          : std::vector<checker::Operation>{};
  const std::vector<checker::Operation>& judged = may_lose_writes ? eased : history();
  const checker::CheckResult result =
      checker::check_history(judged, {.steps_max = judging_steps_max});
  if (result.verdict == checker::Verdict::not_linearizable) {
    world_->fail("the_history_is_linearizable",
                 "\n" + checker::prove(judged, result.counterexample).text);
  } else if (result.verdict == checker::Verdict::cannot_tell) {
    ++world_->counts.histories_not_judged;  // too many unknown results to decide
    world_->log_event({0}, Level::warn,
                      wire::LogFields{}.add(wire::Event::not_judged).add("why", result.why).text());
  }
}

/// Whether this fault happens in isolation: every message arrives in time, the hosts have their
/// default limits, and no other fault is active shortly before or after this one.
bool Simulator::is_undisturbed(const Fault& fault) const {
  const NetworkConfig& weather = scenario_.weather;
  const auto is_apart = [&](const Fault& other) {
    return &other == &fault || Instant{} + other.at >= now() + time_to_begin ||
           (other.lasts && other.when.empty() &&
            other.at + *other.lasts + other.healing + time_to_begin <= fault.at);
  };
  return weather.loss == Share{} && weather.flip == Share{} && weather.late == Share{} &&
         scenario_.host == HostSpec{} && std::ranges::all_of(scenario_.faults, is_apart);
}

/// Whether a running replica has a disk ID for that node in its member list.
bool Simulator::is_listed(NodeId node) const {
  return std::ranges::any_of(replicas_, [node](const Replica* replica) {
    const Handshake handshake = handshake_of(replica);
    const DiskOfMember* const member = handshake.list.find(node);
    return handshake.list.cluster != 0 && member != nullptr && member->disk != 0;
  });
}

}  // namespace kv::sim
