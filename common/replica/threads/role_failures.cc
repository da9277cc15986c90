#include "common/replica/threads/role_failures.h"

#include <algorithm>
#include <cmath>

#include "common/core/bounded_time.h"
#include "common/wire/checksum.h"

namespace kv::host {
namespace {

Duration exponential(Random& random, Duration mean) {
  /// `share` is the result as a multiple of the mean. It is at most 37, because the random number
  /// has 53 bits.
  const double share = -std::log(1.0 - random.unit());
  const double drawn = share * static_cast<double>(bounded(mean).count());
  return bounded(Duration{static_cast<Duration::rep>(drawn)});
}

}  // namespace

RoleFailures::RoleFailures(const std::vector<RoleFailure>& failures, std::uint64_t seed,
                           Instant start) {
  for (const RoleFailure& failure : failures) {
    RoleSchedule schedule{.failure = failure,
                          .random = Random{wire::checksum(failure.role, seed)},
                          .next = {.at = start, .role = failure.role}};
    plan(schedule, true);
    schedules_.push_back(std::move(schedule));
  }
}

void RoleFailures::plan(RoleSchedule& schedule, bool dies) {
  schedule.next.at +=
      exponential(schedule.random, dies ? schedule.failure.up : schedule.failure.down);
  schedule.next.dies = dies;
}

std::optional<RoleFailures::Event> RoleFailures::next() {
  const auto first = std::ranges::min_element(
      schedules_, {}, [](const RoleSchedule& schedule) { return schedule.next.at; });
  if (first == schedules_.end()) {
    return std::nullopt;
  }
  Event event = first->next;
  plan(*first, !event.dies);
  return event;
}

}  // namespace kv::host
