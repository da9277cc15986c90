// phase1_server: one store behind the front door.
#include <string>
#include <utility>
#include <vector>

#include "common/core/result.h"
#include "common/os/log.h"
#include "common/os/process/before_main.h"
#include "common/os/process/port_argument.h"
#include "common/os/process/reload_requests.h"
#include "common/os/process/server_flags.h"
#include "common/os/process/server_process.h"
#include "common/os/process/signal_watch.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/start_failure.h"
#include "common/os/process/version.h"
#include "common/os/request_display.h"
#include "common/store/service/backend.h"
#include "common/wire/hop_fields.h"
#include "common/wire/logfmt.h"
#include "server/front_door.h"

namespace kv::sockets {
namespace {

struct Settings {
  host::ServerFlags server;
  FrontDoorOptions door;
  std::uint64_t connections_max = 0;
  std::uint64_t udp_answer_bytes_max = 0;
  host::ByteCount output_bytes_max;
  std::string when_full = "refuse";
};

void declare(host::Flags& flags, Settings& settings) {
  FrontDoorOptions& door = settings.door;
  settings.connections_max = door.connections_max;
  settings.output_bytes_max.value = door.tcp_limits.output_bytes_max;
  host::add_server_flags(flags, host::Phase::sockets, settings.server);
  host::fit_memory_max(flags, host::Phase::sockets, settings.server);
  host::add_port_argument(flags, host::Phase::sockets, settings.server);
  flags.add_switch("--legacy", door.udp_legacy,
                   "UDP requests without an @ID are the original course's bare text");
  flags.show_first({"--legacy"});
  flags.topic("Limits and timeouts");
  flags.add("--connections-max", settings.connections_max, {.least = 1},
            "TCP connections at once; more are refused");
  flags.add("--output-max", settings.output_bytes_max,
            "output that may wait for one client before its requests wait too");
  flags.add("--udp-answer-max", settings.udp_answer_bytes_max,
            {.least = 0, .most = datagram_bytes_max},
            "bytes of a UDP answer, more become an ERROR; 0: 65507 on loopback, else 1400");
  flags.add_choice("--when-full", settings.when_full, {"refuse", "evict"},
                   "at --memory-max: refuse writes, or erase the least recently used items");
  flags.finally([&settings]() -> std::string {
    return settings.when_full == "evict" && settings.server.memory_max.value == 0
               ? "--when-full evict: needs --memory-max"
               : "";
  });
  flags.add("--request-timeout", door.request_patience,
            "from a request's first byte to its last; 0s: for ever");
  flags.add("--write-timeout", door.progress_patience,
            "until a client takes some of its answers; 0s: for ever");
  flags.add("--idle-timeout", door.idle_patience, "between requests; 0s: for ever");
  flags.add("--drain-timeout", door.drain_patience,
            "after SIGTERM: to answer what has arrived and send it");
}

int fail(const Error& error) {
  host::print_fitted_error({"phase1_server: ", error.message});
  return 1;
}

/// Starts the door's threads, and prints the `ready` line.
Result<> start(FrontDoor& door) {
  if (Result<> descriptors = host::ensure_descriptors(0); !descriptors) {
    return descriptors;
  }
  door.start();
  if (Result<> memory = host::ensure_memory(); !memory) {
    return memory;
  }
  return host::announce_ready(door.ready_line());
}

int run(Settings& settings) {
  host::SignalWatch signals{"phase1_server", settings.door.drain_patience};
  const host::ReloadRequests reloads;
  const host::RequestDisplay display{settings.server};
  const auto opened_log = host::Log::open({.path = settings.server.log,
                                           .context = "phase=1",
                                           .level = settings.server.log_level,
                                           .steps = settings.server.log_steps,
                                           .on_lines = display.log_observer(),
                                           .hidden_from_others = settings.server.guards_keys()});
  if (!opened_log) {
    return fail(opened_log.error());
  }
  host::Log& log = **opened_log;
  auto credentials = host::Credentials::read(host::credential_files_of(settings.server));
  if (!credentials) {
    return fail(credentials.error());
  }
  settings.door.credentials = std::move(*credentials);
  if (settings.server.log != "-") {  // otherwise standard error has the log's line
    settings.door.on_warning = [](const std::string& line) {
      host::print_warning({"phase1_server: ", line});
    };
  }
  const std::uint64_t seed = host::seed_or_drawn(settings.server.seed);
  const std::size_t shards = settings.server.threads == 1 ? 1 : ShardedStore::shards_default;
  const Backend backend{shards,
                        seed,
                        settings.server.memory_max.value,
                        settings.when_full == "evict" ? WhenFull::evict : WhenFull::refuse,
                        settings.server.history_max.value,
                        settings.server.resident_bytes_max};
  if (log.wants(Level::debug)) {
    backend.once->observe_repetitions([&log](const Origin& origin) {
      host::LogWriter{log}.write(Level::debug, wire::repetition_fields(origin));
    });
  }
  {
    wire::LogFields line;
    line.add("event", "started").add("version", host::version());
    line.add("threads", settings.server.threads).add("seed", seed);
    line.add("steps", log.wants(Level::debug) ? "yes" : "no");
    host::LogWriter{log}.write(Level::info, line.text());
  }
  settings.door.more_figures = [&backend](std::vector<host::Metric>& metrics) {
    backend.add_metrics(metrics);
    metrics.push_back(
        {.kind = host::Metric::Kind::counter,
         .name = "evicted_total",
         .help = "Items that --when-full evict has erased",
         .label = {},
         .value = static_cast<double>(backend.evictor ? backend.evictor->evicted() : 0)});
  };
  if (backend.evictor) {
    settings.door.evicted = [&backend] { return backend.evictor->evicted(); };
  }
  const auto door = FrontDoor::open(*backend.once, log, settings.door);
  if (!door) {
    return fail(door.error());
  }
  if (const Result<> started = start(**door); !started) {
    return fail(started.error());
  }
  display.greet();
  signals.wait([&log, &door, &reloads] {
    log.reopen();
    reloads.serve([&door] { return (*door)->reload(); });
  });
  return 0;
}

}  // namespace
}  // namespace kv::sockets

int main(int argc, char** argv) {
  using namespace kv;
  host::prepare_server_process("phase1_server");
  sockets::Settings settings;
  host::Flags flags{"phase1_server", "A key-value store over TCP and UDP."};
  sockets::declare(flags, settings);
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  if (settings.server.reload_pid != 0) {
    return host::request_reload("phase1_server", settings.server.reload_pid);
  }
  settings.door.take(settings.server);
  settings.door.threads = settings.server.threads;
  settings.door.connections_max = settings.connections_max;
  settings.door.udp_answer_bytes_max = settings.udp_answer_bytes_max;
  settings.door.tcp_limits.output_bytes_max = settings.output_bytes_max.value;
  return sockets::run(settings);
}
