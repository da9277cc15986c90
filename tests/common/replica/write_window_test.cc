#include "common/replica/loop/requests/write_window.h"

#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_write_window)

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t long_bytes = 100'000;

WaitingRequest put_of(std::size_t bytes) {
  return {.command = {.verb = Verb::put, .value = Bytes(bytes, 'v')}};
}

/// A WriteWindow whose smallest size holds ten long writes.
struct World {
  World() { pass({}); }
  void pass(Duration time) { window.advance(now += time, slow_write); }
  /// Adds writes of `bytes` each until the window is full, and returns how many it added.
  std::size_t fill(std::size_t bytes = long_bytes) {
    const WaitingRequest write = put_of(bytes);
    const std::size_t before = entries.size();
    while (!window.is_full_for(write)) {
      entries.push_back(window.enter(write));
    }
    return entries.size() - before;
  }
  void answer_after(Duration time, bool have_succeeded = true) {
    pass(time);
    for (const WriteWindow::Entry& entry : std::exchange(entries, {})) {
      window.leave(entry, have_succeeded);
    }
  }
  /// Fills the window three times with writes that each take `length`. Returns how many writes fit
  /// after that.
  std::size_t fill_after_rounds(Duration length) {
    for (int round = 0; round < 3; ++round) {
      fill();
      answer_after(length);
    }
    return fill();
  }

  Instant now{seconds{100}};
  Duration slow_write{};
  WriteWindow window{seconds{5}, 10 * long_bytes};
  std::vector<WriteWindow::Entry> entries;
};

}  // namespace

BOOST_AUTO_TEST_CASE(the_limit_on_writes_in_flight_grows_on_success_and_shrinks_on_failure) {
  World world;
  BOOST_TEST(world.fill() == 10U);
  world.answer_after(milliseconds{100});
  BOOST_TEST(world.fill() == 20U);
  world.answer_after(milliseconds{100});
  BOOST_TEST(world.fill() == 60U);
  world.answer_after(seconds{2}, false);
  BOOST_TEST(world.fill() == 10U);
}

BOOST_AUTO_TEST_CASE(
    writes_that_take_over_a_second_raise_the_in_flight_limit_only_if_the_disks_are_slow) {
  BOOST_TEST(World{}.fill_after_rounds(milliseconds{1200}) == 10U);
  World slow;
  slow.slow_write = milliseconds{1200};
  BOOST_TEST(slow.fill_after_rounds(milliseconds{1200}) > 40U);
}

// Writes may then wait only briefly, and the limit on writes in flight does not grow.
BOOST_AUTO_TEST_CASE(writes_get_stricter_limits_for_a_while_after_an_overload) {
  World world;
  BOOST_TEST((world.window.wait_max() == seconds{5}));
  world.window.begin_short_waits();
  BOOST_TEST((world.window.wait_max() == WriteWindow::short_wait));
  world.fill();
  world.answer_after(milliseconds{100});
  BOOST_TEST(world.fill() == 10U);
  world.pass(WriteWindow::short_waits_last);
  BOOST_TEST((world.window.wait_max() == seconds{5}));
}

BOOST_AUTO_TEST_CASE(small_writes_may_exceed_the_in_flight_limit_that_large_writes_have_reached) {
  World world;
  world.fill();
  BOOST_TEST(world.fill(16) > 20'000U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
