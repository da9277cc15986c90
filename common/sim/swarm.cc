#include "common/sim/swarm.h"

#include <algorithm>
#include <string>

#include "common/core/check.h"
#include "common/core/quorum.h"
#include "common/core/random.h"
#include "common/sim/draw/drawn_delays.h"
#include "common/sim/operator/operator_habits.h"
#include "common/sim/operator/restore_drill.h"
#include "common/wire/checksum.h"

namespace kv::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr Duration first_fault_at = milliseconds{50};
/// No disk is wiped before this time. Until the replicas have connected to each other for the first
/// time, a node that lost its disk looks like a new node, and Paxos then waits for an operator.
constexpr Duration earliest_wipe = milliseconds{2500};
constexpr std::uint32_t repeated_crash_value_bytes = 2000;  // several sectors
constexpr Duration per_kib_drawn_max = milliseconds{2};     // half a MB a second
constexpr std::uint32_t long_writes_max = 300;
constexpr Duration quiet_around_loss = std::chrono::seconds{1};
/// By this time, the first members of most clusters have connected and formed their cluster.
constexpr Duration founded_at = milliseconds{700};
constexpr std::uint32_t operations_drawn_max = 4000;
constexpr std::uint32_t faults_drawn_max = 12;
constexpr double small_limits_chance = 0.25;
constexpr double slow_port_chance = 0.25;
constexpr std::uint32_t unheard_starts_max = 3;
constexpr double narrow_links_chance = 0.04;
/// The fastest narrow link carries 6.8 MB/s. The slowest is 256 times slower.
constexpr Duration narrow_per_kib_min = microseconds{150};
constexpr Duration long_transfer_max = std::chrono::seconds{8};
/// The number of times that a long command may cross a link before all clients have their answers:
/// to the leader, to the followers, and again after an election or as part of a snapshot.
constexpr int long_transfers_allowed = 8;

class Swarm {
 public:
  Swarm(const ProtocolTraits& protocol, std::uint64_t seed)
      : protocol_(protocol), random_(wire::checksum("swarm", seed)), seed_(seed) {}

  Scenario draw() {
    scenario_.title = "seed " + std::to_string(seed_);
    const auto& sizes = protocol_.cluster_sizes;
    scenario_.nodes = sizes[random_.below(sizes.size())];
    horizon_ = random_.between(milliseconds{200}, milliseconds{3000});
    draw_load();
    draw_network(scenario_.weather);
    draw_disk();
    draw_host();
    draw_kinds();
    const std::uint64_t faults = random_.below(faults_drawn_max + 1);
    for (std::uint64_t i = 0; i < faults; ++i) {
      scenario_.faults.push_back(draw_fault());
    }
    draw_repeated_crashes();
    draw_long_absence();
    draw_member_faults();
    draw_narrow_links();
    draw_refusals();
    draw_delays(protocol_, seed_, scenario_);
    std::ranges::stable_sort(scenario_.faults, {}, &Fault::at);
    return scenario_;
  }

 private:
  void draw_load();
  void draw_network(NetworkConfig& weather);
  void draw_disk();
  void draw_host();
  void draw_kinds();
  Fault draw_fault();
  CrashPoint draw_point();
  void draw_crash(Fault& fault);
  void draw_repeated_crashes();
  void draw_long_absence();
  void draw_member_faults();
  void draw_narrow_links();
  void draw_refusals();
  void draw_quiet_loss(Random& random);
  void draw_unheard_starts(Random& random, const Fault& loss);
  void draw_losses(Random& random);
  void draw_loss(Random& random);
  void draw_last_deaths(Random& random, std::uint32_t deaths);
  void draw_clock(Fault& fault);
  void draw_partition(Fault& fault);

