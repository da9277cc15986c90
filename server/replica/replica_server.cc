#include "server/replica/replica_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "common/core/random.h"
#include "common/core/transformed.h"
#include "common/kv/roles.h"
#include "common/os/clock.h"
#include "common/os/disk/directory_owner.h"
#include "common/os/disk/disk.h"
#include "common/os/guest/anchored_path.h"
#include "common/os/process/limits/memory_limit.h"
#include "common/os/process/server_process.h"
#include "common/os/process/start_failure.h"
#include "common/os/process/version.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/server/kv_skeleton.h"
#include "phase2_rpc/server/rpc_metrics.h"
#include "phase2_rpc/server/rpc_server.h"
#include "phase2_rpc/server/server_methods.h"
#include "server/replica/backup/restored_directory.h"
#include "server/replica/clock_watch.h"
#include "server/replica/diagnosis.h"
#include "server/replica/flag_mistakes.h"
#include "server/replica/health/startup_pages.h"
#include "server/replica/health/ticker.h"
#include "server/replica/operator/founding.h"
#include "server/replica/peers/peer_transport.h"
#include "server/replica/peers/peer_watch.h"
#include "server/replica/port_check.h"
#include "server/replica/replica_metrics.h"
#include "server/replica/replica_server_parts.h"
#include "server/replica/restart/hand_over.h"
#include "server/replica/restart/other_peers.h"
#include "server/replica/second_cluster.h"

