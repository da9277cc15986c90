#include "phase2_rpc/server/program/service_program.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/os/clock.h"
#include "common/os/process/reload_requests.h"
#include "common/os/process/server_process.h"
#include "common/os/process/signal_watch.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/start_failure.h"
#include "common/os/process/version.h"
#include "common/os/request_display.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/server/access_log.h"
#include "phase2_rpc/server/kv_skeleton.h"
#include "phase2_rpc/server/rpc_metrics.h"
#include "phase2_rpc/server/rpc_server.h"
#include "phase2_rpc/server/server_methods.h"
#include "phase2_rpc/server/work_pool.h"
#include "server/front_door.h"

namespace kv::rpc {
namespace {

/// The parts that an RPC call passes through, in reverse order.
struct RpcSide {
  RpcSide(const ServiceSettings& settings, Service& service, host::Log& log,
          const std::shared_ptr<host::Credentials>& credentials)
      : access(log),
        dispatcher([] { return host::run_now(); },
                   [this](WorkPool::Work work) { return pool.offer(std::move(work)); }),
        pool(settings.server.threads, settings.queue_max),
        server({.listen = settings.server.rpc,
                .threads = settings.server.threads,
                .spin = settings.spin,
                .connections_max = settings.connections_max,
                .insecure = settings.server.security.insecure,
                .credentials = credentials},
               dispatcher,
               [this](Level level, std::string_view fields) { access.write(level, fields); }),
        watches(service) {
    serve_service(dispatcher, service,
                  settings.handlers == "pool" ? Where::pool : Where::reading_thread,
                  log.wants(Level::debug) ? &access : nullptr);
    serve_watches(dispatcher, watches);
    serve_server_methods(dispatcher, [&service] { return service.healthy(); });
    access.attach(dispatcher);
  }

  Result<> start(const host::Endpoint& where) {
    if (std::string why = where.off ? "" : server.bind(); !why.empty()) {
      return Error{std::move(why)};
    }
    if (Result<> descriptors = host::ensure_descriptors(0); !descriptors) {
      return descriptors;
    }
    if (std::string why = where.off ? "" : server.start(); !why.empty()) {
      return Error{std::move(why)};
    }
    return {};
  }
  std::string address(const host::Endpoint& where) const {
    return where.off ? "off" : host::to_text(server.address());
  }

