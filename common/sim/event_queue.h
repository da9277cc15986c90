// The queue of events by virtual time. Events at the same time come in the order in which they were
// added.
//
// Events that the scenario plans have fixed places, before all other events at the same time. So a
// run doesn't depend on whether they were known from the beginning or added later.
#pragma once

#include <cstdint>
#include <queue>
#include <vector>

#include "common/core/check.h"
#include "common/core/time.h"

namespace kv::sim {

enum class EventKind : std::uint8_t {
  message,       // reaches node `target`; `item` is its envelope
  request,       // reaches node `target`; `item` is its ask
  run,           // node `target` processes its collected input
  sync_done,     // the disk of node `target` has finished its sync
  wake,          // node `target` wakes up, as its replica asked
  snapshot,      // node `target` writes the next piece of its snapshot
  start,         // node `target` restarts
  answer,        // reaches client `target`; `item` is the reply
  issue,         // client `target` begins its next operation
  patience,      // client `target` checks its timeouts
  fault_begins,  // `item` is its index in the scenario
  fault_ends,    // the same
  link_heals,    // `item` is a link that was cut
  calm,          // the last fault has ended
  ask,           // the scenario's operation number `item` begins
  segment,       // node `target` creates or frees a segment of its journal
  connect,       // the replicas look after their connections
  operate,       // the operator looks at the cluster
  busy,          // node `target` looks whether its turn is long, as a server's thread does
};

/// Planned events have places below this.
inline constexpr std::uint64_t planned_places = std::uint64_t{1} << 32;

struct Event {
  Instant at{};
  std::uint64_t order = 0;  // set by the queue
  std::uint64_t boot = 0;  // of the node that asked for it; ignored if the node has restarted since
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

  /// No two at the same time have the same place.
  void plan(Event event, std::uint64_t place) {
    check(place < planned_places);
    event.order = place;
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
  std::uint64_t next_order_ = planned_places;
};

}  // namespace kv::sim
