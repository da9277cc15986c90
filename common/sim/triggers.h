// Watches the log of a run. A scenario can begin or end an event when certain log lines appear,
// with the words `when` and `until`. Such a condition is a trigger.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "common/sim/event_queue.h"
#include "common/sim/scenario/scenario.h"
#include "common/sim/world.h"

namespace kv::sim {

class Triggers final : public NoteSink {
 public:
  /// Triggers see only log lines of this level and above. Lower levels exist only with --log, and
  /// that flag must not change the run.
  static constexpr Level level_min = Level::info;

  /// Passes every call on to `next`, which may be null.
  explicit Triggers(NoteSink* next) : next_(next) {}

  /// Fires `event` once, when the log has shown the trigger's lines. Lines before the time `from`
  /// are ignored. `trigger` must not be empty.
  void arm(const Trigger& trigger, Instant from, Event event);
  bool has_fired() const { return !fired_.empty(); }
  /// Returns and forgets the events of the triggers that have fired. Each event is due after its
  /// trigger's delay, and at least a microsecond after the matching line.
  std::vector<Event> take_fired() { return std::exchange(fired_, {}); }

  void line(Instant at, NodeId node, Level level, std::string_view fields) override;
  void departs(const Departure& departure) override;
  void arrives(Instant at, NodeId node, std::uint64_t msg) override;
  void records(Instant at, NodeId node, std::uint64_t number, ByteView record) override;
  void writes(Instant at, NodeId node, std::uint64_t written, std::uint64_t synced) override;
  void strikes(Instant at, std::uint32_t fault, NodeId node, bool begins) override;
  void cuts(Instant at, std::uint32_t fault, Link link, bool begins) override;
  void asks(Instant at, std::uint32_t asked, NodeId node) override;

 private:
  struct Waiting {
    Trigger trigger;
    Instant from{};
    Event event;
    std::size_t lines_seen = 0;
  };

  NoteSink* next_;
  std::vector<Waiting> waiting_;
  std::vector<Event> fired_;
};

}  // namespace kv::sim
