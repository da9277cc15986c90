#include "replica_server/replica_server.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <functional>

#include "common/core/random.h"
#include "common/host/clock.h"
#include "common/host/directory_owner.h"
#include "common/host/disk.h"
#include "common/host/log.h"
#include "common/host/secret_file.h"
#include "common/host/server_process.h"
#include "common/host/signal_watch.h"
#include "common/host/standard_output.h"
#include "common/host/start_failure.h"
#include "common/host/version.h"
#include "common/kv/roles.h"
#include "common/wire/logfmt.h"
#include "phase1_sockets/front_door.h"
#include "phase1_sockets/listen.h"
#include "phase2_rpc/access_log.h"
#include "phase2_rpc/kv_skeleton.h"
#include "phase2_rpc/rpc_metrics.h"
#include "phase2_rpc/rpc_server.h"
#include "phase2_rpc/server_methods.h"
#include "replica_server/clock_watch.h"
#include "replica_server/diagnosis.h"
#include "replica_server/flag_mistakes.h"
#include "replica_server/founding.h"
#include "replica_server/member_methods.h"
#include "replica_server/peer_transport.h"
#include "replica_server/peer_watch.h"
#include "replica_server/replica_figures.h"
#include "replica_server/replica_recorder.h"
#include "replica_server/second_cluster.h"

namespace kv::rpc {
namespace {

using wire::LogFields;

constexpr std::size_t descriptors_for_files = 2;  // the next segment and a snapshot
constexpr std::size_t descriptors_a_peer = 2;     // a connection in each direction

std::string why_no_role(const ReplicaProgram& program, const ReplicaFlags& flags) {
  for (const host::RoleFailure& failure : flags.server.failures) {
    if (failure.role != "all" &&
        std::ranges::find(program.roles, failure.role) == program.roles.end()) {
      return fmt::format("--fail: {} has no role {}, but {}{}all", program.name, failure.role,
                         fmt::join(program.roles, ", "), program.roles.empty() ? "" : ", ");
    }
  }
  return {};
}

/// The flags that peers compare.
std::string alike(const ReplicaProgram& program) {
  const std::string choices = program.choices();
  const std::string manners = program.manners();
  return choices + (choices.empty() || manners.empty() ? "" : " ") + manners;
}

/// The founders of the cluster.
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

/// As in the data directory.
std::string founders_text(const host::ServerFlags& server) {
  return server.joins ? "a cluster that this node joins" : founders_line(founders_of(server));
}

/// --found. Returns the exit status.
int found(const ReplicaProgram& program, host::ServerFlags server) {
  server.joins = false;
  std::string why;
  if (!found_replica(server).succeeded(why) ||
      !host::print_now(fmt::format("{} is a founder's now, of {}. Start the replica with --join\n",
                                   server.data, founders_text(server)),
                       why)) {
    host::print_error({program.name, ": ", why});
    return 1;
  }
  return 0;
}

/// The address for the other replicas: from --peers, which is the same for all; otherwise the
/// listening address, unless that is a wildcard.
std::string address_of(const host::ServerFlags& server, const RpcServer& rpc) {
  if (std::string entry = own_entry(server); !entry.empty() || server.rpc.off) {
    return entry;
  }
  const host::Endpoint listens = rpc.address();
  return listens.host == "0.0.0.0" || listens.host == "::" ? "" : host::to_text(listens);
}

std::string log_context(const ReplicaProgram& program, const host::ServerFlags& server) {
  return "phase=" + std::to_string(static_cast<int>(program.phase)) +
         " node=" + std::to_string(server.node.value);
}

/// /status also shows the leader, which `quintet ctl kill leader` needs.
ReplicaProgram with_roles(ReplicaProgram program) {
  program.gauges.push_back({.name = "plays_leader",
                            .help = "Whether this replica drives the others",
                            .read =
                                [](const Replica& replica) {
                                  const auto* const roles = dynamic_cast<const Roles*>(&replica);
                                  return roles != nullptr && roles->plays("leader") ? 1.0 : 0.0;
                                },
                            .always_fresh = true});
  return program;
}

}  // namespace

Result<> found_replica(host::ServerFlags server) {
  server.joins = false;
  host::SystemDisk disk;
  return found_directory(disk, server.data, founders_of(server));
}

void declare(host::Flags& flags, const ReplicaProgram& program, ReplicaFlags& target) {
  host::add_server_flags(flags, program.phase, target.server, program.roles);
  flags.add("--cluster", target.cluster, "its name: replicas of another one are refused", "NAME");
  flags.add("--cluster-secret", target.secret_file,
            "a file with the secret that all replicas must know", "FILE");
  flags.add("--connections-max", target.connections_max, {.least = 1},
            "connections at once, of TCP and of RPC; more are refused");
  flags.add("--snapshot-every", target.snapshot_every, "bytes of journal between two snapshots");
  flags.finally([&]() -> std::string {
    return target.snapshot_every.value == 0
               ? "--snapshot-every: 0 would be a snapshot after each record; say 1MiB, 256MiB …"
               : "";
  });
  flags.add("--answer-timeout", target.answer_patience,
            "until a request that is not answered gets UNKNOWN or UNAVAILABLE");
  flags.add("--drain-timeout", target.drain_patience,
            "after SIGTERM: to answer what has arrived and send it");
  flags.add("--record", target.record, "write every input of the replica there, for quintet replay",
            "DIR");
  flags.add("--feature-level-max", target.feature_level_max, {.least = 1, .most = 1000},
            "the feature level that it claims to support; only to rehearse an upgrade");
  program.add_flags(flags);
  flags.finally([&] { return why_no_role(program, target); });
  flags.finally([&] { return why_another_node(target.server); });
  flags.finally([&]() -> std::string {
    const host::ServerFlags& server = target.server;
    return server.joins && !target.founds && server.peers.size() < 2 &&
                   !host::holds_data(server.data)
               ? "--join: --peers has no other node: name the members there, or leave --join out"
               : "";
  });
  flags.finally([&]() -> std::string {
    return target.server.joins && !program.members_change
               ? "--join: the members of " + program.name + " cannot change"
               : "";
  });
}

// --- the parts -----------------------------------------------------------------------------------

/// Created in this order and destroyed in reverse.
struct ReplicaServer::Parts final : ReplicaServer {
  Parts(const ReplicaProgram& its_program, const ReplicaFlags& its_flags)
      : program(with_roles(its_program)),
        flags(its_flags),
        guard(flags.server.node, disk, flags.server.data),
        clock(flags.server.node, flags.server.memory_max.value, notice()),
        dispatcher([] { return host::run_now(); }, [](auto&&) { return false; }) {}

