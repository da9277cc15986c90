// Guests are additional clients of a run, such as the Redis clients of common/sim/dialects. The
// simulator knows them only through this interface. Guests meet the same faults as the scenario's
// own clients, and must not touch the keys of those clients.
#pragma once

#include <cstdint>
#include <optional>

#include "common/sim/observation.h"
#include "common/sim/scenario/scenario.h"
#include "common/store/backup/restored_state.h"

namespace kv::sim {

class World;
struct Event;

/// The client number that all guests share. Their requests carry it, and events for them have it as
/// their target.
inline constexpr std::uint32_t guest_client = 0x7fffff;

class Guests {
 public:
  Guests() = default;
  Guests(const Guests&) = delete;
  Guests& operator=(const Guests&) = delete;
  virtual ~Guests() = default;

  /// Called before the first event. `world` and `scenario` live until judge() has returned.
  virtual void start(World& world, const Scenario& scenario) = 0;
  /// Called after start(). If it returns a backup, the cluster begins with that backup's data
  /// instead of an empty store. The simulator ignores the backup if the run may lose disks.
  virtual const RestoredState* backup() const { return nullptr; }
  /// Handles an EventKind::answer, or an EventKind::issue that the guests have scheduled.
  virtual void handle(const Event& event) = 0;
  /// Called when the scenario's own clients are done. The guests must then begin no new operations.
  /// The run continues until this function returns true.
  virtual bool wind_down() { return true; }
  /// Called at the end of the run. Checks what these clients have seen, and returns the first
  /// broken invariant, if any.
  virtual std::optional<Violation> judge() = 0;
};

}  // namespace kv::sim
