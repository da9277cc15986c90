#include "common/sim/machine/volumes.h"

#include <algorithm>

#include "common/core/random.h"
#include "common/wire/checksum.h"

namespace kv::sim {
namespace {

/// All sizes are a server's, divided by this.
constexpr std::uint32_t volumes_scale = 64;
/// Besides its value, an item has a key and a revision. The state also has sessions.
constexpr std::uint64_t item_extra_bytes = 32;
constexpr std::uint64_t sessions_bytes = 4096;
constexpr std::uint64_t batch_values_max = 4;  // as the clients draw them

void draw_tides(Load& load, Duration faults_end, Random& random) {
  load.value_bytes =
      static_cast<std::uint32_t>(random.between(1024, value_bytes_max / volumes_scale));
  load.keys = 1U << random.below(8);
  load.clients = std::min(load.clients, 8U);
  load.operations = static_cast<std::uint32_t>(random.between(200, 600));
  load.after = 0;
  load.puts += 100;
  load.shrinks_every = random.chance(0.3) ? 0 : static_cast<std::uint32_t>(random.between(50, 400));
  load.think = {{}, random.between({}, 2 * faults_end * load.clients / load.operations)};
}

}  // namespace

std::optional<host::SnapshotRule> snapshot_rule_of(const DiskSpec& disk) {
  if (disk.snapshot_least == 0) {
    return std::nullopt;
  }
  // So little work that some of the clients' plain writes reach it first.
  return host::SnapshotRule{.journal_bytes_least = disk.snapshot_least,
                            .work_least = disk.snapshot_least / 32,
                            .idle_after = volumes_rest / 3};
}

Scenario on_volumes(Scenario scenario, std::uint64_t seed) {
  Random random{wire::checksum("volumes", seed)};
  // Narrow links, and the demands that go with delays, are drawn for a light load.
  std::erase_if(scenario.faults,
                [](const Fault& fault) { return fault.kind == FaultKind::slow && !fault.lasts; });
  scenario.asked.clear();
  scenario.expect.successes_after.reset();
  draw_tides(scenario.load, calm_after(scenario), random);

  const host::SnapshotRule rule{.journal_bytes_least =
                                    host::SnapshotRule{}.journal_bytes_least / volumes_scale};
  const std::uint64_t state_bytes =
      scenario.load.keys * (scenario.load.value_bytes + item_extra_bytes) + sessions_bytes;
  DiskSpec& disk = scenario.disk;
  disk.snapshot_least = static_cast<std::uint32_t>(rule.journal_bytes_least);
  const std::uint64_t request_bytes =
      scenario.load.value_bytes * (scenario.load.batches == Share{} ? 1 : batch_values_max);
  disk.volume_bytes = static_cast<std::uint32_t>(
      rule.volume_bytes_enough(state_bytes, request_bytes) * (random.chance(0.9) ? 1 : 10));
  disk.first_segment_bytes = 3 * 4096;
  disk.segment_bytes = 4 * disk.snapshot_least;
  disk.snapshot_piece.high = std::chrono::microseconds{100 << random.below(9)};
  HostSpec& limits = scenario.host;
  limits.journal_bytes = std::min(limits.journal_bytes, HostSpec{}.journal_bytes / volumes_scale);
  limits.turn_bytes = std::min(limits.turn_bytes, HostSpec{}.turn_bytes / volumes_scale);
  return scenario;
}

}  // namespace kv::sim