  ~Parts() override { stop(); }

  /// Clients first, while peers still help to answer them.
  void stop() override {
    const Instant deadline = host::run_now() + flags.drain_patience;
    if (rpc) {
      rpc->dismiss_clients();
    }
    if (watch) {
      watch->stop();
    }
    if (door) {
      door->stop();
    }
    if (replica) {
      replica->stop();
    }
    if (rpc) {
      rpc->stop(deadline - host::run_now());
    }
  }
  void reopen_log() override { log->reopen(); }
  std::string ready_line() const override {
    return door->ready_line() + " rpc=" + host::to_text(listens());
  }
  host::SocketAddress tcp() const override { return door->tcp(); }
  host::SocketAddress http() const override { return door->http(); }
  host::ReplicaHost& host() override { return *replica; }
  Service& values() override { return *replica; }
  bool connected(NodeId peer) const override { return transport->connected(peer); }

  bool open_log(std::string& why);
  bool take_ports(std::string& why);
  Result<> find_founders();
  bool joins() const { return flags.server.joins && !founded_by_step; }
  RpcPeerTransport::Options transport_options(std::shared_ptr<boost::asio::ssl::context> tls,
                                              std::uint64_t seed);
  void on_listed(const Introduction& own, const DisksOfCluster& list);
  bool open_replica(std::string& why);
  bool open_doors(std::string& why);
  void make_watch();
  void start_watch();
  host::Endpoint listens() const {
    return flags.server.rpc.off ? host::endpoint_off : rpc->address();
  }
  host::ReplicaHost::Options host_options(Random& chance);
  sockets::FrontDoorOptions door_options();
  std::vector<NodeId> peers_now() const;
  RpcServer::Options rpc_options() const;
  PeerNotice notice() {
    return [this](Level level, std::string_view fields) { access->write(level, fields); };
  }
  void note(const LogFields& fields) { access->write(Level::info, fields.text()); }

