// What a FaultPlayer strikes: processes, and the links between them.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/result.h"
#include "common/sim/scenario/network.h"

namespace kv::cluster {

using sim::Link;

enum class Cut : std::uint8_t { silent, reset };

/// Faults may overlap: a link that was cut twice must be healed twice. Healing a link that is not
/// cut does nothing.
class FaultyLinks {
 public:
  FaultyLinks() = default;
  FaultyLinks(const FaultyLinks&) = delete;
  FaultyLinks& operator=(const FaultyLinks&) = delete;
  virtual ~FaultyLinks() = default;

  virtual void cut(Link link, Cut how) = 0;
  virtual void heal(Link link, Cut how) = 0;
  virtual void slow(Link link, Duration delay) = 0;
  virtual void hasten(Link link, Duration delay) = 0;
  /// The delay and losses of all links.
  virtual void set_weather(const sim::NetworkConfig& weather) = 0;
  /// The weather without a fault.
  virtual sim::NetworkConfig calm_weather() const = 0;
  /// Removes all faults from all links.
  virtual void heal_all() = 0;
  /// Whether the weather can repeat a message. It never flips a bit.
  virtual bool can_repeat() const = 0;
};

class FaultTarget {
 public:
  using Done = std::function<void(const Result<>&)>;

  FaultTarget() = default;
  FaultTarget(const FaultTarget&) = delete;
  FaultTarget& operator=(const FaultTarget&) = delete;
  virtual ~FaultTarget() = default;

  // These fail if the node is not in the right state:
  virtual Result<> kill(NodeId node) = 0;
  virtual Result<> pause(NodeId node) = 0;
  virtual Result<> resume(NodeId node) = 0;
  /// Stops the node if it runs, and starts it. Calls `done` when it is ready or has failed.
  virtual void restart(NodeId node, Done done) = 0;
  /// Deletes the node's data. Only while it is down.
  virtual Result<> wipe(NodeId node) = 0;

  /// Its process has ended, or is about to.
  virtual bool is_down(NodeId node) const = 0;
  virtual std::vector<NodeId> members() const = 0;
  /// The highest node number, now or earlier.
  virtual std::uint32_t size() const = 0;
  /// Whether a missing leader will be elected.
  virtual bool elects() const = 0;
  /// How long a fault of a scenario waits for that election. Ours are too short to be worth it.
  virtual Duration scenario_leader_timeout() const { return {}; }
  /// Null if no link can be struck.
  virtual FaultyLinks* links() = 0;

  /// Writes a line of the cluster's log.
  virtual void log_event(Level level, std::string_view fields) = 0;
};

}  // namespace kv::cluster
