// Further clients of a run, which the simulator does not know: common/sim/dialects. They share the
// faults of the scenario's own clients, and must leave their keys alone.
#pragma once

#include <cstdint>
#include <optional>

#include "common/sim/scenario/scenario.h"
#include "common/sim/world.h"
#include "common/store/backup/restored_state.h"

namespace kv::sim {

/// The client of their requests, and the target of their events.
inline constexpr std::uint32_t guest_client = 0x7fffff;

class Guests {
 public:
  Guests() = default;
  Guests(const Guests&) = delete;
  Guests& operator=(const Guests&) = delete;
  virtual ~Guests() = default;

  /// Before the first event. Both live until judge() has returned.
  virtual void start(World& world, const Scenario& scenario) = 0;
  /// After start(). Not null: the cluster is restored from it, unless it may lose disks.
  virtual const RestoredState* backup() const { return nullptr; }
  /// EventKind::answer, or an EventKind::issue that they have planned.
  virtual void handle(const Event& event) = 0;
  /// The scenario's own clients are done, so they begin nothing more. The run goes on until this
  /// returns true.
  virtual bool wind_down() { return true; }
  /// At the end of the run.
  virtual std::optional<Violation> judge() = 0;
};

}  // namespace kv::sim
