#include "common/sim/operator/operated_cluster.h"

#include <algorithm>
#include <utility>

#include "common/sim/operator/restore_drill.h"
#include "common/wire/logfmt.h"

namespace kv::sim {
namespace {

bool breaks_leases(const Fault& fault) {
  return fault.kind == FaultKind::clock &&
         (fault.jump > Duration{} || fault.rate < percent(95) || fault.rate > percent(105));
}

}  // namespace

OperatedCluster::OperatedCluster(World& world, OperatedProtocol& protocol,
                                 const std::vector<std::unique_ptr<Node>>& nodes,
                                 const OperatorHabits& habits, Callbacks callbacks)
    : world_(world),
      protocol_(protocol),
      nodes_(nodes),
      habits_(habits),
      callbacks_(std::move(callbacks)),
      random_(world.random_for("flags", 0)),
      machines_(nodes.size()),
      finder_(protocol, habits.founders),
      operator_(*this, static_cast<std::uint32_t>(nodes.size()), habits,
                world.random_for("operator", 0)),
      strikes_(random_.chance(0.3)),
      strike_loses_disk_(random_.chance(protocol.needs_majority() ? 0.02 : 0.06)) {
  for (std::uint32_t i = 0; i < machines_.size(); ++i) {
    machines_[i].flags = i < habits_.founders ? Flags::founder : Flags::join;
  }
  protocol.take_flags_from(
      [this](NodeId self, std::uint64_t seed) { return flags_of(self, seed); });
  world_.after(std::chrono::milliseconds{50}, {.kind = EventKind::operate});
  if (habits.has_addresses) {
    connect_nodes();
  }
}

void OperatedCluster::connect_nodes() {
  own_connections_ = std::make_unique<Connections>(
      world_, static_cast<std::uint32_t>(nodes_.size()),
      Connections::Callbacks{
          .is_paused = [this](NodeId id) { return node(id).paused(); },
          .send_handshake = [this](NodeId to, NodeId from,
                                   const Handshake& its) { node(to).hear(from, its); }});
  connections_ = own_connections_.get();
  for (const auto& each : nodes_) {
    each->use(*connections_);
  }
}

void OperatedCluster::take_over(RestoreDrill& drill) {
  check(habits_.founders == 0 && !habits_.has_addresses);
  drill_ = &drill;
  connections_ = &drill.connections();
  for (Machine& each : machines_) {
    each.flags = Flags::restored;
  }
}

void OperatedCluster::handle(const Event& event) {
  if (event.kind == EventKind::connect) {
    return connections_->handle(event);
  }
  if (event.kind == EventKind::operate) {
    return look();
  }
  const Told told = world_.tells[event.item];
  world_.tells.give(event.item);
  if (told.id == last_change_.id && told.reply.status == Status::ok) {
    check_done(last_change_);
    world_.marks.insert(std::string{command_of(last_change_.what.verb)} + " is done;");
  }
  operator_.on_answer(told.id.value - operators_request(0).value, told.reply);
}

void OperatedCluster::begin_repair(Duration within) {
  repair_until_ = world_.now() + within + repair_time_max;
  operator_.begin_repair();
}

void OperatedCluster::look() {
  empty_damaged_replicas();
  if (awaits_damage_ && repair_until_ == never) {
    return world_.after(std::chrono::milliseconds{500}, {.kind = EventKind::operate});
  }
  const Duration pause = operator_.look(world_.now());
  if (operator_.is_done()) {
    return callbacks_.after_repair(true);
  }
  if (repair_until_ != never && finder_.lacks_disks()) {
    record_excuse(Excuse::disks_lost);
    return callbacks_.after_repair(false);
  }
  if (world_.now() + lossless_repair_time > repair_until_) {
    world_.network.stop_losing();
    world_.hosts_drop_messages = false;
  }
  if (world_.now() > repair_until_) {
    return world_.fail(
        "every_member_answers_after_the_repair",
        "the repair of the cluster did not finish in time; the operator still waits for " +
            operator_.waits_for());
  }
  world_.after(pause, {.kind = EventKind::operate});
}

/// Empties each replica with damaged data, as docs/operations/ailing.md says. The operator then
/// replaces it like any lost disk.
void OperatedCluster::empty_damaged_replicas() {
  for (const auto& each : nodes_) {
    if (each->verdict() == DataVerdict::damaged) {
      awaits_damage_ = false;
      finder_.lose_disk(each->id(), false);
      start_empty(each->id());
    }
  }
}

// --- what only the simulator sees ----------------------------------------------------------------

void OperatedCluster::observe(NodeId node) {
  const Node& stepped = this->node(node);
  finder_.observe(node, stepped.replica());
  if (const std::uint64_t old = machine(node).emptied_disk;
      old != 0 && finder_.disk_of(node) == old) {
    world_.fail("an_empty_disk_gets_a_new_id",
                "node " + std::to_string(node.value) +
                    " still has its old disk ID after its directory was emptied");
  }
  if (stepped.refused() && !machine(node).was_refused) {
    finder_.lose_disk(node, false);
  }
  machine(node).was_refused = stepped.refused();
  if (is_void() && excuse_ == Excuse::none) {
    record_excuse(finder_.for_wrong_answers());
  }
}

void OperatedCluster::on_fault(std::uint32_t index, const Fault& fault, NodeId node) {
  if (breaks_leases(fault)) {
    finder_.void_leases();
  }
  Machine& struck = machine(node);
  if (fault.kind == FaultKind::crash && !fault.lasts && fault.until.empty()) {
    struck.deaths.push_back(index);
    finder_.lose_disk(node, false);
  }
  if (fault.damage == DiskDamage::wiped || fault.damage == DiskDamage::older) {
    const bool is_older = fault.damage == DiskDamage::older;
    on_emptied(node);
    struck.emptied_disk = is_older ? 0 : struck.emptied_disk;
    finder_.lose_disk(node, is_older);
    finder_.replace_directory(node);
    struck.flags = is_older ? struck.flags_at_last_start : Flags::undecided;
  }
}

void OperatedCluster::on_emptied(NodeId id) {
  machine(id).emptied_disk = finder_.disk_of(id);
  machine(id).emptied_until = std::max(world_.now(), world_.last_arrival_from(id));
}

DisksOfCluster OperatedCluster::newest_list() const {
  DisksOfCluster newest;
  for (const auto& each : nodes_) {
    if (const auto* const replica = dynamic_cast<const Members*>(each->replica())) {
      DisksOfCluster list = replica->members().handshake.list;
      if (list.version > newest.version) {
        newest = std::move(list);
      }
    }
  }
  return newest;
}

/// Checks a change of the members that was answered with ok. The replica that answered must show
/// the change. That replica must not be outdated: no newer member list that contradicts the change
/// may have existed at the time of the request. An `add` may list the disk ID of an emptied
/// directory only if that directory's last messages were still in flight.
void OperatedCluster::check_done(const Change& change) {
  const auto* const replica = dynamic_cast<const Members*>(node(change.at).replica());
  if (replica == nullptr || moves_leadership(change.what.verb)) {
    return;
  }
  if (change.what.verb == MemberVerb::raise) {
    if (replica->feature_level() < change.what.feature_level) {
      world_.fail("a_change_that_is_ok_is_done",
                  "`raise` was answered with ok, but the feature level has not risen");
    }
    return;
  }
  const NodeId changed = change.what.node;
  const MemberList list = replica->members();
  const auto member = std::ranges::find(list.members, changed, &Member::node);
  const MemberState state = member == list.members.end() ? MemberState::leaving : member->state;
  const DiskOfMember* const listed = list.handshake.list.find(changed);
  const bool has_emptied_disk = listed != nullptr && listed->disk != 0 &&
                                listed->disk == machine(changed).emptied_disk &&
                                machine(changed).emptied_until < change.asked;
  const bool adds = change.what.verb == MemberVerb::add;
  const bool is_shown =
      adds ? state == MemberState::voter && !has_emptied_disk : state == MemberState::leaving;
  const bool is_outdated = change.newest.version > list.handshake.list.version &&
                           (change.newest.find(changed) != nullptr) != adds;
  if (!is_shown || is_outdated) {
    world_.fail("a_change_that_is_ok_is_done",
                "`" + std::string{command_of(change.what.verb)} + "` of node " +
                    std::to_string(changed.value) +
                    " was answered with ok, but the member list does not show that change");
  }
}

void OperatedCluster::record_excuse(Excuse excuse) {
  excuse_ = excuse;
  world_.log_event({0}, Level::warn,
                   wire::LogFields{}.add(wire::Event::excused).add("why", name_of(excuse)).text());
}

/// Chooses the flags for a node's start. The manual prescribes --join for a new directory. By
/// mistake, the operator sometimes uses the flags with which the node first founded the cluster.
/// The simulator makes that mistake more often where the cluster promises to survive it.
OperatedProtocol::Flags OperatedCluster::flags_of(NodeId self, std::uint64_t seed) {
  Machine& starting = machine(self);
  const bool is_reached = std::exchange(starting.is_reached, false);
  if (starting.flags == Flags::undecided) {
    if (connections_) {
      connections_->forget_flags(self);
    }
    const double often = is_reached ? 0.8 : 0.1;
    starting.flags =
        self.value <= habits_.founders && random_.chance(often) ? Flags::founder : Flags::join;
  }
  starting.flags_at_last_start = starting.flags;
  if (starting.flags == Flags::restored) {
    return drill_->flags_of(self, seed);
  }
  if (drill_ != nullptr) {
    drill_->connections().set_descent(self, false, "");
  }
  // A replica without peers can't be started with --join.
  const bool founds = starting.flags == Flags::founder || nodes_.size() == 1;
  if (founds) {
    finder_.start_as_founder(self, is_reached);
  }
  std::vector<NodeId> named = first_nodes(founds ? habits_.founders : nodes_.size());
  if (!founds) {
    std::erase(named, self);
  }
  if (connections_) {
    connections_->write_flags(self, named);
  }
  const bool is_old = habits_.upgrades && self.value == 1 && starting.first_seed == 0;
  const FeatureLevel old_level = seed % 3 == 0 ? newest_feature_level - 1 : first_feature_level;
  starting.first_seed = starting.first_seed == 0 ? seed : starting.first_seed;
  return {.nodes = std::move(named),
          .seed = habits_.keeps_seed ? starting.first_seed : seed,
          .feature_level_max = is_old ? old_level : newest_feature_level};
}

// --- the console ---------------------------------------------------------------------------------

NodeStatus OperatedCluster::status(NodeId id) const {
  using enum NodeStatus::State;
  const Node& asked = node(id);
  NodeStatus status;
  if (!asked.up() || asked.paused()) {
    status.state = asked.up() ? silent : asked.refused() ? damaged : down;
    return status;
  }
  MemberList list = dynamic_cast<const Members&>(*asked.replica()).members();
  status.state = list.handshake.state == DiskMemberState::waiting ? refused : running;
  status.leader = list.leader;
  status.members = std::move(list.members);
  for (const auto& peer : nodes_) {
    if (!peer->up() || peer->paused() || !world_.network.open({id, peer->id()}) ||
        !world_.network.open({peer->id(), id})) {
      status.missing.push_back(peer->id());
    }
  }
  return status;
}

void OperatedCluster::stop(NodeId id) {
  log_command("stop", id);
  node(id).arm(stopped_by_operator, CrashPoint::now, DiskDamage::none);
  callbacks_.after_step(id);
}

void OperatedCluster::start(NodeId id) {
  log_command("start", id);
  node(id).lift(stopped_by_operator);
  callbacks_.after_step(id);
}

void OperatedCluster::start_empty(NodeId id) {
  // This call only tells the protocol's invariants that the disk is lost, so its result is ignored.
  static_cast<void>(protocol_.may_lose_disk(id));
  node(id).arm(stopped_by_operator, CrashPoint::now, DiskDamage::wiped);
  callbacks_.after_step(id);
  on_emptied(id);
  if (connections_) {
    connections_->forget_flags(id);
    if (random_.chance(0.5)) {
      connections_->replace_machine(id);
    }
  }
  finder_.give_up_disk(id);
  finder_.replace_directory(id);
  machine(id).flags = random_.chance(0.2) ? Flags::undecided : Flags::join;
  for (const std::uint32_t death : std::exchange(machine(id).deaths, {})) {
    node(id).lift(death);
  }
  start(id);
}

void OperatedCluster::change(NodeId at, std::uint64_t number, const MemberChange& change) {
  log_command(command_of(change.verb), change.node, at);
  MemberChange typed = change;
  if (!change.dead) {  // --force, for which `quintet ctl` names every member
    finder_.void_leases();
    typed.dead = first_nodes(nodes_.size());
  }
  if (connections_ && change.verb == MemberVerb::add) {
    const bool errs = repair_until_ == never && random_.chance(0.1);
    typed.address =
        errs ? connections_->wrong_address_of(change.node) : connections_->address_of(change.node);
  }
  last_change_ = {.id = operators_request(number),
                  .at = at,
                  .what = typed,
                  .asked = world_.now(),
                  .newest = newest_list()};
  world_.ask(at, last_change_.id, {}, typed);
  if (repair_until_ == never) {
    strike_during_change(at, change);
  }
}

/// Crashes a node during this change of the members, at random. A change takes only milliseconds,
/// so the scenario's own faults rarely strike during one.
void OperatedCluster::strike_during_change(NodeId at, const MemberChange& change) {
  using std::chrono::microseconds;
  // Some protocols can repair a cluster from a single disk. Their hardest case is a removal of one
  // of two members, during which the other member loses its disk.
  const auto voters = std::ranges::count(status(at).members, MemberState::voter, &Member::state);
  const bool strikes_last =
      !protocol_.needs_majority() && change.verb == MemberVerb::remove && voters == 2 &&
      status(change.node).state == NodeStatus::State::running &&
      !std::ranges::contains(status(at).missing, change.node) && random_.chance(0.15);
  if (!strikes_last && !(strikes_ && random_.chance(0.4))) {
    return;
  }
  const Duration delay_max = microseconds{1000} * (1 << (strikes_last ? 0 : random_.below(6)));
  Fault crash;
  crash.who = std::to_string((strikes_last || random_.chance(0.7) ? at : change.node).value);
  crash.at = world_.now().time_since_epoch() + random_.between(microseconds{250}, delay_max);
  crash.lasts = random_.between(microseconds{5000}, microseconds{300'000});
  if (strikes_last || (random_.chance(0.5) && std::exchange(strike_loses_disk_, false))) {
    crash.damage = DiskDamage::wiped;
  }
  callbacks_.add_fault(crash);
}

void OperatedCluster::request(NodeId at, std::uint64_t number, const Command& command) {
  world_.ask(at, operators_request(number), command);
}

void OperatedCluster::log_command(std::string_view verb, NodeId on, NodeId at) {
  wire::LogFields fields;
  fields.add(wire::Event::operator_).add("verb", verb).add("on", on.value);
  if (at.value != 0) {
    fields.add("at", at.value);
  }
  world_.log_event({0}, Level::info, fields.text());
}

}  // namespace kv::sim
