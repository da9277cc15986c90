// Your own protocol (primary_backup.h) in the simulator: `sixth_protocol --seed 1 --seeds 100`.
#include "common/os/flags.h"
#include "common/sim/runner.h"
#include "common/sim/runner_flags.h"
#include "primary_backup_simulation.h"

int main(int argc, char** argv) {
  kv::sim::RunnerOptions options{.program = argv[0]};
  kv::host::Flags flags{"sixth_protocol", "Simulates a primary with one backup under faults."};
  kv::sim::add_runner_flags(flags, options);
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  return kv::sim::run_simulations(
      kv::example::traits, [] { return std::make_unique<kv::example::PrimaryBackupProtocol>(); },
      options);
}
