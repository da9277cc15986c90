// phase1_server: one store behind the front door.
#include <memory>
#include <string>
#include <vector>

#include "common/os/process/before_main.h"
#include "common/os/process/port_argument.h"
#include "common/os/process/server_process.h"
#include "common/os/process/start_failure.h"
#include "common/os/process/version.h"
#include "common/wire/hop_fields.h"
#include "common/wire/logfmt.h"
#include "server/server.h"
#include "server/store/backend.h"

namespace kv::sockets {
namespace {

struct Settings {
  host::ServerFlags server;
  server::FrontDoorOptions door;
  host::ByteCount output_bytes_max;
  std::string when_full = "refuse";
};

void declare(host::Flags& flags, Settings& settings) {
  server::FrontDoorOptions& door = settings.door;
  settings.output_bytes_max.value = door.tcp_limits.output_bytes_max;
  host::add_server_flags(flags, host::Phase::sockets, settings.server);
  host::fit_memory_max(flags, host::Phase::sockets, settings.server);
  host::add_port_argument(flags, host::Phase::sockets, settings.server);
  flags.add_switch("--legacy", door.udp_legacy,
                   "UDP requests without an @ID are the original course's bare text");
  flags.show_first({"--legacy"});
  flags.topic("Limits and timeouts");
  flags.add("--connections-max", door.connections_max, {.least = 1},
            "TCP connections at once; more are refused");
  flags.add("--output-max", settings.output_bytes_max,
            "output that may wait for one client before its requests wait too");
  flags.add("--udp-answer-max", door.udp_answer_bytes_max, {.least = 0, .most = datagram_bytes_max},
            "bytes of a UDP answer, more become an ERROR; 0: 65507 on loopback, else 1400");
  flags.add_choice("--when-full", settings.when_full, {"refuse", "evict"},
                   "at --memory-max: refuse writes, or erase the least recently used items");
  flags.finally([&settings] {
    return settings.when_full == "evict" && settings.server.memory_max.value == 0
               ? Error{"--when-full evict: needs --memory-max"}
               : Result<>{};
  });
  flags.add("--request-timeout", door.request_timeout,
            "from a request's first byte to its last; 0s: for ever");
  flags.add("--write-timeout", door.progress_timeout,
            "until a client takes some of its answers; 0s: for ever");
  flags.add("--idle-timeout", door.idle_timeout, "between requests; 0s: for ever");
  flags.add("--drain-timeout", door.drain_timeout,
            "after SIGTERM: to answer what has arrived and send it");
}

/// Phase 1 adds only a store to what all servers share.
class StoreParts final : public server::Server::Parts {
 public:
  StoreParts(const Settings& settings, host::Log& log) : settings_(settings), log_(log) {}

  Result<Service*> open_service() override {
    if (log_.wants(Level::debug)) {
      backend_.once->observe_repetitions([this](const Origin& origin) {
        host::LogWriter{log_}.write(Level::debug, wire::repetition_fields(origin));
      });
    }
    wire::LogFields line;
    line.add(wire::Event::started).add("version", host::version());
    line.add("threads", settings_.server.threads).add("seed", seed_);
    line.add("steps", log_.wants(Level::debug) ? "yes" : "no");
    host::LogWriter{log_}.write(Level::info, line.text());
    return backend_.once.get();
  }

  server::FrontDoorOptions door_options() override {
    server::FrontDoorOptions door = settings_.door;
    door.threads = settings_.server.threads;
    door.tcp_limits.output_bytes_max = settings_.output_bytes_max.value;
    door.more_figures = [this](std::vector<host::Metric>& metrics) {
      backend_.add_metrics(metrics);
      const std::uint64_t evicted = backend_.evictor ? backend_.evictor->evicted() : 0;
      metrics.push_back({.kind = host::Metric::Kind::counter,
                         .name = "evicted_total",
                         .help = "Items that --when-full evict has erased",
                         .value = static_cast<double>(evicted)});
    };
    if (backend_.evictor) {
      door.evicted = [this] { return backend_.evictor->evicted(); };
    }
    return door;
  }

  Result<> start() override { return host::ensure_descriptors(0); }

 private:
  const Settings& settings_;
  host::Log& log_;
  const std::uint64_t seed_ = host::seed_or_drawn(settings_.server.seed);
  const Backend backend_{settings_.server.threads == 1 ? 1 : ShardedStore::shards_default,
                         seed_,
                         settings_.server.memory_max.value,
                         settings_.when_full == "evict" ? WhenFull::evict : WhenFull::refuse,
                         settings_.server.history_max.value,
                         &log_};
};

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
  const auto make_parts = [&settings](server::Server& server) {
    return std::make_unique<sockets::StoreParts>(settings, server.log());
  };
  return server::run_server("phase1_server", settings.door.drain_timeout,
                            {settings.server, "phase=1", make_parts});
}
