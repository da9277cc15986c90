// The queue of events, ordered by virtual time. Events with the same time keep the order in which
// they were added.
//
// The exception is the events that the scenario plans. Each has a fixed rank, and
// comes before all unplanned events with the same time. So a run is the same whether a planned
// event was known from the beginning or added later.
#pragma once

#include <cstdint>
#include <queue>
#include <vector>

#include "common/core/check.h"
#include "common/core/time.h"

namespace kv::sim {

enum class EventKind : std::uint8_t {
  message,        // a message reaches node `target`; `item` is its index in World::envelopes
  request,        // a request reaches node `target`; `item` is its index in World::asks
  run,            // node `target` processes its collected input
  sync_done,      // the disk of node `target` has finished its sync
  wake,           // node `target` wakes up, at the time that its replica asked for
  snapshot,       // node `target` writes the next chunk of its snapshot
  start,          // node `target` restarts
  answer,         // an answer reaches client `target`; `item` is its index in World::tells
  issue,          // client `target` begins its next operation
  timeout_check,  // client `target` checks its timeouts
  fault_begins,   // `item` is the fault's index in the scenario
  fault_ends,     // `item` is the fault's index in the scenario
  link_heals,     // a cut link works again; `item` identifies the link
  calm,           // the last fault has ended
  ask,            // the scenario's operation number `item` begins
  segment,        // node `target` creates or frees a segment of its journal
  connect,        // the replicas dial and poll their peers
  operate,        // the simulated operator checks the cluster, and may act
  busy,           // node `target` tells its peers if its current turn is taking long
};

/// The ranks of planned events are below this number, and those of all other events begin at it.
inline constexpr std::uint64_t planned_ranks = std::uint64_t{1} << 32;

struct Event {
  Instant at{};
  std::uint64_t order = 0;  // set by the queue
  /// Which start (boot) of the node has scheduled the event. The node ignores the event if it has
  /// restarted since.
  std::uint64_t boot = 0;
  EventKind kind = EventKind::run;
  std::uint32_t target = 0;
  std::uint32_t item = 0;
};

class EventQueue {
 public:
  bool empty() const { return events_.empty(); }
  std::size_t size() const { return events_.size(); }
  const Event& first() const { return events_.top(); }

  void push(Event event) {
    event.order = next_order_++;
    events_.push(event);
  }

  /// Adds a planned event with this `rank`. Events with the same time must have different
  /// ranks.
  void plan(Event event, std::uint64_t rank) {
    check(rank < planned_ranks);
    event.order = rank;
    events_.push(event);
  }

  Event pop() {
    check(!events_.empty());
    const Event first = events_.top();
    events_.pop();
    return first;
  }

 private:
  struct Later {
    bool operator()(const Event& one, const Event& other) const {
      return one.at != other.at ? one.at > other.at : one.order > other.order;
    }
  };

  std::priority_queue<Event, std::vector<Event>, Later> events_;
  std::uint64_t next_order_ = planned_ranks;
};

}  // namespace kv::sim
