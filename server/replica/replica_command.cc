// The main function of the servers of phases 3 to 5.
#include <fmt/format.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "common/os/process/reload_requests.h"
#include "common/os/process/server_process.h"
#include "common/os/process/signal_watch.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/start_failure.h"
#include "server/replica/health/ticker.h"
#include "server/replica/operator/founding.h"
#include "server/replica/replica_recorder.h"
#include "server/replica/replica_server.h"
#include "server/replica/replica_server_parts.h"

namespace kv::rpc {
namespace {

/// `systemctl start` waits at most this long for a replica to load its data. A start whose flags
/// don't fit the data nearly always fails within this time, so systemctl can still report the
/// error.
constexpr Duration load_wait_max = std::chrono::seconds{1};

/// Starts the replica. If loading the data takes longer than load_wait_max, reports to systemd that
/// the start has succeeded while the loading continues.
Result<std::unique_ptr<ReplicaServer>> start_replica(ReplicaProgram program,
                                                     const ReplicaFlags& flags) {
  Ticker timer;
  if (host::systemd_waits()) {
    // start() calls `make` once: after it has checked files and ports, and before it loads the
    // data.
    program.make = [&timer, make = program.make](const ReplicaSettings& settings) {
      timer.start("load timer", load_wait_max, [has_notified = false]() mutable {
        if (!std::exchange(has_notified, true)) {
          host::notify_systemd("loading its snapshot and journal");
        }
      });
      return make(settings);
    };
  }
  return ReplicaServer::start(program, flags);
}

/// Carries out --found: prepares the data directory for one of the first members of a new cluster.
Result<> found(host::ServerFlags server) {
  server.joins = false;
  if (Result<> founded = found_replica(server); !founded) {
    return founded;
  }
  return host::print_now(
      fmt::format("{} is a founder's now, of {}. Start the replica with --join\n", server.data,
                  founders_line(founders_of(server))));
}

/// Prints the error. Returns the exit status.
int exit_with(const ReplicaProgram& program, const Error& error) {
  host::print_fitted_error({program.name, ": ", error.message});
  return 1;
}

}  // namespace

int run_replica_server(const ReplicaProgram& program, int argc, char** argv) {
  host::exit_when_resources_lack(program.name);
  ReplicaFlags settings;
  ReplayFlags replay;
  host::Flags flags{program.name, program.purpose};
  declare(flags, program, settings);
  host::fit_memory_max(flags, program.phase, settings.server);
  flags.topic("Cluster and disk");
  flags.add_switch("--found", settings.founds,
                   "run once for each founder of a new cluster: prepares the --data directory and "
                   "exits. Then start the replica with --join");
  flags.topic("Debugging");
  flags.add("--replay", replay.file,
            "for quintet replay: replays this recording instead of serving", "FILE");
  flags.add("--until", replay.until, "with --replay: the last request to replay", "OP");
  flags.add_switch("--trap", replay.trap,
                   "with --replay: stop in the debugger before that request");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  if (settings.server.reload_pid != 0) {
    return host::request_reload(program.name, settings.server.reload_pid);
  }
  if (!replay.file.empty()) {
    replay.syncs = settings.server.sync != "never";
    return replay_recording(program, replay);
  }
  if (settings.founds) {
    const Result<> founded = found(settings.server);
    return founded ? 0 : exit_with(program, founded.error());
  }
  // With `--log -`, the log already writes each piece of advice to standard error.
  if (settings.server.log != "-") {
    settings.on_advice = [&program](const std::string& line) {
      host::print_warning({program.name, ": ", line});
    };
  }
  host::prepare_server_process(program.name);
  // The time limit is two drain timeouts: one to finish the requests on the client ports, and then
  // one for the replica's host.
  host::SignalWatch signals{program.name, 2 * settings.drain_patience};
  const host::ReloadRequests reloads;
  const auto started =
      start_replica(settings.record.empty()
                        ? program
                        : recording_program(program, settings.record, {argv + 1, argv + argc}),
                    settings);
  if (!started) {
    return exit_with(program, started.error());
  }
  ReplicaServer& server = **started;
  if (const Result<> printed = host::announce_ready(server.ready_line()); !printed) {
    return exit_with(program, printed.error());
  }
  signals.wait([&server, &reloads] {
    server.reopen_log();
    reloads.serve([&server] { return server.reload(); });
  });
  return 0;
}

}  // namespace kv::rpc
