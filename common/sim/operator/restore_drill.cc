#include "common/sim/operator/restore_drill.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/core/quorum.h"
#include "common/replica/members/descent.h"
#include "common/replica/members/member_rules.h"
#include "common/store/store.h"
#include "common/wire/logfmt.h"

namespace kv::sim {
namespace {

using std::chrono::milliseconds;

constexpr const char* latest_backup = "backup monday";
constexpr const char* earlier_backup = "backup sunday";
constexpr std::uint64_t backup_time_ms = 1'800'000'000'000;
constexpr std::uint64_t backup_age_ms = 3'600'000;

constexpr Duration drill_look_interval = milliseconds{40};
constexpr Duration drill_faults_end = std::chrono::seconds{3};
constexpr std::uint32_t drill_operations_max = 20;

bool harms_disk_or_lasts(const Fault& fault) {
  return fault.damage != DiskDamage::none || fault.kind == FaultKind::disk || !fault.lasts;
}

/// Returns the chunks of a backup with one key, whose value is the backup's name.
std::vector<Bytes> chunks_of_backup(const std::string& name) {
  Store store;
  Command put;
  put.verb = Verb::put;
  put.key = backup_key;
  put.value = name;
  store.apply(put);
  store.begin_snapshot();
  std::vector<Bytes> chunks;
  for (Bytes chunk; store.next_snapshot_piece(chunk, snapshot_chunk_bytes_max);) {
    chunks.push_back(chunk);
  }
  return chunks;
}

/// Replicas compare their data, and report slow disks, only from feature level 3 on.
bool needs_newest_level(const Scenario& scenario) {
  return scenario.follows_restore && scenario.has_default_timeouts;
}

}  // namespace

ProtocolTraits traits_of_restores(const ProtocolTraits& usual) {
  return {.name = usual.name,
          .context = usual.context,
          .cluster_sizes = {2, 3, 3, 3, 4, 5, 5},
          .roles = usual.roles,
          .clock_off_max = usual.clock_off_max,
          .branches = {{"start_refused", "start is refused;"},
                       {"begins_alone", "operator begins_alone;"},
                       {"all_again", "operator restores_all_again;"},
                       {"replaces", "operator add;"}},
          .restores = true};
}

ProtocolTraits traits_after_restore(ProtocolTraits usual) {
  usual.cluster_sizes = traits_of_restores(usual).cluster_sizes;
  // A node on an empty disk needs other flags, which only an operator can give it.
  usual.survives_wiped_disk = usual.members_change;
  return usual;
}

Scenario scenario_of_restores(Scenario drawn) {
  std::erase_if(drawn.faults, [](const Fault& fault) {
    return harms_disk_or_lasts(fault) || fault.at + *fault.lasts + fault.healing > drill_faults_end;
  });
  drawn.load.operations = std::min(drawn.load.operations, drill_operations_max);
  drawn.expect.linearizable = false;  // a restore loses writes
  return drawn;
}

RestoreDrill::RestoreDrill(World& world, OperatedProtocol& protocol,
                           const std::vector<std::unique_ptr<Node>>& nodes,
                           const Scenario& scenario, Callbacks callbacks)
    : world_(world),
      protocol_(protocol),
      nodes_(nodes),
      callbacks_(std::move(callbacks)),
      random_(world.random_for("restores", 0)),
      machines_(nodes.size()),
      connections_(world, static_cast<std::uint32_t>(nodes.size()),
                   {.is_paused = [this](NodeId id) { return node(id).paused(); },
                    .send_handshake = [this](NodeId to, NodeId from,
                                             const Handshake& its) { node(to).hear(from, its); }}),
      probes_(world, static_cast<std::uint32_t>(nodes.size())),
      hands_over_(scenario.follows_restore),
      reads_advice_after_(milliseconds{hands_over_ && scenario.has_default_timeouts ? 2000 : 800}),
      mistake_(random_.chance(0.15) ? Mistake::twice : static_cast<Mistake>(random_.below(6))),
      feature_level_(random_.chance(0.3) && !needs_newest_level(scenario) ? first_feature_level
                                                                          : newest_feature_level) {
  for (const auto& each : nodes_) {
    all_.push_back(each->id());
    each->use(connections_);
  }
  world.stamp = [&world](auto&&...) {
    const auto passed = std::chrono::duration_cast<milliseconds>(world.now().time_since_epoch());
    return Stamp{.now_ms =
                     backup_time_ms + backup_age_ms + static_cast<std::uint64_t>(passed.count())};
  };
  protocol.take_flags_from(
      [this](NodeId self, std::uint64_t seed) { return flags_of(self, seed); });
  const char* const before = mistake_ == Mistake::twice ? latest_backup : earlier_backup;
  const Directory first{.founders = all_, .restored_from = random_.chance(0.4) ? before : ""};
  for (const NodeId id : all_) {
    write_directory(id, first);
  }
  plan_disaster();
  plan_restores();
  acts_at_ = Instant{} + random_.between(drill_look_interval, Duration{milliseconds{800}});
  world_.after(drill_look_interval, {.kind = EventKind::operate});
}

// --- the simulator's calls -----------------------------------------------------------------------

void RestoreDrill::handle(const Event& event) {
  if (event.kind == EventKind::connect) {
    return connections_.handle(event);
  }
  if (event.kind == EventKind::operate) {
    return has_stopped_all_ ? callbacks_.after_repair(true) : look();
  }
  const Told told = world_.tells[event.item];
  world_.tells.give(event.item);
  probes_.on_answer(told);
}

/// Imitates a check that a real server makes before it opens its ports. A node that was restored
/// without --peers is a cluster of its own. If its flags now name other nodes, the server may
/// refuse to start, and this function then stops the node.
void RestoreDrill::observe(NodeId id) {
  Machine& stepped = machine(id);
  const auto* const replica = dynamic_cast<const Members*>(node(id).replica());
  if (replica == nullptr || !stepped.directory.is_restored_alone) {
    return;
  }
  stepped.start_was_refused = !check_lone_restore(id, "data", named_by(id), replica->members());
  if (stepped.start_was_refused) {
    world_.marks.insert("start is refused;");
    stop(id);
  }
}

void RestoreDrill::on_fault(std::uint32_t /*index*/, const Fault& fault, NodeId /*id*/) {
  if (harms_disk_or_lasts(fault)) {
    world_.fail(
        "the_scenario_suits_restores",
        "in a run with --restores, each fault must have an end, and must not damage a disk; "
        "give each fault a `for` time, and remove the `disk` faults and `disk=` settings");
  }
}

void RestoreDrill::begin_repair(Duration within) {
  repair_until_ = world_.now() + within + repair_time_max;
  acts_at_ = std::max(acts_at_, world_.now() + (plan_.empty() ? reads_advice_after_ : Duration{}));
  world_.network.stop_losing();
  world_.hosts_drop_messages = false;
}

// --- losing the cluster, and restoring it --------------------------------------------------------

/// Plans how the cluster is lost: which machines lose their disks, and which only stop. A machine
/// may then boot again and start its replica, even on an empty disk, as the systemd units do.
void RestoreDrill::plan_disaster() {
  const double loses_disk = 0.5 * static_cast<double>(random_.below(3));
  plan_.emplace_back([this, loses_disk] {
    for (const NodeId id : all_) {
      if (random_.chance(loses_disk)) {
        empty(id);
      } else if (random_.chance(0.3)) {
        stop(id);
      }
      if (machine(id).is_stopped && random_.chance(0.7)) {
        start(id);
      }
    }
  });
}

void RestoreDrill::plan_restores() {
  if (mistake_ == Mistake::twice) {
    plan_round(random_.between(1, all_.size()));
  }
  plan_round(mistake_ == Mistake::one_member_alone    ? 1
             : mistake_ == Mistake::forgets_a_machine ? all_.size() - 1
                                                      : all_.size());
}

/// Plans a restore at this many machines, in a random order.
void RestoreDrill::plan_round(std::size_t machines) {
  const double errs = random_.chance(0.5) ? 1 : 0.4;
  const bool starts_at_once = random_.chance(0.8);
  std::vector<NodeId> left = all_;
  std::vector<NodeId> to_start;
  while (all_.size() - left.size() < machines) {
    const NodeId id = left[random_.below(left.size())];
    std::erase(left, id);
    Directory directory{.founders = all_, .restored_from = latest_backup};
    if (mistake_ == Mistake::no_peers && random_.chance(errs)) {
      directory.founders = {id};
      directory.is_restored_alone = true;
    } else if (mistake_ == Mistake::two_backups && random_.chance(0.5)) {
      directory.restored_from = earlier_backup;
    }
    plan_.emplace_back([this, id, directory] { restore(id, directory); });
    if (starts_at_once) {
      plan_.emplace_back([this, id] { start(id); });
    } else {
      to_start.push_back(id);
    }
  }
  for (const NodeId id : to_start) {
    plan_.emplace_back([this, id] { start(id); });
  }
}

void RestoreDrill::look() {
  const Instant now = world_.now();
  const bool repairs = plan_.empty() && repair_until_ != never;
  if (repairs && is_done()) {
    return hands_over_ ? hand_over() : callbacks_.after_repair(true);
  }
  if (now > repair_until_) {
    return world_.fail("the_advice_leads_to_a_cluster",
                       "following the replicas' advice did not give a working cluster in time; the "
                       "operator's last command was: " +
                           last_command_);
  }
  if (now >= acts_at_ && !plan_.empty()) {
    plan_.front()();
    plan_.pop_front();
    const Duration pause_max = milliseconds{random_.chance(0.3) ? 400 : 60};
    acts_at_ = now + (plan_.empty() ? reads_advice_after_ : random_.between(Duration{}, pause_max));
  } else if (now >= acts_at_ && repairs && follow_advice()) {
    acts_at_ = now + reads_advice_after_;
    if (mistake_ == Mistake::none) {
      world_.fail("a_restore_works_in_any_order",
                  "the restore was done without a mistake, but the operator still needed a further "
                  "command: " +
                      last_command_);
    }
  }
  for (const NodeId id : all_) {
    if (node(id).up()) {
      probes_.ask(id);
    }
  }
  world_.after(drill_look_interval, {.kind = EventKind::operate});
}

/// Whether every node has answered test reads and a test write. If a scenario follows the restore,
/// all nodes must also be voters, because the scenario assumes that.
bool RestoreDrill::is_done() const {
  const auto lists_all = [this](NodeId id) {
    const std::vector<Member> members = status(id).value_or(MemberList{}).members;
    return std::ranges::count(members, MemberState::voter, &Member::state) == std::ssize(all_);
  };
  return std::ranges::all_of(all_, [this](NodeId id) { return probes_.has_served(id); }) &&
         (!hands_over_ || std::ranges::all_of(all_, lists_all));
}

void RestoreDrill::hand_over() {
  constexpr Duration last_answers_arrive = std::chrono::seconds{1};
  std::ranges::for_each(all_, [this](NodeId id) { stop(id); });
  has_stopped_all_ = true;
  world_.after(last_answers_arrive, {.kind = EventKind::operate});
}

// --- the advice ----------------------------------------------------------------------------------

/// Takes one step that the replicas' error messages recommend. Returns false if they recommend
/// none.
bool RestoreDrill::follow_advice() {
  for (const NodeId id : all_) {
    if (machine(id).start_was_refused) {
      return follow_refusal_of_start(id);
    }
  }
  for (const NodeId id : all_) {
    if (machine(id).is_stopped) {
      start(id);
      return true;
    }
  }
  const std::vector<NodeId> cluster = surviving_cluster();
  return cluster.empty() ? found_anew() : bring_into(cluster);
}

/// Reacts to a node that has refused to start. Its error message offers two remedies: restore again
/// with --peers, or start alone and add the other nodes.
bool RestoreDrill::follow_refusal_of_start(NodeId id) {
  if (random_.chance(0.8)) {
    restore_correctly(id);
    return true;
  }
  log_command("begins_alone", id);
  for (const NodeId other : all_) {
    if (other != id) {
      empty(other);
      start(other);
    }
  }
  machine(id).names_only_itself = true;
  start(id);
  return true;
}

/// Returns the members of a cluster that can work without the other nodes, or can replace them. The
/// result is empty if there is no such cluster.
std::vector<NodeId> RestoreDrill::surviving_cluster() const {
  std::map<std::uint64_t, std::vector<NodeId>> members;
  std::map<std::uint64_t, std::size_t> needed;
  for (const NodeId id : all_) {
    const MemberList list = status(id).value_or(MemberList{});
    const Handshake& seen = list.handshake;
    const auto is_needed = [&list](const DiskOfMember& each) {
      const auto member = std::ranges::find(list.members, each.node, &Member::node);
      return member == list.members.end() || member->state != MemberState::learner;
    };
    const auto listed =
        static_cast<std::size_t>(std::ranges::count_if(seen.list.members, is_needed));
    if (seen.state == DiskMemberState::member && seen.list.cluster != 0) {
      members[seen.list.cluster].push_back(id);
      needed[seen.list.cluster] = protocol_.needs_majority() ? majority(listed) : listed - 1;
    }
  }
  const auto found = std::ranges::find_if(
      members, [&needed](const auto& each) { return each.second.size() >= needed[each.first]; });
  return found == members.end() ? std::vector<NodeId>{} : found->second;
}

/// Takes one step to bring another node into `cluster`. A replica that the cluster refuses gets an
/// empty directory, and a replica with an empty directory is added.
bool RestoreDrill::bring_into(const std::vector<NodeId>& cluster) {
  const auto leads = [this](NodeId id) { return status(id).value_or(MemberList{}).leader == id; };
  const auto leader = std::ranges::find_if(cluster, leads);
  if (leader == cluster.end()) {
    return false;
  }
  const std::vector<Member> members = status(*leader).value_or(MemberList{}).members;
  for (const NodeId id : all_) {
    const std::optional<MemberList> seen = status(id);
    const auto listed = std::ranges::find(members, id, &Member::node);
    const bool votes = listed != members.end() && listed->state == MemberState::voter;
    if (!seen || (votes && std::ranges::contains(cluster, id))) {
      continue;
    }
    if (machine(id).directory.founders.empty()) {
      log_command("add", id);
      const MemberChange add{.verb = MemberVerb::add,
                             .node = id,
                             .address = connections_.address_of(id),
                             .dead = std::vector{id}};  // the node's former process is dead
      world_.ask(*leader, probes_.next_id(), {}, add);
      return true;
    }
    const std::string refusals =
        connections_.why_unreached(id, *leader) + connections_.why_unreached(*leader, id);
    if (seen->handshake.state == DiskMemberState::waiting ||
        refusals.contains("--join and an empty --data")) {
      empty(id);
      start(id);
      return true;
    }
  }
  return false;
}

/// Follows the replicas' error messages when no working cluster is left. In that state, all
/// messages recommend restoring the backup again, at one node or at all nodes.
bool RestoreDrill::found_anew() {
  for (const NodeId id : all_) {
    const std::optional<MemberList> seen = status(id);
    if (!seen) {
      continue;
    }
    const Directory& directory = machine(id).directory;
    const bool waits = seen->handshake.state == DiskMemberState::waiting;
    const std::string mismatch = mismatch_at(id);
    if ((waits && !directory.restored_from.empty()) || mismatch.contains(restore_all_again)) {
      log_command("restores_all_again", id);
      std::ranges::for_each(all_, [this](NodeId each) { stop(each); });
      std::ranges::for_each(all_, [this](NodeId each) { restore_correctly(each); });
      return true;
    }
    if (waits || mismatch.contains("stop " + node_text(id) + ", and restore there") ||
        (mismatch.contains("restore the same file") && directory.restored_from != latest_backup)) {
      restore_correctly(id);
      return true;
    }
  }
  return false;
}

/// Returns everything that the node prints about the peers that it can't reach.
std::string RestoreDrill::mismatch_at(NodeId id) const {
  std::string printed;
  for (const NodeId peer : all_) {
    printed += connections_.why_unreached(id, peer) + "\n";
  }
  return printed;
}

/// Returns the node's member list, or nothing if the node does not answer.
std::optional<MemberList> RestoreDrill::status(NodeId id) const {
  const auto* const replica = dynamic_cast<const Members*>(node(id).replica());
  return replica == nullptr || node(id).paused() ? std::nullopt : std::optional{replica->members()};
}

// --- what the operator types ---------------------------------------------------------------------

void RestoreDrill::stop(NodeId id) {
  log_command("stop", id);
  machine(id).is_stopped = true;
  node(id).arm(stopped_by_operator, CrashPoint::now, DiskDamage::none);
  callbacks_.after_step(id);
}

void RestoreDrill::start(NodeId id) {
  log_command("start", id);
  machine(id).is_stopped = false;
  machine(id).start_was_refused = false;
  node(id).lift(stopped_by_operator);
  callbacks_.after_step(id);
}

/// Stops the replica and empties its directory. The replica stays stopped.
void RestoreDrill::empty(NodeId id) {
  stop(id);
  node(id).arm(stopped_by_operator, CrashPoint::now, DiskDamage::wiped);
  write_directory(id, {});
}

void RestoreDrill::restore(NodeId id, const Directory& directory) {
  empty(id);
  log_command(directory.is_restored_alone ? "restore_without_peers" : "restore", id);
  write_directory(id, directory);
}

void RestoreDrill::restore_correctly(NodeId id) {
  restore(id, {.founders = all_, .restored_from = latest_backup});
  start(id);
}

void RestoreDrill::log_command(std::string_view verb, NodeId on) {
  last_command_ = std::string{verb} + " at " + node_text(on);
  world_.marks.insert("operator " + std::string{verb} + ";");
  world_.log_event(
      {0}, Level::info,
      wire::LogFields{}.add(wire::Event::operator_).add("verb", verb).add("on", on.value).text());
}

// --- directories and flags -----------------------------------------------------------------------

/// Creates the node's directory. The node's disk must be empty.
void RestoreDrill::write_directory(NodeId id, const Directory& directory) {
  machine(id) = {.directory = directory, .is_stopped = machine(id).is_stopped};
  const bool is_founder = !directory.founders.empty();
  connections_.set_descent(id, is_founder, directory.restored_from);
  probes_.expect_backup(id, is_founder ? std::optional{directory.restored_from} : std::nullopt);
  if (directory.restored_from.empty()) {
    return;
  }
  const std::vector<Bytes> backup = chunks_of_backup(directory.restored_from);
  const RestoredState state{
      .founders = directory.founders,
      .feature_level = feature_level_,
      .revision = restored_revision({.time_ms = backup_time_ms, .revision = oldest_revision}, 0),
      .entries = 1,
      .read_backup = [&backup](const OnChunk& on_chunk) {
        std::ranges::for_each(backup, on_chunk);
      }};
  std::vector<Bytes> chunks;
  protocol_.write_first_snapshot(state, [&chunks](ByteView each) { chunks.emplace_back(each); });
  node(id).restore(chunks);
}

std::vector<NodeId> RestoreDrill::named_by(NodeId id) const {
  return machine(id).names_only_itself ? std::vector{id} : all_;
}

OperatedProtocol::Flags RestoreDrill::flags_of(NodeId self, std::uint64_t seed) {
  std::vector<NodeId> named = named_by(self);
  connections_.write_flags(self, named);
  std::erase(named, self);
  const std::vector<NodeId>& founders = machine(self).directory.founders;
  return {.nodes = founders.empty() ? named : founders, .seed = seed};
}

}  // namespace kv::sim
