#include "common/sim/draw/drawn_delays.h"

#include <algorithm>
#include <string>

#include "common/core/random.h"
#include "common/replica/loop/busy_time.h"
#include "common/wire/checksum.h"

namespace kv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// By this time, a cluster without faults has formed and has elected its leader.
constexpr Duration settled_at = seconds{2};

class DelayDraws {
 public:
  DelayDraws(const ProtocolTraits& protocol, std::uint64_t seed, Scenario& scenario)
      : protocol_(protocol), random_(wire::checksum("delays", seed)), scenario_(scenario) {}

  void draw() {
    const std::uint64_t percentile = random_.below(100);
    if (percentile < 3) {
      only_long_turns();
    } else if (percentile < 6) {
      only_one_slow_link();
    } else if (percentile < 7 && protocol_.elects_leader) {
      only_a_hung_leader();
    } else if (percentile < 9 && protocol_.elects_leader) {
      busy_leader_is_cut_off();
    } else if (percentile < 14) {
      long_turns_among_other_faults();
    }
  }

 private:
  /// Resets the scenario to a healthy network, disk and host, and to a light load that lasts until
  /// the last fault has ended.
  void clear(std::uint32_t clients) {
    scenario_ = {.title = scenario_.title, .nodes = scenario_.nodes, .disk = scenario_.disk};
    Load& load = scenario_.load;
    load.clients = clients;
    load.keys = static_cast<std::uint32_t>(random_.between(1, 8));
    load.operations = 1000 * clients;
    load.think = {milliseconds{10}, milliseconds{50}};
    load.timeout = load.operation_timeout = scenario_.host.timeout + seconds{1};
    load.after = 10;
  }
  std::string any_node() { return std::to_string(random_.between(1, scenario_.nodes)); }
  Fault busy(Duration at, Duration lasts, std::string who) const {
    return {.kind = FaultKind::busy, .at = at, .lasts = lasts, .who = std::move(who)};
  }

  /// Draws a scenario whose only faults are long turns of a node's loop, during which the node
  /// takes no new input. A fault imitates either a long read, which keeps one node busy, or a long
  /// write, which keeps all nodes busy. If the protocol has a leader, the run requires that the
  /// leader stays the same. Otherwise the turns are shorter, and the run requires that all requests
  /// of its only client succeed.
  void only_long_turns() {
    const bool elects = protocol_.elects_leader;
    clear(elects ? 3 : 1);
    (elects ? scenario_.expect.same_leader_after : scenario_.expect.successes_after) = settled_at;
    Duration at = settled_at + milliseconds{100};
    for (std::uint64_t left = random_.between(1, 3); left > 0; --left) {
      const Duration lasts = random_.between(milliseconds{50}, milliseconds{elects ? 3000 : 2000});
      if (random_.chance(0.5)) {
        scenario_.faults.push_back(busy(at, lasts, elects && left == 1 ? "leader" : any_node()));
      } else {
        for (std::uint32_t node = 1; node <= scenario_.nodes; ++node) {
          const Duration later = random_.between(Duration{}, milliseconds{100});
          scenario_.faults.push_back(busy(at + later, lasts, std::to_string(node)));
        }
      }
      at += lasts + random_.between(milliseconds{elects ? 1 : 1000}, milliseconds{1500});
    }
    // A long turn that keeps finishing commands must not be mistaken for a hung thread.
    if (elects && random_.chance(0.2)) {
      Fault row = busy(at, host::hang_after + seconds{1}, "leader");
      row.command = milliseconds{200};
      scenario_.faults.push_back(row);
    }
  }

  /// Draws a scenario whose only fault is one slow link. With a single client, all requests must
  /// succeed. Several clients may conflict with each other, so they only have to get an answer in
  /// the end.
  void only_one_slow_link() {
    const bool is_alone = random_.chance(0.5);
    clear(is_alone ? 1 : 3);
    const std::uint64_t one = random_.below(scenario_.nodes);
    const std::uint64_t other = (one + random_.between(1, scenario_.nodes - 1)) % scenario_.nodes;
    const Duration delay = random_.between(milliseconds{100}, milliseconds{600});
    scenario_.faults.push_back({.kind = FaultKind::slow,
                                .at = settled_at,
                                .who = std::to_string(one + 1),
                                .to = std::to_string(other + 1),
                                .delay = delay});
    if (is_alone) {
      // If a round trip takes about as long as the timeout of one second, requests may fail until
      // the replicas have measured the round trip and extended their timeouts.
      const bool is_long = 2 * delay > milliseconds{900};
      scenario_.expect.successes_after = settled_at + (is_long ? 3 * delay : Duration{});
    } else {
      scenario_.expect.answers_within = seconds{30};
    }
  }

  void only_a_hung_leader() {
    clear(2);
    scenario_.load.timeout = milliseconds{500};
    scenario_.faults.push_back({.kind = FaultKind::busy, .at = settled_at, .who = "leader"});
    scenario_.expect.answers_within = host::hang_after + seconds{5};
  }

  /// Draws a scenario that provokes stale reads. While the leader is busy and cut off, the other
  /// nodes elect a new leader and accept writes. Then the old leader resumes, and must not answer
  /// the waiting reads from its outdated state.
  void busy_leader_is_cut_off() {
    clear(8);
    Load& load = scenario_.load;
    load.keys = 1;
    load.timeout = milliseconds{100};
    const Duration lasts = random_.between(milliseconds{800}, milliseconds{2000});
    scenario_.faults = {busy(settled_at, lasts, "leader"),
                        {.kind = FaultKind::partition,
                         .at = settled_at + random_.between(Duration{}, milliseconds{100}),
                         .lasts = lasts + milliseconds{500},
                         .who = "leader",
                         .shape = Shape::alone}};
  }

  void long_turns_among_other_faults() {
    const Duration horizon = std::max<Duration>(calm_after(scenario_), milliseconds{500});
    for (std::uint64_t left = random_.between(1, 4); left > 0; --left) {
      const Duration at = random_.between(Duration{}, horizon);
      const Duration lasts = random_.between(milliseconds{5}, milliseconds{1000});
      scenario_.faults.push_back(busy(at, lasts, random_.chance(0.5) ? "leader" : any_node()));
    }
  }

  const ProtocolTraits& protocol_;
  Random random_;
  Scenario& scenario_;
};

}  // namespace

void draw_delays(const ProtocolTraits& protocol, std::uint64_t seed, Scenario& scenario) {
  if (protocol.survives_delays && scenario.nodes >= 3) {
    DelayDraws{protocol, seed, scenario}.draw();
  }
}

}  // namespace kv::sim
