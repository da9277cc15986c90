#include "common/sim/machine/ailments.h"

#include <string>
#include <utility>

#include "common/core/random.h"
#include "common/replica/loop/ailments/data_audit.h"
#include "common/replica/loop/snapshot_rule.h"
#include "common/storage/segment_sizes.h"
#include "common/wire/checksum.h"

namespace kv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Overload runs are rare, because each moves as many bytes as a real server, and so takes as long
/// as dozens of other runs.
constexpr double overload_chance = 0.04;

class AilmentDraws {
 public:
  AilmentDraws(const Scenario& drawn, const ProtocolTraits& protocol, Random& random)
      : elects_(protocol.elects_leader),
        has_operator_(protocol.members_change),
        random_(random),
        scenario_{.title = drawn.title, .nodes = drawn.nodes, .disk = drawn.disk} {
    scenario_.has_default_timeouts = true;
    // Use journal segments as large as a real server's first one. Writes wait for the next segment
    // while the current one is nearly full. A drawn segment can be so small that it always counts
    // as nearly full. Writes would then wait far more often than in a server.
    scenario_.disk.segment_bytes = storage::SegmentSizes::first_bytes_default;
    scenario_.disk.first_segment_bytes = 0;
    Load& load = scenario_.load;
    load.think = {milliseconds{10}, milliseconds{200}};
    load.timeout = load.operation_timeout = scenario_.host.timeout + seconds{1};
    load.after = 5;
  }

  /// Draws a scenario in which some or all nodes have slow disks, up to the longest sync time that
  /// the manual allows.
  Scenario slow_disks() {
    const bool are_all_slow = add_slow_disks(seconds{20});
    // A protocol without a leader gets many keys, because its writes of the same key would wait for
    // each other's syncs.
    scenario_.load.keys = elects_ ? 5 : 100'000;
    Expectations& expect = scenario_.expect;
    if (elects_ && scenario_.nodes >= 3 && random_.chance(0.4)) {
      replace_leader();
    } else if (elects_ && !are_all_slow) {
      expect.successes_after = begins + seconds{8};  // a slow leader may step down first
    } else {
      expect.successes_after = begins;
    }
    return scenario_;
  }

  /// Draws a scenario in which a burst of reads swamps one node. Writes must succeed during the
  /// burst. The clients read only after the fault has ended, and those reads must succeed too.
  Scenario burst() {
    add_burst();
    scenario_.load.gets = 0;
    scenario_.load.keys = elects_ ? 5 : 100'000;
    scenario_.expect.successes_after = begins;
    if (elects_) {
      scenario_.expect.same_leader_after = begins;
    }
    return scenario_;
  }

  /// Draws a scenario with more writes than the cluster can take. Slow disks keep the cluster's
  /// capacity low. The class Flood sends these writes and checks their outcomes. The other clients
  /// only read.
  Scenario overload() {
    constexpr Duration lasts = seconds{40};
    scenario_.nodes = std::min(scenario_.nodes, 5U);
    scenario_.disk = {
        .sync = {random_.between(Duration{900}, Duration{1000}), milliseconds{1}},
        .segment_bytes = storage::SegmentSizes::bytes_max_default,
        .first_segment_bytes = storage::SegmentSizes::first_bytes_default,
        .snapshot_min = static_cast<std::uint32_t>(host::SnapshotRule{}.journal_bytes_min)};
    // A fixed delay keeps the messages in order, as over TCP. Reordered messages would be sent
    // again, which would limit the capacity.
    const Duration delay = random_.between(Duration{50}, Duration{1000});
    scenario_.weather.delay = {delay, delay};
    const auto factor =
        static_cast<std::uint32_t>(elects_ ? random_.between(150, 250) : random_.between(300, 400));
    for (std::uint32_t node = 1; node <= scenario_.nodes; ++node) {
      add(FaultKind::disk, std::to_string(node), begins, lasts + seconds{5}).factor = factor;
    }
    Fault& flood = add(FaultKind::flood, victim(), begins, lasts);
    flood.times = random_.chance(0.5) ? 2 : 10;
    flood.bytes = random_.chance(0.5) ? 1'000'000 : 4000U << random_.below(8);
    flood.nodes = random_.chance(0.5) ? 1 : scenario_.nodes;
    Load& load = scenario_.load;
    load.puts = load.deletes = load.swaps = 0;
    scenario_.expect.successes_after = begins;
    if (elects_) {
      scenario_.expect.same_leader_after = begins;
    }
    return scenario_;
  }

