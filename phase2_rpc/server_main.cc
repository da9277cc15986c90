// phase2_server: one store behind RPC and behind the front door of phase 1.
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "common/core/result.h"
#include "common/host/clock.h"
#include "common/host/log.h"
#include "common/host/process/before_main.h"
#include "common/host/process/server_flags.h"
#include "common/host/process/server_process.h"
#include "common/host/process/signal_watch.h"
#include "common/host/process/standard_output.h"
#include "common/host/process/start_failure.h"
#include "common/host/process/version.h"
#include "common/service/backend.h"
#include "common/wire/logfmt.h"
#include "phase1_sockets/front_door.h"
#include "phase2_rpc/kv_skeleton.h"
#include "phase2_rpc/rpc_server.h"
#include "phase2_rpc/server/access_log.h"
#include "phase2_rpc/server/rpc_metrics.h"
#include "phase2_rpc/server/server_methods.h"
#include "phase2_rpc/transport/spin.h"
#include "phase2_rpc/work_pool.h"

namespace kv::rpc {
namespace {

struct Settings {
  host::ServerFlags server;
  std::string handlers = "reading-thread";
  Duration spin = SpinHabit::spin_default;
  std::uint64_t queue_max = 100'000;
  std::uint64_t connections_max = 10'000;
  Duration drain_patience = std::chrono::seconds{5};
};

void declare(host::Flags& flags, Settings& settings) {
  host::add_server_flags(flags, host::Phase::rpc, settings.server);
  flags.add_choice("--handlers", settings.handlers, {"reading-thread", "pool"},
                   "where the store's methods run: at once, or on --threads threads of a pool");
  flags.add("--spin", settings.spin,
            "how long, at most, an RPC thread looks for its next call before it sleeps, where that "
            "pays: quicker, at the price of processor time; 0s: not at all");
  flags.add("--queue-max", settings.queue_max, {.least = 1},
            "calls that may wait for the pool; more are refused");
  flags.add("--connections-max", settings.connections_max, {.least = 1},
            "connections at once, of TCP and of RPC; more are refused");
  flags.add("--drain-timeout", settings.drain_patience,
            "after SIGTERM: to answer what has arrived and send it");
}

/// The parts that an RPC call passes through, in reverse order.
struct RpcSide {
  RpcSide(const Settings& settings, Service& service, host::Log& log,
          const std::shared_ptr<host::Credentials>& credentials)
      : access(log),
        dispatcher([] { return host::run_now(); },
                   [this](WorkPool::Work work) { return pool.offer(std::move(work)); }),
        pool(settings.server.threads, settings.queue_max),
        server({.listen = settings.server.rpc,
                .threads = settings.server.threads,
                .spin = settings.spin,
                .connections_max = settings.connections_max,
                .tls = settings.server.security.tls,
                .insecure = settings.server.security.insecure,
                .credentials = credentials},
               dispatcher,
               [this](Level level, std::string_view fields) { access.write(level, fields); }),
        watches(service) {
    serve_service(dispatcher, service,
                  settings.handlers == "pool" ? Where::pool : Where::reading_thread);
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

int fail(const Error& error) {
  host::print_error({"phase2_server: ", error.message});
  return 1;
}

sockets::FrontDoorOptions door_options(const Settings& settings, const sockets::Backend& backend,
                                       const RpcSide& rpc,
                                       const std::shared_ptr<host::Credentials>& credentials) {
  sockets::FrontDoorOptions door;
  door.take(settings.server);
  door.credentials = credentials;
  if (settings.server.log != "-") {  // otherwise standard error has the log's line
    door.on_warning = [](const std::string& line) {
      host::print_warning({"phase2_server: ", line});
    };
  }
  door.threads = settings.server.threads;
  door.connections_max = settings.connections_max;
  door.drain_patience = settings.drain_patience;
  door.more_figures = [&backend, &rpc](std::vector<host::Metric>& metrics) {
    backend.add_metrics(metrics);
    append_metrics(rpc.dispatcher, rpc.server, metrics);
  };
  return door;
}

Result<> print_ready_line(const std::string& line) {
  if (Result<> memory = host::ensure_memory(); !memory) {
    return memory;
  }
  return host::print_now(line + "\n");
}

int run(const Settings& settings) {
  host::SignalWatch signals{"phase2_server", settings.drain_patience};
  const auto opened_log = host::Log::open(
      {.path = settings.server.log, .context = "phase=2", .level = settings.server.log_level});
  if (!opened_log) {
    return fail(opened_log.error());
  }
  host::Log& log = **opened_log;
  const auto credentials = host::Credentials::read(host::credential_files_of(settings.server));
  if (!credentials) {
    return fail(credentials.error());
  }
  const std::uint64_t seed = host::seed_or_drawn(settings.server.seed);
  const sockets::Backend backend{16 * settings.server.threads, seed,
                                 settings.server.memory_max.value, sockets::WhenFull::refuse,
                                 settings.server.history_max.value};
  RpcSide rpc{settings, *backend.once, log, *credentials};
  rpc.access.write(Level::info, wire::LogFields{}
                                    .add("event", "started")
                                    .add("version", host::version())
                                    .add("threads", settings.server.threads)
                                    .add("handlers", settings.handlers)
                                    .add("seed", seed)
                                    .text());
  const auto opened_door = sockets::FrontDoor::open(
      *backend.once, log, door_options(settings, backend, rpc, *credentials));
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
    signals.wait([&log, &door] {
      log.reopen();
      std::ignore = door.reload();  // it reports its outcome
    });
  }
  const Instant deadline = host::run_now() + settings.drain_patience;  // for both together
  rpc.server.begin_stop();
  rpc.watches.stop();
  door.stop();
  rpc.server.stop(deadline - host::run_now());
  return ready ? 0 : fail(ready.error());
}

}  // namespace
}  // namespace kv::rpc

int main(int argc, char** argv) {
  using namespace kv;
  host::prepare_server_process("phase2_server");
  rpc::Settings settings;
  host::Flags flags{"phase2_server", "A key-value store over RPC, TCP and UDP, multi-threaded."};
  rpc::declare(flags, settings);
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  return rpc::run(settings);
}
