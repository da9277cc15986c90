#include "common/sim/dialects/counters.h"

#include <fmt/format.h>

#include <vector>

#include "common/core/number_text.h"

namespace kv::dialects_sim {
namespace {

constexpr const char* increment_script = "return redis.call('incr', KEYS[1])";
constexpr Duration increment_pause_max = std::chrono::milliseconds{20};
/// How long the clients keep incrementing. The replicas compare their data twice in this time.
constexpr Duration counting_lasts = std::chrono::milliseconds{500};

}  // namespace

Counters::Counters(sim::World& world, Doors& doors, const sim::Scenario& scenario)
    : world_(world), doors_(doors), random_(world.random_for("counters", 0)) {
  for (const sim::Fault& fault : scenario.faults) {
    if (fault.kind != sim::FaultKind::damage) {
      continue;
    }
    for (std::uint32_t node = 1; node <= scenario.nodes; ++node) {
      counters_.push_back({.connection = &doors.connect({node}),
                           .key = "counter" + std::to_string(counters_.size() + 1),
                           .until = Instant{} + fault.at + counting_lasts});
      doors.after(Instant{} + fault.at - world.now(),
                  [this, &counter = counters_.back()] { increment(counter); });
    }
  }
}

/// Sends the next increment. The last increment begins after `counter.until`, so its answer must
/// include all earlier increments.
void Counters::increment(Counter& counter) {
  const bool is_last = world_.now() >= counter.until;
  const auto then = [this, &counter, is_last](const std::vector<Answer>& answers) {
    on_answer(counter, answers.front());
    if (!is_last) {
      doors_.after(random_.between(Duration{}, increment_pause_max),
                   [this, &counter] { increment(counter); });
    }
  };
  doors_.ask(*counter.connection, {{"EVAL", increment_script, "1", counter.key}}, then);
}

void Counters::on_answer(Counter& counter, const Answer& answer) {
  world_.witness(answer.text);
  if (answer.text.starts_with("CLUSTERDOWN") || answer.text.starts_with("TRYAGAIN")) {
    return;
  }
  ++counter.most;
  if (answer.text.starts_with("UNKNOWN")) {
    return;
  }
  const std::uint64_t count = wire::integer_of<std::uint64_t>(answer.text).value_or(0);
  if (count <= counter.least || count > counter.most) {
    world_.fail("an_acknowledged_increment_counts_once",
                fmt::format("an increment of {} returned {}, but the result must be from {} to {}",
                            counter.key, answer.text, counter.least + 1, counter.most));
  }
  counter.least = count;
}

}  // namespace kv::dialects_sim