  /// Draws a scenario that damages one replica's memory. When the fault ends,
  /// Simulator::judge_damage() checks that the replicas have noticed the damage.
  Scenario damage() {
    put_value(0);
    scenario_.load.timeout = milliseconds{500};
    if (random_.chance(0.4)) {
      scenario_.load.operations = 3;  // the cluster gets no further writes
    } else if (random_.chance(0.1)) {
      scenario_.load.think = {{}, milliseconds{2}};
      scenario_.load.operations = 10'000;
    }
    scenario_.weather.loss = elects_ && random_.chance(0.3) ? percent(1) : Share{};
    const std::string last = std::to_string(scenario_.nodes);
    const std::uint64_t percentile = random_.below(100);
    // Pause a minority, so that the undamaged replicas can't outvote the damaged one until the
    // paused nodes return.
    if (percentile < 30 && elects_) {
      for (std::uint32_t node = 1; node <= (scenario_.nodes - 1) / 2; ++node) {
        add(FaultKind::pause, std::to_string(node), begins - milliseconds{500}, seconds{6});
      }
      add(FaultKind::damage, last, begins + seconds{1}, seconds{random_.chance(0.5) ? 4 : 9});
    } else if (percentile < 60) {
      // The damaged node restarts, before or after the replicas have noticed the damage.
      add(FaultKind::damage, last, begins, seconds{6});
      const Duration later = random_.between(milliseconds{50}, milliseconds{1000});
      add(FaultKind::crash, last, begins + later, milliseconds{200});
      // Cut off node 1, so that it lags and may ask the damaged node for a snapshot.
      if (elects_ && random_.chance(0.5)) {
        add(FaultKind::partition, "1", begins - milliseconds{500}, milliseconds{700} + later)
            .shape = Shape::alone;
      }
    } else {
      // With two nodes, no majority can say which one is damaged. An operator could not repair such
      // a tie, so only runs without an operator get two nodes.
      scenario_.nodes = random_.chance(0.1) && !has_operator_ ? 2 : scenario_.nodes;
      add(FaultKind::damage, victim(), begins, seconds{3});
    }
    return scenario_;
  }

  /// Adds slow disks or a burst to the temporary faults of `drawn`. Those faults may make requests
  /// fail. So the scenario only requires that clients get answers, and not that their requests
  /// succeed.
  Scenario among_faults(const Scenario& drawn) {
    if (random_.chance(0.5)) {
      add_slow_disks(seconds{5});
    } else {
      add_burst();
      repeat_put_at_all_nodes();
    }
    scenario_.weather = drawn.weather;
    for (Fault fault : drawn.faults) {
      // Leave out faults that lose a disk. Such a loss is harmless only if the other nodes have
      // received the node's last messages in time.
      if (fault.lasts && fault.damage == DiskDamage::none) {
        fault.at += begins;
        scenario_.faults.push_back(std::move(fault));
      }
    }
    scenario_.load.timeout = seconds{1};  // retry soon, because the network loses requests
    scenario_.expect.answers_within = seconds{30};
    return scenario_;
  }

 private:
  /// The ailments begin at this time, when the cluster has formed and has its leader.
  static constexpr Duration begins = seconds{4};