namespace kv::server {
namespace {

using wire::LogFields;

constexpr std::size_t descriptors_for_files = 2;  // the next segment and a snapshot
constexpr std::size_t descriptors_per_peer = 2;   // a connection in each direction

/// `systemctl start` waits at most this long for a replica to load its data. A start whose flags
/// don't fit the data nearly always fails within this time, so systemctl can still report the
/// error.
constexpr Duration load_wait_max = std::chrono::seconds{1};

/// Returns the flags that must be the same at all replicas, which peers compare in their hellos.
std::string flags_that_must_match(const ReplicaProgram& program) {
  const std::string choices = program.choices();
  const std::string manners = program.manners();
  return choices + (choices.empty() || manners.empty() ? "" : " ") + manners;
}

/// For the log: "--acceptor durable --leader one" becomes "acceptor durable, leader one".
std::string without_dashes(std::string_view words) {
  std::string text;
  for (std::size_t at = words.find("--"); at != words.npos; at = words.find("--")) {
    words.remove_prefix(at + 2);
    text.append(text.empty() ? "" : ", ").append(words.substr(0, words.find(" --")));
  }
  return text;
}

/// Returns the line that the data directory stores about how this replica began: it lists the
/// cluster's first members (the founders), or says that the replica joined later.
std::string founders_text(const host::ServerFlags& server) {
  return server.joins ? std::string{joiners_line} : founders_line(founders_of(server));
}

/// A replica on a directory without data can't tell a new cluster from a forgotten mount. So a
/// replica with peers founds a cluster only if --found has prepared the directory for a cluster
/// with peers. A replica with --join needs a peer that can add it, unless --found has prepared the
/// directory. `prepared` are the founders that --found has stored. The check writes nothing.
Result<> refuse_unplanned_founding(host::Disk& disk, const host::ServerFlags& server,
                                   const std::vector<NodeId>& prepared) {
  const auto is_other = [&server](NodeId node) { return node != server.node; };
  const bool has_peers = names_others(server);
  const bool is_planned = prepared.empty() ? has_lone_flags(server) || (server.joins && has_peers)
                                           : !has_peers || std::ranges::any_of(prepared, is_other);
  if (is_planned) {
    return {};
  }
  const Result<bool> has_data = has_replica_data(disk, server.data);
  if (!has_data) {
    return has_data.error();
  }
  if (*has_data) {
    return {};
  }
  const std::string directory = host::anchored(server.data);
  if (!has_peers) {
    return Error{fmt::format(
        "--join: --peers has no other node, and {} has no data. If this replica had data, check "
        "--data and that its disk is mounted. If the replica is new in a running cluster, or has "
        "lost its disk, name a member in --peers. Only for a new store: first run it with --found",
        directory)};
  }
  if (!prepared.empty()) {
    return Error{fmt::format(
        "--found has prepared {} for a cluster of this node alone, but --peers names other nodes. "
        "For a new cluster of all these nodes, run --found again with this --peers. To add this "
        "replica to their cluster, delete the directory and start with --join",
        directory)};
  }
  return Error{fmt::format(
      "{} has no data, but --peers names other nodes. If this replica had data, check --data and "
      "that its disk is mounted. If the replica is new in a running cluster, or has lost its disk, "
      "start it with --join. Only for a new cluster: first run each replica once with --found",
      directory)};
}

/// Returns the address at which the other replicas reach this one. That is its entry in --peers,
/// which all replicas share. Without an entry it is the listening address, unless that is a
/// wildcard.
std::string address_of(const host::ServerFlags& server, const rpc::RpcServer& rpc) {
  if (std::string entry = own_entry(server); !entry.empty() || server.rpc.off) {
    return entry;
  }
  const host::Endpoint listens = rpc.address();
  return listens.host == "0.0.0.0" || listens.host == "::" ? "" : host::to_text(listens);
}

/// Adds the gauge `plays_leader`, from which `quintet ctl kill leader` finds the leader in /status.
ReplicaProgram with_roles(ReplicaProgram program) {
  // The result of the dynamic_cast is cached: the host reads this gauge after each turn, and the
  // cast costs more than the query.
  const auto read = [cast = static_cast<const Replica*>(nullptr),
                     roles = static_cast<const Roles*>(nullptr)](const Replica& replica) mutable {
    if (std::exchange(cast, &replica) != &replica) {
      roles = dynamic_cast<const Roles*>(&replica);
    }
    return roles != nullptr && roles->plays("leader") ? 1.0 : 0.0;
  };
  program.gauges.push_back({.name = "plays_leader",
                            .help = "Whether this replica currently acts as the leader",
                            .read = read,
                            .always_fresh = true});
  return program;
}

}  // namespace

std::vector<NodeId> founders_of(const host::ServerFlags& server) {
  std::vector<NodeId> nodes;
  if (!server.joins) {
    nodes.push_back(server.node);
  }
  for (const host::Peer& peer : server.peers) {
    if (peer.node != server.node) {
      nodes.push_back(peer.node);
    }
  }
  std::ranges::sort(nodes);
  return nodes;
}

Result<> found_replica(host::ServerFlags server) {
  server.joins = false;
  host::SystemDisk disk;
  return found_directory(disk, server.data, founders_of(server));
}

// --- the parts -----------------------------------------------------------------------------------

ReplicaParts::ReplicaParts(Server& server, const ReplicaProgram& its_program,
                           const ReplicaFlags& its_flags)
    : shared(server),
      program(with_roles(its_program)),
      flags(its_flags),
      guard(flags.server.node, disk, flags.server.data),
      clock(flags.server.node,
            flags.server.is_memory_max_fitted ? 0 : flags.server.memory_max.value, notice()),
      memory_guard(host::MemoryGuard::for_process(host::MemoryGuard::Of::replica,
                                                  flags.server.memory_max.value, shared.log())),
      dispatcher([] { return host::run_now(); }, [](auto&&) { return false; }) {}

/// A leader first hands leadership to another voter. Then the server answers its last clients,
/// while it is still connected to its peers.
void ReplicaParts::begin_stop() {
  if (health) {
    health->stop();
  }
  if (std::exchange(may_lead, false)) {
    const Result<> handed = hand_over(
        *replica, flags.server.node, [this](NodeId peer) { return transport->connected(peer); },
        std::min(resign_timeout, flags.drain_timeout));
    if (!handed) {
      log_event(LogFields{}.add(wire::Event::no_successor).add("why", handed.error().message));
    }
  }
  stop_deadline = host::run_now() + flags.drain_timeout;
  if (open_watches) {
    open_watches->stop();
  }
  if (rpc) {
    rpc->dismiss_clients();
  }
  if (watch) {
    watch->stop();
  }
}

void ReplicaParts::finish_stop() {
  if (replica) {
    replica->stop();
  }
  if (rpc) {
    rpc->stop(stop_deadline - host::run_now());
  }
}

void ReplicaParts::add_credential_files(host::CredentialFiles& files) {
  files.secret = flags.secret_file;
  files.has_peers = true;
  files.has_other_members = [this] { return !peers_now().empty(); };
  files.connected_peers = [this] {
    std::vector<host::Endpoint> peers;
    for (const PeerContact& link : transport->contacts().links) {
      if (auto peer = host::read_endpoint(link.address); peer && link.connected_since != never) {
        peers.push_back(std::move(*peer));
      }
    }
    return peers;
  };
}

Result<Service*> ReplicaParts::open_service() {
  rpc = std::make_unique<rpc::RpcServer>(rpc_options(), dispatcher, notice());
  if (Result<> ports = check_ports(flags.server, *rpc); !ports) {
    return ports.error();
  }
  if (Result<> guarded = check_exposure(flags.server, shared.credentials(), shared.log());
      !guarded) {
    return guarded.error();
  }
  // Check the free file descriptors early, so that a hopeless start fails before it touches the
  // data directory. start() checks again, when the number of peers is known.
  if (Result<> descriptors = host::ensure_descriptors(descriptors_for_files); !descriptors) {
    return descriptors.error();
  }
  if (Result<> memory = host::ensure_memory(); !memory) {
    return memory.error();
  }
  if (Result<> known = find_founders(); !known) {
    return known.error();
  }
  if (Result<> recovered = open_replica(); !recovered) {
    return recovered.error();
  }
  health = std::make_unique<HealthWatch>(HealthWatch::Sources{
      .host = *replica,
      .transport = *transport,
      .peers = *watch,
      .lag_gauge = lag_gauge_among(program.gauges),
      .trouble = trouble,
      .notice = notice(),
      .send_to_peers = [this](const RespReport& resp) { transport->set_own_resp(resp); }});
  disk_usage.start(flags.server.data, flags.disk_max.value);
  serve_methods();
  return replica.get();
}

Result<> ReplicaParts::start() {
  const std::size_t to_come = descriptors_for_files + descriptors_per_peer * peers_now().size();
  if (Result<> descriptors = host::ensure_descriptors(to_come); !descriptors) {
    return descriptors;
  }
  if (std::string why = flags.server.rpc.off ? "" : rpc->start(); !why.empty()) {
    return Error{std::move(why)};
  }
  std::vector<Advice> first;
  host::ServerFlags server = flags.server;
  // A directory that was used before founds no cluster now, so treat it like --join.
  server.joins = server.joins || other_first_start;
  if (auto doubt = doubt_about(server, listens())) {
    first.push_back({"flags", "doubt", std::move(*doubt)});
  }
  if (doubt_about_peers) {
    first.push_back({"peers", "doubt", *doubt_about_peers});
  }
  watch->start(*replica, std::move(first));
  health->start(shared.door());
  return {};
}

void ReplicaParts::on_started() {
  may_lead = program.members_change && program.quorum == Quorum::majority;
  log_event(LogFields{}.add(wire::Event::ready).add("at", shared.ready_line()));
}

void ReplicaParts::on_start_failed(const Error& error) {
  access.write(Level::error,
               LogFields{}.add(wire::Event::not_started).add("why", error.message).text());
}

void ReplicaParts::make_watch() {
  const host::ServerFlags& server = flags.server;
  ReplicaSetup setup{.self = server.node,
                     .quorum = program.quorum,
                     .joins = joins(),
                     .listens = host::to_text(listens()),
                     .address = entry_that_differs(server, listens()),
                     .data = server.data,
                     .restored_from = backup};
  setup.silence_max = std::max(setup.silence_max, program.election_max());
  setup.probes = program.quorum != Quorum::none && !program.reads_are_recorded();
  watch = std::make_unique<PeerWatch>(
      std::move(setup), *transport, guard, [this](const Advice& advice) {
        access.write(advice.kind.empty() ? Level::info : Level::warn, log_fields_of(advice));
        shared.warn(advice.text);
      });
}

Result<> ReplicaParts::read_restore() {
  const Result<bool> is_alone = was_restored_alone(disk, flags.server.data);
  if (!is_alone) {
    return is_alone.error();
  }
  is_restored_alone = *is_alone;
  return check_restored_for(disk, flags.server.data, owner());
}

/// The program's gauges. The one with the store's size also feeds the guard, after each turn.
std::vector<host::ReplicaGauge> ReplicaParts::guarded_gauges() {
  std::vector<host::ReplicaGauge> gauges = program.gauges;
  const auto size = std::ranges::find(gauges, "store_used_bytes", &host::ReplicaGauge::name);
  if (memory_guard && size != gauges.end()) {
    size->always_fresh = true;
    size->read = [this, &limits = *memory_guard, read = size->read](const Replica& own) {
      const double bytes = read(own);
      if (memory_guard_binds && is_joining) {
        end_if_default_is_too_low();
      }
      if (memory_guard_binds) {
        clock.set_memory_max(limits.measure_if_due(static_cast<std::uint64_t>(bytes)));
      }
      return bytes;
    };
  }
  return gauges;
}

/// The lowest limit binds all members, so a default far below the data would stop all writes. Such
/// a replica ends before its default counts: at its start, or while it joins.
void ReplicaParts::end_if_default_is_too_low() {
  const auto size =
      std::ranges::find(program.gauges, "store_used_bytes", &host::ReplicaGauge::name);
  const auto used = static_cast<std::uint64_t>(size->read(*protocol));
  const std::uint64_t limit = flags.server.memory_max.value;
  // The request that reaches a limit completes, so a small store can exceed it by that much.
  if (flags.server.is_memory_max_fitted && used > limit + std::max(limit / 4, command_bytes_max)) {
    flags.on_disk_failure(fmt::format(
        "the store has {} MiB, but under this limit of memory the default of --memory-max is {} "
        "MiB, so the cluster would refuse all writes. Raise the limit of memory, or give "
        "--memory-max (docs/operations/capacity.md)",
        used >> 20, limit >> 20));
  }
}

void ReplicaParts::on_members(const MemberList& members) {
  clock.set_members(members);
  // The guard waits until an operator has raised the level, and `ctl upgrade` has checked that the
  // data fits.
  if (memory_guard && !memory_guard_binds &&
      has(members.feature_level, Feature::default_memory_limit)) {
    end_if_default_is_too_low();
    memory_guard_binds = true;
    clock.set_memory_max(flags.server.memory_max.value);
  }
  // In phase 3, a replica that joins is a voter when it has the data. Its end would stop all
  // writes, even deletes, so it stays.
  is_joining =
      members.handshake.state == DiskMemberState::waiting && program.quorum == Quorum::majority;
  if (members.handshake.list.members.size() > 1 && is_restored_alone.exchange(false)) {
    const std::string path = flags.server.data + "/" + restored_alone_file;
    if (const std::error_code error = disk.remove(path)) {
      const std::string why = "cannot remove " + path + ": " + error.message();
      access.write(Level::warn, LogFields{}.add(wire::Event::advice).add("why", why).text());
    }
  }
}

Result<> ReplicaParts::find_founders() {
  const host::ServerFlags& server = flags.server;
  auto restored = restored_from(disk, server.data);
  if (!restored) {
    return restored.error();
  }
  backup = std::move(*restored);
  if (Result<> own = backup.empty() ? Result<>{} : read_restore(); !own) {
    return own;
  }
  const auto noted = founders_by_step(disk, server.data);
  if (!noted) {
    return noted.error();
  }
  if (Result<> planned = refuse_unplanned_founding(disk, server, *noted); !planned) {
    return planned;
  }
  founded_by_step = !noted->empty();
  founders = founded_by_step ? *noted : founders_of(server);
  if (founders.empty()) {  // --join without another peer, as for a lone server that is to grow
    founders = first_founders(disk, server.data);
  }
  if (auto first = first_start_on(disk, server.data);
      first && program.members_change && !server.joins && first->line != founders_text(server)) {
    founders = first->founders;
    if (founders.empty()) {
      founders = founders_of(server);
      std::erase(founders, server.node);
    }
    other_first_start = std::move(
        first);  // accept_peers() checks the differing flags later, once the members are known.
    return {};
  }
  if (!server.joins && founders != founders_of(server)) {
    return Error{
        fmt::format("{} was founded with --peers of {}, but --peers now has {}: start this replica "
                    "with the original nodes in --peers, or with --join",
                    server.data, founders_line(founders), founders_text(server))};
  }
  return {};
}

RpcPeerTransport::Options ReplicaParts::transport_options(std::uint64_t seed) {
  const host::ServerFlags& server = flags.server;
  return {.self = server.node,
          .cluster = flags.cluster,
          .founders = joins() ? std::vector<NodeId>{} : founders,
          .choices = flags_that_must_match(program),
          .routes = server.routes,
          .address = address_of(server, *rpc),
          .secret = shared.credentials()->peer_secret(),
          .tls = shared.credentials()->client_tls(),
          .seed = seed,
          .advised = program.advised(),
          .phase = static_cast<std::uint32_t>(program.phase),
          .hooks = {.on_welcome = std::bind_front(&SecondClusterGuard::on_welcome, &guard),
                    .is_listed_at = std::bind_front(&SecondClusterGuard::is_listed_at, &guard),
                    .on_listed = std::bind_front(&ReplicaParts::on_listed, this)},
          .own_clock = std::bind_front(&ClockWatch::report, &clock),
          .on_clock = std::bind_front(&ClockWatch::hear, &clock),
          .reloaded_secret = std::bind_front(&host::Credentials::peer_secret, shared.credentials()),
          .own_trouble = [this] { return trouble.load(); },
          .restored_from = backup,
          .on_clock_answer = std::bind_front(&ClockWatch::hear_answer, &clock)};
}

void ReplicaParts::on_listed(const Handshake& own, const DisksOfCluster& list) {
  if (founded_by_flags && guard.on_listed(own, list)) {
    access.write(Level::error,
                 LogFields{}.add(wire::Event::second_cluster).add("why", guard.why()).text());
    // The replica must now refuse clients. But the host updates `serving` only at the end of an
    // iteration of its loop. So submit a read, which makes the loop run once before the next
    // client's request.
    replica->submit({.verb = Verb::get, .key = "any"}, [](const Reply&) {});
  }
}

Result<> ReplicaParts::open_replica() {
  const host::ServerFlags& server = flags.server;
  const std::uint64_t seed = host::seed_or_drawn(server.seed);
  Random chance{seed};
  for (std::uint32_t i = 0; i < server.node.value; ++i) {
    chance = Random{chance.next()};  // nodes with the same --seed still get different numbers
  }
  log_event(LogFields{}
                .add(wire::Event::started)
                .add("version", host::version())
                .add("nodes", founders.size())
                .add("cluster", flags.cluster)
                .add("secret", flags.secret_file.empty() ? "none" : "given")
                .add("tls", server.security.tls.kind())
                .add("sync", server.sync)
                .add("data", server.data)
                .add("seed", seed)
                .add("choices", without_dashes(flags_that_must_match(program))));
  transport =
      std::make_unique<RpcPeerTransport>(transport_options(chance.next()), dispatcher, notice());
  transport->know(server.peers);
  make_watch();
  clock.set_members(founders);
  const StartupPages pages{server, *shared.credentials()};
  Ticker load_timer;
  if (flags.notifies_systemd) {
    load_timer.start("load timer", load_wait_max, [has_notified = false]() mutable {
      if (!std::exchange(has_notified, true)) {
        host::notify_systemd("loading its snapshot and journal");
      }
    });
  }
  host::Disk& volume = flags.disk_max.value > 0 ? static_cast<host::Disk&>(capped_disk) : disk;
  std::unique_ptr<Replica> made =
      program.make({.self = server.node,
                    .nodes = founders,
                    .seed = chance.next(),
                    .log_level = server.log_level,
                    .syncs = server.sync != "never",
                    .address = address_of(server, *rpc),
                    .feature_level_max = static_cast<FeatureLevel>(flags.feature_level_max)});
  protocol = made.get();
  auto started = host::ReplicaHost::start(std::move(made), volume, *transport, shared.log(),
                                          host_options(chance));
  if (!started) {
    Error error = started.error();
    if (storage::is_full(error.code)) {
      error.message =
          host::VolumeNeed{.declared_bytes = flags.disk_max.value}.added_to(error.message);
    }
    return error;
  }
  replica = std::move(*started);
  founded_by_flags = !founded_by_step && began_as_founder(disk, server.data);
  if (Result<> accepted = accept_data(server.data, replica->members()); !accepted) {
    return accepted;
  }
  return accept_peers();
}

Result<> ReplicaParts::accept_peers() {
  const host::ServerFlags& server = flags.server;
  const MemberList members = replica->members();
  if (is_restored_alone) {
    if (auto ok = check_lone_restore(server.node, server.data, founders_of(server), members); !ok) {
      return ok;
    }
  }
  auto doubt = other_first_start ? judge_other_peers(server, *other_first_start, members)
                                 : doubt_about_strangers(server, founders, members);
  if (!doubt) {
    return doubt.error();
  }
  doubt_about_peers = std::move(*doubt);
  return check_flags_of_member(server, members);
}

void ReplicaParts::change_members(const MemberChange& change,
                                  std::function<void(const Reply&)> done) const {
  if (Result<> allowed = check_may_grow(flags.server, change, replica->members()); !allowed) {
    return done({.status = Status::bad_request, .why = allowed.error().message});
  }
  replica->change_members(change, std::move(done));
}

host::ReplicaHost::Options ReplicaParts::host_options(Random& chance) {
  const host::ServerFlags& server = flags.server;
  const bool has_begun =
      founded_by_step || host::has_owner(server.data) || began_as_founder(disk, server.data);
  // A write that waits here can't be closed any more, and its execution makes several copies.
  const std::size_t usual_bytes = host::ReplicaHost::Options{}.request_bytes_max;
  const std::size_t request_bytes_max =
      memory_guard ? std::clamp(server.memory_max.value / 4, 2 * command_bytes_max, usual_bytes)
                   : usual_bytes;
  return {
      .self = server.node,
      // The host refuses a directory whose stored founders differ from `founders`. An empty string
      // turns that check off. That is needed because a replica that already has data may be
      // restarted with --join, or with other --peers than the first time.
      .claims = {.owner = owner(),
                 .founders =
                     other_first_start || (server.joins && has_begun) ? "" : founders_text(server),
                 .choices = program.choices()},
      .directory = server.data,
      .journal_id = chance.next(),
      .sync = server.sync == "never" ? host::Journal::Sync::never : host::Journal::Sync::always,
      .segment_bytes = flags.segment_bytes,
      .request_timeout = flags.answer_timeout,
      .drain_timeout = flags.drain_timeout,
      .request_bytes_max = request_bytes_max,
      .snapshot_every_bytes = flags.snapshot_every.value,
      .gauges = guarded_gauges(),
      .serving =
          [this](const Replica& own) {
            return !guard.has_stopped() && (!program.serving || program.serving(own));
          },
      .failures = server.failures,
      .roles = program.roles,
      .failure_seed = chance.next(),
      .fatal = flags.on_disk_failure,
      .outage = [this](const MemberList& members) { return watch->outage(members); },
      .stamp = std::bind_front(&ClockWatch::stamp, &clock),
      .on_members = std::bind_front(&ReplicaParts::on_members, this),
      .outage_known_after = watch->judges_after(),
      .history_bytes = server.history_max.value,
      .gives_views = true,
      .snapshot_rule = snapshot_rule_of(flags),
      // A server never changes its working directory, and a Node has resolved the path already.
      .anchors_directory = false};
}

rpc::RpcServer::Options ReplicaParts::rpc_options() const {
  rpc::RpcServer::Options options;
  options.listen = flags.server.rpc;
  options.connections_max = flags.connections_max;
  options.peer_connections_max = 64;
  options.insecure = flags.server.security.insecure;
  options.credentials = shared.credentials();
  options.core.memory = flags.cluster;  // all replicas of a cluster remember the same operations
  return options;
}

/// Returns the nodes to connect to: the other members, or the other founders if the members never
/// change.
std::vector<NodeId> ReplicaParts::peers_now() const {
  std::vector<NodeId> peers = transformed(replica->members().members, &Member::node);
  if (peers.empty()) {
    peers = founders;
  }
  std::erase(peers, flags.server.node);
  return peers;
}

FrontDoorOptions ReplicaParts::door_options() {
  FrontDoorOptions options;
  options.connections_max = flags.connections_max;
  options.drain_timeout = flags.drain_timeout;
  options.sweeps.overdue_now = [this] {
    return ExpirySweeper::overdue_at(flags.server.node, replica->members(),
                                     program.phase != host::Phase::two_phase);
  };
  if (program.reads_are_recorded()) {
    options.sweeps.is_watched = [this] { return replica->feed()->has_readers(); };
  }
  if (flags.server.memory_max.value != 0) {
    // Sweep for expired keys more often. The sweeps also detect a full store, which /healthz should
    // report soon.
    options.sweeps.pause /= 4;
  }
  // The server numbers the operations that arrive on its client ports. The numbers must not repeat
  // after a restart, so they begin at the start time in microseconds, times 4096. That allows 4096
  // operations per microsecond.
  options.names_from = static_cast<std::uint64_t>(host::wall_now().time_since_epoch().count())
                       << 12;
  options.more_figures = [this](std::vector<host::Metric>& metrics) {
    append_replica_metrics(*replica, program.gauges, *transport, peers_now(), metrics);
    rpc::append_metrics(dispatcher, *rpc, metrics);
    append_store_metrics(shared.door().is_store_full(), clock.skew(), metrics);
    metrics.push_back(
        {.kind = host::Metric::Kind::gauge,
         .name = "memory_max_default_bytes",
         .help = "The default of --memory-max, which binds from feature level 5; 0: none",
         .value = static_cast<double>(
             flags.server.is_memory_max_fitted ? flags.server.memory_max.value : 0)});
    disk_usage.append_to(metrics);
  };
  options.health = [this] { return health->health(); };
  options.time_ahead_ms = [this] { return clock.time_ahead_ms(); };
  options.service_name = flags.cluster;
  return options;
}

void ReplicaParts::serve_methods() {
  rpc::serve_service(dispatcher, *replica);
  open_watches = std::make_unique<rpc::OpenWatches>(*replica);
  rpc::serve_watches(dispatcher, *open_watches);
  serve_admin_methods(*this);
  rpc::serve_server_methods(dispatcher, [this] { return shared.door().healthy(); });
  access.attach(dispatcher);
}

// --- the server ----------------------------------------------------------------------------------

Server::Options server_options_of(const ReplicaProgram& program, const ReplicaFlags& flags) {
  return {.flags = flags.server,
          .log_context = fmt::format("phase={} node={}", static_cast<int>(program.phase),
                                     flags.server.node.value),
          .make_parts =
              [program, flags](Server& server) {
                return std::make_unique<ReplicaParts>(server, program, flags);
              },
          .on_warning = flags.on_advice};
}

ReplicaServer::ReplicaServer(const ReplicaProgram& program, const ReplicaFlags& flags)
    : Server(server_options_of(program, flags)) {}

host::ReplicaHost& ReplicaServer::host() {
  return *static_cast<ReplicaParts&>(parts()).replica;
}

void ReplicaServer::change_members(const MemberChange& change,
                                   std::function<void(const Reply&)> done) {
  static_cast<ReplicaParts&>(parts()).change_members(change, std::move(done));
}

void ReplicaServer::await_changes(const WatchRequest& request, rpc::OpenWatches::Done done) {
  static_cast<ReplicaParts&>(parts()).open_watches->start(request, std::move(done));
}

bool ReplicaServer::connected(NodeId peer) const {
  return static_cast<ReplicaParts&>(parts()).transport->connected(peer);
}

}  // namespace kv::server