  const ReplicaProgram program;
  const ReplicaFlags flags;
  std::string secret;
  std::string password;  // of Redis's and memcached's clients
  std::unique_ptr<host::Log> log;
  std::unique_ptr<AccessLog> access;
  host::SystemDisk disk;
  std::vector<NodeId> founders;  // if it joins: the nodes to ask
  bool founded_by_step = false;
  bool founded_by_flags = false;
  SecondClusterGuard guard;
  ClockWatch clock;
  Dispatcher dispatcher;
  std::unique_ptr<RpcPeerTransport> transport;
  std::unique_ptr<PeerWatch> watch;
  std::unique_ptr<host::ReplicaHost> replica;
  std::unique_ptr<RpcServer> rpc;
  std::unique_ptr<sockets::FrontDoor> door;
};

bool ReplicaServer::Parts::open_log(std::string& why) {
  log = host::Log::open({.path = flags.server.log,
                         .context = log_context(program, flags.server),
                         .level = flags.server.log_level},
                        why);
  if (!log) {
    return false;
  }
  access = std::make_unique<AccessLog>(*log);
  return host::read_secret_file("--cluster-secret", flags.secret_file, secret, why) &&
         host::read_secret_file("--requirepass-file", flags.server.password_file, password, why);
}

/// Checks the ports before anything is written: a replica that can't be reached must not create a
/// data directory or announce its disk. The ports of the front door are released again, because it
/// opens after the replica.
bool ReplicaServer::Parts::take_ports(std::string& why) {
  rpc = std::make_unique<RpcServer>(rpc_options(), dispatcher, notice());
  const host::ServerFlags& server = flags.server;
  std::vector<std::string> taken;  // all of them, so that one correction is enough
  const auto note_failure = [&](const std::string& flag, const std::string& failure) {
    why = why.empty() ? failure : why;
    if (failure.ends_with(std::strerror(EADDRINUSE))) {
      taken.push_back(flag);
    }
  };
  why.clear();
  note_failure("--rpc", server.rpc.off ? "" : rpc->bind());
  if (why.ends_with(std::strerror(EADDRNOTAVAIL))) {
    why += ". --rpc must be an address of this machine: check it, and --node";
  }
  for (const auto& [name, place] : {std::pair{"tcp", server.tcp},
                                    {"http", server.http},
                                    {"resp", server.resp},
                                    {"memcache", server.memcache}}) {
    if (std::string failure; !place.off && !sockets::listen_tcp(place, failure, name).open()) {
      note_failure(std::string{"--"} + name, failure);
    }
  }
  if (std::string failure; !server.udp.off && sockets::bind_udp(server.udp, 1, failure).empty()) {
    note_failure("--udp", failure);
  }
  if (!taken.empty()) {
    why += ". " + advice_for_ports(server, taken);
  }
  return why.empty();
}

void ReplicaServer::Parts::make_watch() {
  const host::ServerFlags& server = flags.server;
  ReplicaSetup setup{.self = server.node,
                     .quorum = program.quorum,
                     .joins = joins(),
                     .listens = host::to_text(listens()),
                     .address = entry_that_differs(server, listens()),
                     .data = server.data};
  setup.silence_max = std::max(setup.silence_max, program.election_max());
  watch = std::make_unique<PeerWatch>(
      std::move(setup), *transport, guard, [this](const Advice& advice) {
        access->write(advice.kind.empty() ? Level::info : Level::warn,
                      LogFields{}.add("event", "advice").add("why", advice.text).text());
        if (flags.on_advice) {
          flags.on_advice(advice.text);
        }
      });
}

void ReplicaServer::Parts::start_watch() {
  std::vector<Advice> first;
  if (std::string doubt = doubt_about(flags.server, listens()); !doubt.empty()) {
    first.push_back({"flags", "doubt", std::move(doubt)});
  }
  watch->start(*replica, std::move(first));
}

Result<> ReplicaServer::Parts::find_founders() {
  const host::ServerFlags& server = flags.server;
  const auto noted = founders_by_step(disk, server.data);
  if (!noted) {
    return noted.error();
  }
  founded_by_step = !noted->empty();
  founders = founded_by_step ? *noted : founders_of(server);
  if (!server.joins && founders != founders_of(server)) {
    return Error{
        fmt::format("{} was founded with --peers of {}, and this is {}: start it with the same "
                    "nodes, or with --join",
                    server.data, founders_line(founders), founders_text(server))};
  }
  return {};
}

RpcPeerTransport::Options ReplicaServer::Parts::transport_options(
    std::shared_ptr<boost::asio::ssl::context> tls, std::uint64_t seed) {
  const host::ServerFlags& server = flags.server;
  return {.self = server.node,
          .cluster = flags.cluster,
          .founders = joins() ? std::vector<NodeId>{} : founders,
          .choices = alike(program),
          .routes = server.routes,
          .address = address_of(server, *rpc),
          .secret = secret,
          .tls = std::move(tls),
          .seed = seed,
          .advised = program.advised(),
          .phase = static_cast<std::uint32_t>(program.phase),
          .hooks = {.on_welcome = std::bind_front(&SecondClusterGuard::on_welcome, &guard),
                    .is_listed_at = std::bind_front(&SecondClusterGuard::is_listed_at, &guard),
                    .on_listed = std::bind_front(&Parts::on_listed, this)},
          .own_clock = std::bind_front(&ClockWatch::report, &clock),
          .on_clock = std::bind_front(&ClockWatch::hear, &clock)};
}

void ReplicaServer::Parts::on_listed(const Introduction& own, const DisksOfCluster& list) {
  if (founded_by_flags && guard.on_listed(own, list)) {
    access->write(Level::error,
                  LogFields{}.add("event", "second_cluster").add("why", guard.why()).text());
    // The host asks `serving` at the end of a step, so it must take one before the next client's.
    replica->submit({.verb = Verb::get, .key = "any"}, [](const Reply&) {});
  }
}

bool ReplicaServer::Parts::open_replica(std::string& why) {
  const host::ServerFlags& server = flags.server;
  const std::uint64_t seed = host::seed_or_drawn(server.seed);
  Random chance{seed};
  for (std::uint32_t i = 0; i < server.node.value; ++i) {
    chance = Random{chance.next()};  // nodes with the same --seed still get different numbers
  }
  std::shared_ptr<boost::asio::ssl::context> tls;
  if (flags.server.security.tls.wanted() &&
      !(tls = host::open_tls(flags.server.security.tls, host::TlsSide::client, why))) {
    return false;
  }
  note(LogFields{}
           .add("event", "started")
           .add("version", host::version())
           .add("nodes", founders.size())
           .add("cluster", flags.cluster)
           .add("secret", secret.empty() ? "none" : "given")
           .add("tls", tls ? "mutual" : "none")
           .add("sync", server.sync)
           .add("data", server.data)
           .add("seed", seed));
  transport = std::make_unique<RpcPeerTransport>(transport_options(tls, chance.next()), dispatcher,
                                                 notice());
  transport->know(server.peers);
  make_watch();
  clock.set_members(founders);
  replica = host::ReplicaHost::start(
      program.make({.self = server.node,
                    .nodes = founders,
                    .seed = chance.next(),
                    .note_level = server.log_level,
                    .syncs = server.sync != "never",
                    .address = address_of(server, *rpc),
                    .feature_level_max = static_cast<FeatureLevel>(flags.feature_level_max)}),
      disk, *transport, *log, host_options(chance), why);
  founded_by_flags = !founded_by_step && began_as_founder(disk, server.data);
  return replica != nullptr && accept_data(server.data, replica->members()).succeeded(why);
}

host::ReplicaHost::Options ReplicaServer::Parts::host_options(Random& chance) {
  const host::ServerFlags& server = flags.server;
  return {.self = server.node,
          // A node with --join has no founders. But a founder may also be started with --join when
          // it has data.
          .claims = {.owner = log_context(program, server) + " cluster=" + flags.cluster,
                     .founders =
                         server.joins && host::holds_data(server.data) ? "" : founders_text(server),
                     .choices = program.choices()},
          .directory = server.data,
          .journal_id = chance.next(),
          .sync = server.sync == "never" ? host::Journal::Sync::never : host::Journal::Sync::always,
          .segment_bytes = flags.segment_bytes,
          .patience = flags.answer_patience,
          .drain_patience = flags.drain_patience,
          .snapshot_every_bytes = flags.snapshot_every.value,
          .gauges = program.gauges,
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
          .on_members = [this](const MemberList& members) { clock.set_members(members); },
          .outage_known_after = watch->judges_after()};
}

RpcServer::Options ReplicaServer::Parts::rpc_options() const {
  RpcServer::Options options;
  options.listen = flags.server.rpc;
  options.connections_max = flags.connections_max;
  options.peer_connections_max = 64;
  options.tls = flags.server.security.tls;
  options.insecure = flags.server.security.insecure;
  options.secret = secret;
  options.core.memory = flags.cluster;  // replicas share the memory of operations
  return options;
}

/// The nodes to connect to: the members, or the founders if members never change.
std::vector<NodeId> ReplicaServer::Parts::peers_now() const {
  std::vector<NodeId> peers;
  for (const Member& member : replica->members().members) {
    peers.push_back(member.node);
  }
  if (peers.empty()) {
    peers = founders;
  }
  std::erase(peers, flags.server.node);
  return peers;
}

sockets::FrontDoorOptions ReplicaServer::Parts::door_options() {
  sockets::FrontDoorOptions options;
  options.take(flags.server);
  options.password = password;
  options.connections_max = flags.connections_max;
  options.drain_patience = flags.drain_patience;
  options.sweeps.overdue = std::chrono::seconds{2 * ((flags.server.node.value - 1) % 8)};
  if (flags.server.memory_max.value != 0) {
    options.sweeps.pause /= 4;  // /healthz follows it
  }
  // The start time in microseconds, with 4096 names for each microsecond until the next start.
  options.names_from = static_cast<std::uint64_t>(host::wall_now().time_since_epoch().count())
                       << 12;
  options.more_figures = [this](std::vector<host::Figure>& figures) {
    append_replica_figures(*replica, program.gauges, *transport, peers_now(), figures);
    append_figures(dispatcher, *rpc, figures);
    append_store_figures(door->is_store_full(), clock.skew(), figures);
  };
  return options;
}

bool ReplicaServer::Parts::open_doors(std::string& why) {
  serve_service(dispatcher, *replica);
  serve_members(dispatcher, *replica, secret.empty() ? Callers::all : Callers::trusted);
  serve_server_methods(dispatcher, [this] { return door->healthy(); });
  access->attach(dispatcher);
  door = sockets::FrontDoor::open(*replica, *log, door_options(), why);
  const std::size_t to_come = descriptors_for_files + descriptors_a_peer * peers_now().size();
  if (!door || !host::has_descriptors_to_serve(to_come, why)) {
    return false;
  }
  if (!flags.server.rpc.off) {
    why = rpc->start();
  }
  if (!why.empty()) {
    return false;
  }
  door->start();
  return true;
}

// --- the server ----------------------------------------------------------------------------------

std::unique_ptr<ReplicaServer> ReplicaServer::start(const ReplicaProgram& program,
                                                    const ReplicaFlags& flags, std::string& why) {
  std::unique_ptr<Parts> parts;
  const auto open_log = [&] {
    parts = std::make_unique<Parts>(program, flags);
    return parts->open_log(why);
  };
  const auto open_rest = [&] {
    // Asked again later. But where too little is left even now, the data directory stays untouched.
    if (!parts->take_ports(why) || !host::has_descriptors_to_serve(descriptors_for_files, why) ||
        !host::has_memory_to_serve(why) || !parts->find_founders().succeeded(why) ||
        !parts->open_replica(why) || !parts->open_doors(why)) {
      return false;
    }
    parts->start_watch();
    if (!host::has_memory_to_serve(why)) {
      return false;
    }
    parts->note(LogFields{}.add("event", "ready").add("at", parts->ready_line()));
    return true;
  };
  if (!host::try_start(open_log, why)) {
    return nullptr;
  }
  if (!host::try_start(open_rest, why)) {
    parts->access->write(Level::error,
                         LogFields{}.add("event", "not_started").add("why", why).text());
    return nullptr;
  }
  return parts;
}

int run_replica_server(const ReplicaProgram& program, int argc, char** argv) {
  host::exit_when_resources_lack(program.name);
  ReplicaFlags settings;
  ReplayFlags again;
  host::Flags flags{program.name, program.purpose};
  declare(flags, program, settings);
  flags.add_switch("--found", settings.founds,
                   "once for each founder of a new cluster: prepares its --data and ends. Then "
                   "start it with --join");
  flags.add("--replay", again.file, "for quintet replay: replays this recording instead of serving",
            "FILE");
  flags.add("--until", again.until, "with --replay: the last request to replay", "OP");
  flags.add_switch("--trap", again.trap, "with --replay: stop in the debugger before that request");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  if (!again.file.empty()) {
    again.syncs = settings.server.sync != "never";
    return replay_recording(program, again);
  }
  if (settings.founds) {
    return found(program, settings.server);
  }
  if (settings.server.log != "-") {  // otherwise standard error has the log's line
    settings.on_advice = [&program](const std::string& line) {
      host::print_warning({program.name, ": ", line});
    };
  }
  host::prepare_server_process(program.name);
  // The front door drains first, then the host.
  host::SignalWatch signals{program.name, 2 * settings.drain_patience};
  std::string why;
  const auto server = ReplicaServer::start(
      settings.record.empty()
          ? program
          : recording_program(program, settings.record, {argv + 1, argv + argc}),
      settings, why);
  if (!server || !host::print_now(server->ready_line() + "\n", why)) {
    host::print_error({program.name, ": ", why});
    return 1;
  }
  signals.wait([&server] { server->reopen_log(); });
  return 0;
}

}  // namespace kv::rpc