  std::uint64_t slowest_sync_ms() const { return elects_ ? 1000 : 450; }
  std::string victim() { return elects_ && random_.chance(0.6) ? "leader" : "any"; }
  Fault& add(FaultKind kind, std::string who, Duration at, Duration lasts) {
    return scenario_.faults.emplace_back(
        Fault{.kind = kind, .at = at, .lasts = lasts, .who = std::move(who)});
  }
  void put_value(std::uint32_t bytes) {
    scenario_.asked.push_back({.at = begins - seconds{1},
                               .who = "any",
                               .verb = Verb::put,
                               .key = std::string{ailing_key},
                               .value = "sound",
                               .padded_bytes = bytes});
  }
  /// Repeats the scenario's last put at every node, so that the value is almost certainly written.
  /// The network could lose a single request, or the request could go to a node that is not a
  /// member.
  void repeat_put_at_all_nodes() {
    Asked put = scenario_.asked.back();
    for (std::uint32_t node = 1; node <= scenario_.nodes; ++node) {
      put.who = std::to_string(node);
      scenario_.asked.push_back(put);
    }
  }
  /// Slows down the disks of all nodes or of some. Returns true if it has chosen all.
  bool add_slow_disks(Duration lasts) {
    scenario_.disk.sync = {random_.between(Duration{500}, Duration{1000}), milliseconds{1}};
    const auto factor = static_cast<std::uint32_t>(
        random_.chance(0.5) ? slowest_sync_ms() : random_.between(100, slowest_sync_ms()));
    const bool are_all_slow = random_.chance(0.7);
    for (std::uint32_t node = 1; node <= scenario_.nodes; ++node) {
      if (are_all_slow || random_.chance(0.5)) {
        add(FaultKind::disk, std::to_string(node), begins, lasts).factor = factor;
      }
    }
    return are_all_slow;
  }
  void add_burst() {
    constexpr std::uint32_t value_kib = 16;
    put_value(value_kib * 1024);
    scenario_.host.read_kib = random_.between(milliseconds{5}, milliseconds{100}) / value_kib;
    add(FaultKind::burst, victim(), begins, seconds{5}).reads =
        static_cast<std::uint32_t>(random_.between(100, 900));
  }
  /// Crashes the leader for good, and keeps the disks slow for the rest of the run.
  void replace_leader() {
    const Duration at = begins + random_.between(milliseconds{0}, milliseconds{5000});
    add(FaultKind::crash, "leader", at, {}).refusals = percent(random_.chance(0.5) ? 100 : 0);
    for (Fault& fault : scenario_.faults) {
      fault.lasts.reset();
    }
    scenario_.expect.answers_within = seconds{20};
  }

  const bool elects_;
  const bool has_operator_;
  Random& random_;
  Scenario scenario_;
};

}  // namespace

Scenario with_audit(Scenario scenario) {
  scenario.host.compares_every = host::audit_interval;
  return scenario;
}

Scenario with_ailments(const Scenario& scenario, const ProtocolTraits& protocol,
                       std::uint64_t seed) {
  Random random{wire::checksum("ailments", seed)};
  AilmentDraws draws{scenario, protocol, random};
  const std::uint64_t percentile = protocol.survives_delays ? random.below(100) : 100;
  return with_audit(percentile < 30                         ? draws.slow_disks()
                    : percentile < 45                       ? draws.burst()
                    : percentile < 80 && scenario.nodes > 1 ? draws.damage()
                                                            : scenario);
}

Scenario with_an_ailment(const Scenario& scenario, const ProtocolTraits& protocol,
                         std::uint64_t seed) {
  Random random{wire::checksum("ailments", seed)};
  AilmentDraws draws{scenario, protocol, random};
  const std::uint64_t percentile = random.below(100);
  if (percentile < 45 && protocol.survives_delays) {
    return with_audit(percentile < 30 ? draws.slow_disks() : draws.burst());
  }
  const bool can_compare = scenario.nodes >= (protocol.members_change ? 3 : 2);
  return with_audit(percentile >= 45 && percentile < 80 && can_compare
                        ? draws.damage()
                        : draws.among_faults(scenario));
}

std::optional<Scenario> draw_overload(const Scenario& scenario, const ProtocolTraits& protocol,
                                      std::uint64_t seed) {
  Random random{wire::checksum("overload", seed)};
  if (!protocol.survives_delays || !random.chance(overload_chance)) {
    return std::nullopt;
  }
  return with_audit(AilmentDraws{scenario, protocol, random}.overload());
}

}  // namespace kv::sim
