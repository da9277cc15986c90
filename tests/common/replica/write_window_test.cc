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
  /// Adds writes of this length until the window is full, and returns their number.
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

BOOST_AUTO_TEST_CASE(the_window_grows_while_writes_are_quick_and_shrinks_when_none_has_succeeded) {
  World world;
  BOOST_TEST(world.fill() == 10U);
  world.answer_after(milliseconds{100});
  BOOST_TEST(world.fill() == 20U);
  world.answer_after(milliseconds{100});
  BOOST_TEST(world.fill() == 60U);
  world.answer_after(seconds{2}, false);
  BOOST_TEST(world.fill() == 10U);
}

BOOST_AUTO_TEST_CASE(slow_writes_let_the_window_grow_only_if_slow_disks_explain_them) {
  BOOST_TEST(World{}.fill_after_rounds(milliseconds{1200}) == 10U);
  World slow;
  slow.slow_write = milliseconds{1200};
  BOOST_TEST(slow.fill_after_rounds(milliseconds{1200}) > 40U);
}

BOOST_AUTO_TEST_CASE(after_a_refusal_writes_wait_briefly_and_the_window_does_not_grow_for_a_while) {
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

BOOST_AUTO_TEST_CASE(thousands_of_short_writes_still_fit_when_long_writes_have_filled_the_window) {
  World world;
  world.fill();
  BOOST_TEST(world.fill(16) > 20'000U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
