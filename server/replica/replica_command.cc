// The main function of the servers of phases 3 to 5.
#include <fmt/format.h>

#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/start_failure.h"
#include "server/replica/operator/founding.h"
#include "server/replica/replica_recorder.h"
#include "server/replica/replica_server.h"
#include "server/replica/replica_server_parts.h"

namespace kv::server {
namespace {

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

}  // namespace

int run_replica_server(const ReplicaProgram& program, int argc, char** argv) {
  host::exit_when_resources_lack(program.name);
  ReplicaFlags settings;
  ReplayFlags replay;
  host::Flags flags{program.name, program.purpose};
  flags.finally([&] {  // first, because the checks of declare() depend on it
    settings.replays = !replay.file.empty();
    return Result<>{};
  });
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
  if (settings.replays) {
    replay.syncs = settings.server.sync != "never";
    return replay_recording(program, replay);
  }
  if (settings.founds) {
    const Result<> founded = found(settings.server);
    if (!founded) {
      host::print_fitted_error({program.name, ": ", founded.error().message});
    }
    return founded ? 0 : 1;
  }
  host::prepare_server_process(program.name);
  settings.notifies_systemd = host::systemd_waits();
  const ReplicaProgram served =
      settings.record.empty()
          ? program
          : recording_program(program, settings.record, {argv + 1, argv + argc});
  // The time limit is two drain timeouts: one to finish the requests on the client ports, and then
  // one for the replica's host.
  return run_server(program.name, 2 * settings.drain_timeout, server_options_of(served, settings));
}

}  // namespace kv::server
