// Measures the speed of the simulator: steps per second on one core, with the simplest protocol and
// faults.
//
// It counts processor time, because a run is one thread that never waits.
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "common/os/flags.h"
#include "common/sim/journaling_protocol.h"
#include "common/sim/simulator.h"
#include "common/wire/json_object.h"
#include "tools/load/load_pacer.h"

namespace kv::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

/// All kinds of faults of a single node, again and again.
Scenario endless_trouble(std::uint32_t operations) {
  Scenario scenario;
  scenario.title = "endless trouble";
  scenario.load.clients = 8;
  scenario.load.keys = 100;
  scenario.load.operations = operations;
  scenario.load.think = {microseconds{0}, microseconds{200}};
  for (std::uint32_t i = 0; i < operations / 400; ++i) {
    Fault fault{.kind = FaultKind::crash, .at = milliseconds{20 * i}, .who = "1"};
    fault.lasts = milliseconds{10};
    if (i % 4 == 1) {
      fault.kind = FaultKind::pause;
    } else if (i % 4 == 2) {
      fault.kind = FaultKind::disk;
      fault.state = static_cast<DiskState>(1 + i / 4 % 3);
    } else if (i % 4 == 3) {
      fault.kind = FaultKind::clock;
      fault.rate = percent(150);
    }
    fault.point =
        static_cast<CrashPoint>(i / 4 % (static_cast<std::uint32_t>(last_of(CrashPoint{})) + 1));
    scenario.faults.push_back(fault);
  }
  return scenario;
}

}  // namespace
}  // namespace kv::sim

int main(int argc, char** argv) {
  std::uint64_t seed = 1;
  std::uint32_t operations = 400'000;
  kv::host::Flags flags{"bench_sim", "Measures simulated steps a second, with faults."};
  flags.add("--seed", seed, {}, "every random choice");
  flags.add("--operations", operations, {.least = 1000, .most = kv::sim::operations_max},
            "how long the run is");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  const kv::sim::Scenario scenario = kv::sim::endless_trouble(operations);
  kv::sim::JournalingProtocol protocol;
  kv::sim::Simulator simulator{protocol, scenario, seed};
  const double begin = kv::load::processor_seconds();
  simulator.run_until(kv::never);
  const double seconds = kv::load::processor_seconds() - begin;
  const kv::sim::Counts& counts = simulator.counts();
  kv::wire::JsonObject json;
  json.add("bench", "sim").add("steps", counts.steps).add("cpu_s", seconds);
  json.add("steps_per_s", std::llround(static_cast<double>(counts.steps) / seconds));
  json.add("operations", counts.operations).add("crashes", counts.crashes);
  json.add("snapshots", counts.snapshots).add("broken", simulator.violation().has_value());
  std::printf("%s\n", json.text().c_str());
  return simulator.violation() ? EXIT_FAILURE : EXIT_SUCCESS;
}
