#include "common/sim/event_queue.h"

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"

namespace kv {

BOOST_AUTO_TEST_SUITE(sim_event_queue)

BOOST_AUTO_TEST_CASE(events_are_ordered_by_time_and_then_by_the_order_of_pushing) {
  sim::EventQueue queue;
  Random random{1};
  for (std::uint32_t i = 0; i < 2000; ++i) {
    queue.push({.at = Instant{} + Duration{random.below(50)}, .item = i});
    if (random.chance(0.3)) {
      queue.pop();
    }
  }
  sim::Event last = queue.pop();
  while (!queue.empty()) {
    const sim::Event next = queue.pop();
    BOOST_TEST((last.at < next.at || (last.at == next.at && last.item < next.item)));
    last = next;
  }
}

BOOST_AUTO_TEST_CASE(an_event_from_plan_precedes_a_simultaneous_event_from_push) {
  sim::EventQueue queue;
  const Instant at = Instant{} + Duration{5};
  queue.push({.at = at, .item = 3});
  queue.plan({.at = at, .item = 2}, 7);
  queue.plan({.at = at, .item = 1}, 6);
  for (const std::uint32_t item : {1U, 2U, 3U}) {
    BOOST_TEST(queue.pop().item == item);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