  std::uint32_t number(std::uint64_t low, std::uint64_t high) {
    return static_cast<std::uint32_t>(random_.between(low, high));
  }
  /// Draws the order of magnitude first, so small numbers are as frequent as large ones.
  std::uint32_t magnitude(std::uint32_t low, std::uint32_t high) {
    std::uint32_t top = low;
    while (top < high && random_.chance(0.7)) {
      top = std::min(high, top * 2);
    }
    return number(low, top);
  }
  /// Returns 0 for half of the seeds, and a share of up to `hundredths_max` percent for the others.
  Share sometimes(std::uint32_t hundredths_max) {
    return random_.chance(0.5) ? Share{} : Share{number(0, hundredths_max * 10'000)};
  }
  std::string any_node() { return std::to_string(number(1, scenario_.nodes)); }

  const ProtocolTraits& protocol_;
  Random random_;
  std::uint64_t seed_;
  Scenario scenario_;
  Duration horizon_{};
  std::vector<FaultKind> kinds_;
  bool rots_ = false;
  bool damaged_ = false;  // a run damages at most one disk
};

void Swarm::draw_load() {
  Load& load = scenario_.load;
  load.clients = magnitude(1, 16);
  load.keys = magnitude(1, 32);
  load.value_bytes = random_.chance(0.3) ? number(512, 8192) : magnitude(8, 512);
  load.gets = number(0, 50);
  load.puts = number(10, 50);
  load.deletes = number(0, 20);
  load.swaps = number(0, 30);
  load.think.high = random_.between(Duration{}, milliseconds{10});
  load.timeout = random_.between(milliseconds{20}, milliseconds{300});
  // Clients should rarely give up, because a history with many unknown results is hard to check.
  load.operation_timeout = load.timeout * number(3, 12);
  const auto pace = load.think.high / 2 + milliseconds{1};
  const auto each = static_cast<std::uint64_t>(horizon_ / pace);
  load.operations = static_cast<std::uint32_t>(
      std::clamp<std::uint64_t>(each * load.clients, 20, operations_drawn_max));
  if (protocol_.tells_the_certain) {
    load.once = percent(static_cast<std::uint32_t>(Random{seed_}.between(0, 30)));
  }
  // This draw has its own generator, so that the seed's other draws do not change.
  Random batches{wire::checksum("batches", seed_)};
  if (load.keys > 1 && batches.chance(0.5)) {
    load.batches = percent(static_cast<std::uint32_t>(batches.between(5, 50)));
  }
  // Limit the operations after the last fault. They would take most of the time, and find few bugs.
  Random after{wire::checksum("after", seed_)};
  if (after.chance(0.9)) {
    load.after = static_cast<std::uint32_t>(after.between(5, 50));
  }
}

void Swarm::draw_network(NetworkConfig& weather) {
  weather.delay.low = random_.between(microseconds{10}, microseconds{500});
  weather.delay.high = weather.delay.low + random_.between(Duration{}, milliseconds{5});
  weather.loss = sometimes(10);
  weather.repeat = sometimes(10);
  weather.flip = sometimes(1);
  weather.late = sometimes(5);
  weather.late_by = random_.between(milliseconds{1}, milliseconds{200});
}

void Swarm::draw_disk() {
  DiskSpec& disk = scenario_.disk;
  disk.sync.low = random_.between(microseconds{10}, microseconds{100});
  disk.sync.high = disk.sync.low + random_.between(Duration{}, milliseconds{3});
  disk.segment_bytes = magnitude(8, 512) * 512;
  disk.segment_bytes = std::max<std::uint32_t>(disk.segment_bytes, 4096);
  disk.snapshot_after = random_.chance(0.2) ? 0 : magnitude(4096, 1024 * 1024);
  // This draw has its own generator, so that the seed's other draws do not change.
  Random growth{wire::checksum("growth", seed_)};
  if (growth.chance(0.3)) {
    disk.first_segment_bytes = 3 * 4096;  // the smallest size; the next are 48 and 96 KiB
    disk.segment_bytes = static_cast<std::uint32_t>(growth.between(4, 32)) * 4096;
  }
}

/// In some runs, the host reads its sockets rarely, so requests arrive together. In some runs, its
/// limits are so small that the load reaches them.
void Swarm::draw_host() {
  if (Random port{wire::checksum("port", seed_)}; port.chance(slow_port_chance)) {
    scenario_.host.reads_every = port.between(milliseconds{2}, milliseconds{30});
  }
  Random random{wire::checksum("host", seed_)};
  if (!random.chance(small_limits_chance)) {
    return;
  }
  const auto maybe = [&random](std::uint32_t& limit, std::uint32_t low, std::uint32_t high) {
    limit = random.chance(0.5) ? static_cast<std::uint32_t>(random.between(low, high)) : limit;
  };
  HostSpec& host = scenario_.host;
  maybe(host.requests, scenario_.load.clients / 2 + 1, scenario_.load.clients + 1);
  maybe(host.input_bytes, 1000, 20'000);
  maybe(host.journal_bytes, 1, 5000);
  maybe(host.turn_requests, 1, 3);
  maybe(host.turn_bytes, 1, 1000);
  maybe(host.outages.ppm, 1, percent(2).ppm);
  if (random.chance(0.5)) {
    host.timeout = random.between(milliseconds{100}, milliseconds{1000});
  }
  maybe(host.window_bytes, 1, 200);
}

void Swarm::draw_kinds() {
  std::vector<FaultKind> possible{FaultKind::crash, FaultKind::pause, FaultKind::clock,
                                  FaultKind::disk, FaultKind::storm};
  if (scenario_.nodes > 1) {
    possible.insert(possible.end(), {FaultKind::cut, FaultKind::partition, FaultKind::slow});
  }
  if (!protocol_.roles.empty()) {
    possible.push_back(FaultKind::kill);
  }
  for (const FaultKind kind : possible) {
    if (random_.chance(kind == FaultKind::crash ? 0.8 : 0.5)) {
      kinds_.push_back(kind);
    }
  }
  if (kinds_.empty()) {
    kinds_.push_back(FaultKind::crash);
  }
  // If an operator replaces members, draw_losses() decides which disks are damaged.
  rots_ = random_.chance(0.3) && !protocol_.members_change;
}

Fault Swarm::draw_fault() {
  Fault fault;
  fault.kind = kinds_[random_.below(kinds_.size())];
  fault.at = random_.between(first_fault_at, first_fault_at + horizon_);
  fault.lasts = random_.between(milliseconds{5}, milliseconds{800});
  switch (fault.kind) {
    case FaultKind::crash:
      draw_crash(fault);
      break;
    case FaultKind::pause:
      fault.who = any_node();
      break;
    case FaultKind::clock:
      draw_clock(fault);
      break;
    case FaultKind::cut:
    case FaultKind::slow:
      fault.who = any_node();
      fault.to = any_node();
      fault.one_way = fault.kind == FaultKind::cut && random_.chance(0.5);
      fault.delay = fault.kind == FaultKind::slow
                        ? random_.between(milliseconds{1}, milliseconds{100})
                        : Duration{};
      break;
    case FaultKind::partition:
      draw_partition(fault);
      break;
    case FaultKind::storm:
      fault.weather = scenario_.weather;
      draw_network(fault.weather);
      fault.weather.loss = {number(0, percent(50).ppm)};
      break;
    case FaultKind::disk:
      fault.who = any_node();
      fault.state = static_cast<DiskState>(number(1, 4));
      fault.factor = fault.state == DiskState::slow ? magnitude(2, 1000) : fault.factor;
      break;
    case FaultKind::kill:
      fault.who = any_node();
      fault.role = protocol_.roles[random_.below(protocol_.roles.size())];
      break;
    case FaultKind::busy:
    case FaultKind::burst:
    case FaultKind::damage:
    case FaultKind::flood:
      // Unreachable: only draw_delays() and with_ailments() draw these kinds of faults.
      check(false);
  }
  return fault;
}

/// Draws one of three cases: an immediate crash, a crash where most data can be lost, or a crash at
/// any of the named points.
CrashPoint Swarm::draw_point() {
  switch (random_.below(3)) {
    case 0:
      return CrashPoint::now;
    case 1:
      return random_.chance(0.5) ? CrashPoint::after_write : CrashPoint::sync_fails;
    default:
      return static_cast<CrashPoint>(number(1, static_cast<std::uint64_t>(last_of(CrashPoint{}))));
  }
}

void Swarm::draw_crash(Fault& fault) {
  fault.who = scenario_.nodes > 1 && random_.chance(0.3) ? "leader" : any_node();
  fault.point = draw_point();
  if (rots_ && !damaged_ && random_.chance(0.5)) {
    damaged_ = true;
    fault.point = CrashPoint::now;
    // A single node must keep its disk, because no other node knows what was on it.
    const bool may_be_wiped = protocol_.survives_wiped_disk && scenario_.nodes > 1;
    fault.damage = may_be_wiped && random_.chance(0.5) ? DiskDamage::wiped : DiskDamage::rot;
    if (fault.damage == DiskDamage::wiped) {
      fault.at = std::max(fault.at, earliest_wipe);
    }
  }
}

/// In a quarter of the seeds, crashes come in pairs, and both strike during writes of many sectors.
/// So the second crash comes right after the recovery from the first. The function has its own
/// generator, so that the seed's other faults do not change.
void Swarm::draw_repeated_crashes() {
  Random random{wire::checksum("relapses", seed_)};
  if (!random.chance(0.25)) {
    return;
  }
  scenario_.load.value_bytes = std::max(scenario_.load.value_bytes, repeated_crash_value_bytes);
  const std::vector<Fault> drawn = scenario_.faults;
  for (std::size_t i = 0; i < drawn.size(); ++i) {
    Fault& first = scenario_.faults[i];
    if (first.kind != FaultKind::crash || first.damage != DiskDamage::none ||
        first.who == "leader") {
      continue;  // the second crash could hit another node, because the leader may change
    }
    first.point = random.chance(0.5) ? CrashPoint::after_write : CrashPoint::sync_fails;
    Fault again = first;
    again.at += *first.lasts;
    again.lasts = random.between(milliseconds{5}, milliseconds{100});
    again.point = random.chance(0.5) ? CrashPoint::after_write : CrashPoint::after_sync;
    scenario_.faults.push_back(again);
  }
}

/// Cuts off or pauses nodes for so long that the operator removes them, while clients can still
/// reach them.
void Swarm::draw_long_absence() {
  Random random{wire::checksum("absence", seed_)};
  if (!protocol_.removes_the_living || scenario_.nodes < 3 || !random.chance(0.4)) {
    return;
  }
  Fault fault;
  fault.at = random.between(horizon_ / 2, horizon_);
  fault.lasts = random.between(milliseconds{2000}, milliseconds{5000});
  fault.kind = random.chance(0.2) ? FaultKind::pause : FaultKind::partition;
  if (fault.kind == FaultKind::partition) {
    fault.shape = random.chance(0.5) ? Shape::alone : Shape::halves;
  }
  if (fault.shape != Shape::halves) {
    fault.who = std::to_string(random.between(1, majority(scenario_.nodes)));
  }
  scenario_.faults.push_back(fault);
}

/// Adds faults for runs in which an operator replaces lost disks: frequent losses of disks, links
/// that are too slow to carry a whole state quickly, and long writes.
void Swarm::draw_member_faults() {
  if (!protocol_.members_change) {
    return;
  }
  Random random{wire::checksum("members", seed_)};
  for (Fault& fault : scenario_.faults) {
    if (fault.kind == FaultKind::slow && random.chance(0.5)) {
      fault.per_kib = random.between(Duration{}, per_kib_drawn_max);
    }
  }
  Load& load = scenario_.load;
  const bool has_long_values = random.chance(0.1);
  if (has_long_values) {
    load.value_bytes = static_cast<std::uint32_t>(random.between(20'000, 200'000));
    load.operations = std::min(load.operations, long_writes_max);
  }
  // If the network loses a long message, the message is sent again only after half a second. By
  // then, clients with short timeouts have sent more than the cluster can handle. So no answer time
  // is required. With two replicas, each loss stalls all writes, so shorter values do the same.
  const Share loss = scenario_.weather.loss;
  if ((has_long_values && loss > Share{}) ||
      (scenario_.nodes == 2 && load.value_bytes > 2048 && loss > percent(5))) {
    scenario_.expect.answers_within.reset();
  }
  if (random.chance(0.4)) {  // slow snapshots, so that transfers and crashes happen during them
    scenario_.disk.snapshot_chunk.high = random.between(milliseconds{1}, milliseconds{500});
  }
  scenario_.load.reuses = random.chance(0.5) ? percent(50) : Share{};
  draw_losses(random);
}

/// Draws how many disks are lost. The operator may shrink the cluster to `members_min` members.
/// Usually the losses are so few that even that smallest cluster could survive all of them at once.
/// More losses are rare, because after them the cluster is often not required to recover, and the
/// run proves little.
void Swarm::draw_losses(Random& random) {
  const std::uint32_t least = draw_habits(scenario_.nodes, seed_).members_min;
  const std::uint32_t spare = protocol_.one_disk_is_enough ? least - 1 : (least - 1) / 2;
  const auto drawn = static_cast<std::uint32_t>(random.between(std::min(spare, 1U), spare));
  // If writes need all members, the operator removes missing members early, and so has fewer
  // members left. Such runs lose disks less often.
  const double often = protocol_.one_disk_is_enough ? 0.55 : 0.8;
  const std::uint32_t tolerated = random.chance(often) ? drawn : 0;
  const std::uint32_t losses = tolerated + (random.chance(0.01) ? 1 : 0);
  const auto deaths =
      static_cast<std::uint32_t>(random.chance(0.3) ? random.between(0, losses) : 0);
  for (std::uint32_t i = deaths; i < losses; ++i) {
    draw_loss(random);
  }
  if (deaths == 0 && random.chance(spare > 0 ? 0.4 : 0.005)) {
    draw_quiet_loss(random);
  } else if (deaths > 0 || random.chance(0.4)) {
    draw_last_deaths(random, deaths);
  }
}

/// Makes all links narrow for the whole run, and adds one or two commands that need seconds to
/// cross them. The other load is light, and lasts until those commands have arrived.
void Swarm::draw_narrow_links() {
  Random random{wire::checksum("narrow", seed_)};
  if (!protocol_.survives_narrow_links || scenario_.nodes == 1 ||
      !random.chance(narrow_links_chance)) {
    return;
  }
  const Duration least = narrow_per_kib_min * (1 << random.below(8));
  const Duration per_kib = random.between(least, 2 * least);
  const bool even = random.chance(0.5);
  for (std::uint32_t one = 1; one <= scenario_.nodes; ++one) {
    for (std::uint32_t other = one + 1; other <= scenario_.nodes; ++other) {
      scenario_.faults.push_back({.kind = FaultKind::slow,
                                  .who = std::to_string(one),
                                  .to = std::to_string(other),
                                  .per_kib = even ? per_kib : random.between({}, per_kib)});
    }
  }
  const auto kib =
      std::min<Duration::rep>(long_transfer_max / per_kib, asked_padded_bytes_max / 1024);
  const int commands = random.chance(0.5) ? 1 : 2;
  for (int i = 0; i < commands; ++i) {
    scenario_.asked.push_back(
        {.at = random.between(milliseconds{500}, horizon_ + milliseconds{500}),
         .who = std::to_string(random.between(1, scenario_.nodes)),
         .verb = Verb::put,
         .key = "long" + std::to_string(i),
         .value = "v",
         .padded_bytes = static_cast<std::uint32_t>(kib * 1024)});
  }
  const Duration transfer = per_kib * kib;
  Load& load = scenario_.load;
  load.clients = std::min(load.clients, 3U);
  load.value_bytes = std::min(load.value_bytes, 64U);
  load.think = {milliseconds{100}, milliseconds{100} + transfer / 4};
  load.timeout += milliseconds{500};
  load.operation_timeout = load.timeout * 4;
  load.after = 20;
  if (auto& within = scenario_.expect.answers_within) {
    *within += transfer * commands * long_transfers_allowed;
  }
}

void Swarm::draw_loss(Random& random) {
  Fault fault;
  fault.who = random.chance(0.3) ? "leader" : std::to_string(random.between(1, scenario_.nodes));
  fault.at = random.chance(0.96) ? founded_at : Duration{};
  fault.at += random.between(first_fault_at, first_fault_at + horizon_);
  fault.lasts = random.between(milliseconds{5}, milliseconds{800});
  fault.damage = random.chance(0.75) ? DiskDamage::wiped : DiskDamage::rot;
  scenario_.faults.push_back(fault);
}

/// Lets `deaths` nodes die for good, while others restart at the same moment. The survivors must
/// continue with the data on their disks.
void Swarm::draw_last_deaths(Random& random, std::uint32_t deaths) {
  const Duration at = founded_at + random.between(Duration{}, horizon_ * 3 / 2);
  for (std::uint32_t node = 1; node <= scenario_.nodes; ++node) {
    Fault fault{.at = at, .who = std::to_string(node)};
    if (random.below(scenario_.nodes - node + 1) < deaths) {
      --deaths;
    } else {
      fault.lasts = random.between(milliseconds{5}, milliseconds{500});
    }
    if (!fault.lasts || random.chance(0.7)) {
      scenario_.faults.push_back(fault);
    }
  }
}

/// Crashes one node, often node 1, three times. After the second crash, the node returns on an
/// older copy of its disk, or on an empty disk. No other fault is active meanwhile, so that all of
/// the node's earlier messages arrive before it returns. That is necessary because its peers still
/// trust those messages until they notice the loss.
void Swarm::draw_quiet_loss(Random& random) {
  // Sometimes make the network reliable, so that the peers notice the loss at once. The node must
  // then do no harm, even if it restarts with the flags that once created the cluster.
  if (random.chance(0.3)) {
    scenario_.weather.loss = scenario_.weather.flip = scenario_.weather.late = {};
  }
  Fault first;
  first.who = std::to_string(random.chance(0.3) ? 1 : random.between(1, scenario_.nodes));
  first.at = calm_after(scenario_) + quiet_around_loss;
  first.lasts = random.between(milliseconds{5}, milliseconds{500});
  Fault second = first;
  second.damage = random.chance(0.3) ? DiskDamage::wiped : DiskDamage::older;
  second.at = first.at + *first.lasts + quiet_around_loss;
  Fault third = first;
  third.at = second.at + *second.lasts + quiet_around_loss;
  scenario_.faults.insert(scenario_.faults.end(), {first, second, third});
  if (second.damage == DiskDamage::older) {
    draw_unheard_starts(random, second);
  }
}

/// `loss` is a crash that rolls a node's disk back. This function crashes that node again in its
/// first few starts after `loss`, before any peer hears from it.
void Swarm::draw_unheard_starts(Random& random, const Fault& loss) {
  Fault crash = loss;
  crash.damage = DiskDamage::none;
  crash.point = CrashPoint::after_sync;
  for (std::uint64_t left = random.below(unheard_starts_max + 1); left > 0; --left) {
    crash.at += milliseconds{1};
    crash.lasts = crash.lasts.value_or(Duration{}) + milliseconds{20};
    scenario_.faults.push_back(crash);
  }
}

/// Lets some broken links refuse connections. In real life, a refusal can mean that the process is
/// dead while its machine is up. It can also come from a firewall, while the process is alive.
void Swarm::draw_refusals() {
  Random random{wire::checksum("refusals", seed_)};
  if (random.chance(0.5)) {
    return;
  }
  for (Fault& fault : scenario_.faults) {
    if (fault.kind == FaultKind::crash || fault.kind == FaultKind::cut ||
        fault.kind == FaultKind::partition) {
      fault.refusals = percent(50 * static_cast<std::uint32_t>(random.between(0, 2)));
    }
  }
}

void Swarm::draw_clock(Fault& fault) {
  fault.who = any_node();
  // Removing a member that still runs is safe only if its read lease expires in time, which needs
  // accurate clocks. With a worse clock, wrong answers are allowed and the run proves nothing. So
  // most runs with such removals keep each clock's rate within 5 %.
  const bool fit_leases =
      protocol_.removes_the_living && Random{wire::checksum("clocks", seed_)}.chance(0.85);
  if (const std::uint64_t off = (fit_leases ? percent(5) : protocol_.clock_off_max).ppm; off != 0) {
    const std::uint64_t whole = percent(100).ppm;
    fault.rate = {number(whole - off, whole + off)};
  } else if (random_.chance(0.5)) {
    fault.rate = {number(percent(50).ppm, percent(200).ppm)};
  } else {
    fault.jump = random_.between(milliseconds{1}, milliseconds{2000});
  }
}

void Swarm::draw_partition(Fault& fault) {
  fault.shape = static_cast<Shape>(number(1, static_cast<std::uint64_t>(last_of(Shape{}))));
  if (fault.shape != Shape::halves && fault.shape != Shape::ring && random_.chance(0.3)) {
    fault.who = "leader";
  }
  if (random_.chance(0.5)) {
    fault.healing = random_.between(milliseconds{1}, milliseconds{500});
  }
}

}  // namespace

Scenario draw_scenario(const ProtocolTraits& protocol, std::uint64_t seed) {
  const Scenario drawn = Swarm{protocol, seed}.draw();
  return protocol.restores ? scenario_of_restores(drawn) : drawn;
}

}  // namespace kv::sim
