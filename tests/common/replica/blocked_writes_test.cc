#include "common/replica/loop/blocked_writes.h"

#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_blocked_writes)

namespace {

using std::chrono::milliseconds;

struct World {
  void turn(const std::string& key, std::uint64_t holder, std::uint64_t lives_ms) {
    std::vector<ChangeBatch> batches{{.turns = {{key, holder, lives_ms}}}};
    waits.take_reservations(batches, now);
    BOOST_TEST(batches.empty());
    now += milliseconds{1};
  }
  bool holds(Command command) {
    WaitingRequest request{.command = std::move(command), .submitted = now};
    now += milliseconds{1};
    return waits.hold(request, now);
  }
  bool holds_put(const std::string& key) { return holds({.verb = Verb::put, .key = key}); }
  /// Their keys.
  std::string released() {
    std::string keys;
    while (const std::optional<WaitingRequest> write = waits.release(now)) {
      keys += write->command.key;
    }
    return keys;
  }

  BlockedWrites waits;
  Instant now{std::chrono::seconds{1}};
};

}  // namespace

BOOST_AUTO_TEST_CASE(no_write_overtakes_one_that_waits_for_a_turn) {
  World world;
  world.turn("a", 1, 1000);
  BOOST_TEST(!world.holds_put("b"));
  BOOST_TEST(world.holds_put("a"));
  BOOST_TEST(world.holds_put("b"));
  BOOST_TEST(!world.holds({.verb = Verb::get, .key = "a"}));
  BOOST_TEST(world.released() == "");
  world.turn("a", 1, 0);
  BOOST_TEST(world.released() == "ab");
  BOOST_TEST((world.waits.due() == never));
}

BOOST_AUTO_TEST_CASE(a_turn_holds_batches_of_its_keys_and_one_for_all_keys_holds_every_write) {
  World world;
  world.turn("a", 1, 1000);
  BOOST_TEST(world.holds({.verb = Verb::batch, .writes = {{.key = "b"}, {.key = "a"}}}));
  World wide;
  wide.turn("", 1, 1000);
  BOOST_TEST(wide.holds({.verb = Verb::erase, .key = "z"}));
  World sweeping;
  sweeping.turn("a", 1, 1000);
  BOOST_TEST(!sweeping.holds({.verb = Verb::expire, .writes = {{.key = "a"}}}));
  sweeping.turn("", 1, 1000);
  BOOST_TEST(sweeping.holds({.verb = Verb::expire, .writes = {{.key = "b"}}}));
}

BOOST_AUTO_TEST_CASE(a_write_waits_only_for_the_turn_that_it_found_and_not_for_ever) {
  World world;
  world.turn("a", 1, 1000);
  BOOST_TEST(world.holds_put("a"));
  world.turn("a", 2, 1000);
  BOOST_TEST(world.released() == "a");

  const Instant arrived = world.now;
  BOOST_TEST(world.holds_put("a"));
  BOOST_TEST((world.waits.due() < arrived + milliseconds{1000}));
  for (; world.released().empty(); world.now += milliseconds{100}) {
    BOOST_REQUIRE((world.now < arrived + BlockedWrites::wait_max));
    world.turn("a", 2, 1000);
  }
  BOOST_TEST((world.now >= arrived + BlockedWrites::wait_max));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