  AccessLog access;
  Dispatcher dispatcher;
  WorkPool pool;  // finishes its tasks before the dispatcher is destroyed
  RpcServer server;
  OpenWatches watches;
};

sockets::FrontDoorOptions door_options(const std::string& name, const ServiceSettings& settings,
                                       const Served& served, const RpcSide& rpc,
                                       const std::shared_ptr<host::Credentials>& credentials) {
  sockets::FrontDoorOptions door;
  door.take(settings.server);
  door.credentials = credentials;
  if (settings.server.log != "-") {  // otherwise standard error has the log's line
    door.on_warning = [&name](const std::string& line) { host::print_warning({name, ": ", line}); };
  }
  door.threads = settings.server.threads;
  door.connections_max = settings.connections_max;
  door.drain_patience = settings.drain_patience;
  door.health = served.health;
  door.has_feed = served.has_feed;
  door.more_figures = [&served, &rpc](std::vector<host::Metric>& metrics) {
    served.add_metrics(metrics);
    append_metrics(rpc.dispatcher, rpc.server, metrics);
  };
  return door;
}

Result<std::shared_ptr<host::Credentials>> read_credentials(const ServiceSettings& settings,
                                                            const Served& served) {
  host::CredentialFiles files = host::credential_files_of(settings.server);
  files.upstream = served.upstream_tls;
  return host::Credentials::read(std::move(files));
}

std::string started_fields(const ServiceSettings& settings, std::uint64_t seed,
                           const host::Log& log) {
  return wire::LogFields{}
      .add("event", "started")
      .add("version", host::version())
      .add("threads", settings.server.threads)
      .add("handlers", settings.handlers)
      .add("seed", seed)
      .add("steps", log.wants(Level::debug) ? "yes" : "no")
      .text();
}

Result<> print_ready_line(const std::string& line) {
  if (Result<> memory = host::ensure_memory(); !memory) {
    return memory;
  }
  return host::announce_ready(line);
}

}  // namespace

void add_service_flags(host::Flags& flags, ServiceSettings& settings) {
  host::add_server_flags(flags, host::Phase::rpc, settings.server);
  flags.add_choice("--handlers", settings.handlers, {"reading-thread", "pool"},
                   "where the store's methods run: at once, or on --threads threads of a pool");
  flags.show_first({"--handlers"});
  flags.topic("Limits and timeouts");
  flags.add("--spin", settings.spin,
            "how long, at most, an RPC thread polls for its next call before it sleeps, where that "
            "pays: quicker, at the price of processor time; 0s: not at all");
  flags.add("--queue-max", settings.queue_max, {.least = 1},
            "calls that may wait for the pool; more are refused");
  flags.add("--connections-max", settings.connections_max, {.least = 1},
            "connections at once, of TCP and of RPC; more are refused");
  flags.add("--drain-timeout", settings.drain_patience,
            "after SIGTERM: to answer what has arrived and send it");
  flags.topic({});
}

int run_service(const ServiceProgram& program, const ServiceSettings& settings) {
  const auto fail = [&program](const Error& error) {
    host::print_fitted_error({program.name, ": ", error.message});
    return 1;
  };
  if (settings.server.reload_pid != 0) {
    return host::request_reload(program.name, settings.server.reload_pid);
  }
  host::SignalWatch signals{program.name, settings.drain_patience};
  const host::ReloadRequests reloads;
  const host::RequestDisplay display{settings.server};
  const auto opened_log = host::Log::open({.path = settings.server.log,
                                           .context = program.log_context,
                                           .level = settings.server.log_level,
                                           .steps = settings.server.log_steps,
                                           .on_lines = display.log_observer(),
                                           .hidden_from_others = settings.server.guards_keys()});
  if (!opened_log) {
    return fail(opened_log.error());
  }
  host::Log& log = **opened_log;
  const std::uint64_t seed = host::seed_or_drawn(settings.server.seed);
  const Result<Served> served = program.open(log, seed);
  if (!served) {
    return fail(served.error());
  }
  const auto credentials = read_credentials(settings, *served);
  if (!credentials) {
    return fail(credentials.error());
  }
  RpcSide rpc{settings, *served->service, log, *credentials};
  rpc.access.write(Level::info, started_fields(settings, seed, log));
  const auto opened_door = sockets::FrontDoor::open(
      *served->service, log, door_options(program.name, settings, *served, rpc, *credentials));
  if (!opened_door) {
    return fail(opened_door.error());
  }
  sockets::FrontDoor& door = **opened_door;
  if (const Result<> started = rpc.start(settings.server.rpc); !started) {
    return fail(started.error());
  }
  door.start();
  const std::string address = rpc.address(settings.server.rpc);
  rpc.access.write(Level::info, wire::LogFields{}
                                    .add("event", "listening")
                                    .add("rpc", address)
                                    .add("tls", settings.server.security.tls.kind())
                                    .text());
  const Result<> ready = print_ready_line(door.ready_line() + " rpc=" + address);
  if (ready) {
    display.greet();
    served->set_dismissal([&door] { door.cut_off_clients(); });
    signals.wait([&log, &door, &reloads] {
      log.reopen();
      reloads.serve([&door] { return door.reload(); });
    });
    served->set_dismissal({});
  }
  const Instant deadline = host::run_now() + settings.drain_patience;  // for all together
  rpc.server.begin_stop();
  rpc.watches.stop();
  door.stop();
  served->stop(deadline - host::run_now());
  rpc.server.stop(deadline - host::run_now());
  return ready ? 0 : fail(ready.error());
}

}  // namespace kv::rpc
