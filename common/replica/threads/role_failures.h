// The schedule of role crashes and restarts for --fail.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/random.h"
#include "common/core/time.h"
#include "common/os/flags.h"

namespace kv::host {

/// Chooses how long each role runs and how long it stays down at random, from exponential
/// distributions with the means that --fail gives. The same seed gives the same schedule.
class RoleFailures {
 public:
  /// The role name that stands for all roles.
  static constexpr std::string_view all_roles = "all";

  struct Event {
    Instant at;
    std::string role;
    bool dies = false;  // if false, the role restarts

    bool operator==(const Event&) const = default;
  };

  /// All roles run at `start`. Each role has its own random numbers, so adding a role does not
  /// change the others' times.
  RoleFailures(const std::vector<RoleFailure>& failures, std::uint64_t seed, Instant start);

  /// Returns the next event in time order. The schedule never ends, so the result is empty only if
  /// no failures were given.
  std::optional<Event> next();

 private:
  struct RoleSchedule {
    RoleFailure failure;
    Random random;
    Event next;
  };

  static void plan(RoleSchedule& schedule, bool dies);

  std::vector<RoleSchedule> schedules_;
};

}  // namespace kv::host
